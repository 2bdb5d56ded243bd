package client

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"time"
)

const (
	window = 64
	// A session that has been silent for this long is checked again, because other programs may have evicted it.
	sessionPause  = 2 * time.Second
	sessionSpread = 1 << 24
)

type session struct {
	number   uint64
	lastID   uint64
	executed uint64    // The highest id that is known to be executed.
	heard    time.Time // When the replicas last showed that the session can be used.
	over     bool
	highest  uint64 // The newest session that the replicas have named.
}

// admit waits until the session has room for another request, and registers a call for it.
func (c *Client) admit(ctx context.Context) (*call, error) {
	if err := c.acquire(ctx, c.admission); err != nil {
		return nil, err
	}
	defer func() { <-c.admission }()
	for {
		pending, isCheck, err := c.nextCall()
		switch {
		case err != nil:
		case pending == nil:
			_, err = c.wait(ctx, c.resolved, nil)
		case isCheck:
			err = c.check(ctx, pending)
		default:
			return pending, nil
		}
		if err != nil {
			return nil, err
		}
	}
}

// nextCall registers a call with the next id, or a check if the session needs one. It returns nil if the window is
// full.
func (c *Client) nextCall() (pending *call, isCheck bool, err error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	s := c.session
	oldest := s.lastID + 1
	for name := range c.calls {
		if name.session == s.number {
			oldest = min(oldest, name.id)
		}
	}
	idle, exhausted := oldest > s.lastID, s.lastID >= s.executed+window
	// If the callers have given up a whole window of requests, nothing may ever move that window.
	if s.over || idle && exhausted {
		above := max(s.number, s.highest)
		if above >= math.MaxUint64-sessionSpread {
			return nil, false, errors.New("this client's key has used up its sessions")
		}
		s = &session{number: above + 1 + rand.Uint64N(sessionSpread), heard: s.heard}
		c.session, oldest, idle, exhausted = s, 1, true, false
		for _, p := range c.epoch.peers {
			p.send(announcement(s.number))
		}
	}
	if idle && time.Since(s.heard) > sessionPause {
		return c.register(s, 0), true, nil
	}
	if exhausted || s.lastID+1 >= oldest+window {
		return nil, false, nil
	}
	s.lastID++
	return c.register(s, s.lastID), false, nil
}

// check asks the replicas whether the session is over, with a request that is never executed.
func (c *Client) check(ctx context.Context, pending *call) error {
	defer c.release(pending)
	var unique encoder
	unique.u64(rand.Uint64())
	unique.u64(rand.Uint64())
	return c.exchange(ctx, pending, [][]byte{unique}, func() bool {
		var newest []uint64
		for _, r := range pending.replies {
			if r.resolution == nil || !r.resolution.refused {
				continue
			}
			switch r.resolution.reason {
			case stale:
				newest = append(newest, 0)
			case sessionEvicted, sessionNeverOpened:
				newest = append(newest, r.resolution.number)
			}
		}
		if len(newest) < c.epoch.strongQuorum() {
			return false
		}
		pending.session.heard = time.Now()
		if highest := largest(newest, c.epoch.weakQuorum()); highest > 0 {
			pending.session.end(highest)
		}
		return true
	})
}

func (s *session) end(highest uint64) { s.over, s.highest = true, max(s.highest, highest) }

// learn takes note of a resolution that enough replicas vouch for.
func (s *session) learn(id uint64, r *resolution) {
	s.heard = time.Now()
	switch {
	case !r.refused || r.reason == resultForgotten:
		s.executed = max(s.executed, id)
	case r.reason == sessionEvicted || r.reason == sessionNeverOpened:
		s.end(r.number)
	default:
		// Another program uses the same session.
		s.end(0)
	}
}
