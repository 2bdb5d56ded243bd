package client

import (
	"context"
	"time"
)

const (
	surveyTimeout  = 10 * time.Second
	surveyInterval = 500 * time.Millisecond
	maxReport      = 2 * maxSuccessor
)

// An epoch is a descriptor and the connections to its replicas.
type epoch struct {
	*chain
	peers    []*peer
	leave    context.CancelFunc
	requests *comparison[requestName]
	queries  *comparison[queryName]
}

// enter connects to the replicas of a descriptor, and forgets all answers of earlier replicas. The caller holds the
// mutex.
func (c *Client) enter(trusted *chain) {
	if c.epoch != nil {
		c.epoch.leave()
	}
	ctx, leave := context.WithCancel(c.lifetime)
	e := &epoch{chain: trusted, leave: leave}
	e.requests = newComparison[requestName](trusted)
	e.queries = newComparison[queryName](trusted)
	c.epoch = e
	for _, pending := range c.calls {
		clear(pending.replies)
		e.expectReplies(pending.name)
	}
	for number, pending := range c.reads {
		clear(pending.readings)
		e.queries.ask(queryName{number: number})
	}
	for number := range trusted.Replicas {
		p := &peer{number: number, survey: newSignal()}
		e.peers = append(e.peers, p)
		c.spawn(func() { c.maintain(ctx, e, p) })
		c.spawn(func() { c.watch(ctx, e, p) })
	}
}

// primary returns the primary of the highest view that a correct replica has reached. The caller holds the mutex.
func (e *epoch) primary() *peer {
	views := make([]uint64, len(e.peers))
	for number, p := range e.peers {
		views[number] = p.view
	}
	return e.peers[largest(views, e.weakQuorum())%uint64(len(e.peers))]
}

// watch surveys one replica whenever there is a reason to. Each replica has its own watcher, so one that stalls or
// raises false alarms costs the others nothing.
func (c *Client) watch(ctx context.Context, e *epoch, p *peer) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.survey:
			c.survey(e.Replicas[p.number].Address)
		}
		if !pause(ctx, surveyInterval) {
			return
		}
	}
}

// survey follows the links that one replica has. It outlasts the epoch in which it began, because the replicas of the
// epochs in between may be gone.
func (c *Client) survey(address string) {
	ctx, cancel := context.WithTimeout(c.lifetime, surveyTimeout)
	defer cancel()
	connection, err := c.dial(ctx, address, "synod-handover/1", nil)
	if err != nil {
		return
	}
	context.AfterFunc(ctx, func() { connection.NetConn().Close() })
	for {
		known := c.newest()
		if _, err := connection.Write(encodeSurvey(known.Epoch)); err != nil {
			return
		}
		report, err := readSized(connection, maxReport)
		if err != nil {
			return
		}
		l, err := decodeReport(report)
		if err != nil || l == nil {
			return
		}
		next, err := known.follow(l)
		if err != nil {
			return
		}
		c.mutex.Lock()
		if c.epoch.chain == known {
			c.enter(next)
			c.spawn(func() { c.file.update(c.newest) })
		}
		c.mutex.Unlock()
	}
}
