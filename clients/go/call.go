package client

import (
	"context"
	"errors"
	"time"
)

const (
	firstRepeat   = 300 * time.Millisecond
	longestRepeat = 2 * time.Second
	maxSignings   = 16
)

// A call is a request that is not resolved yet.
type call struct {
	name     requestName
	session  *session
	request  message // Its body is nil until it is signed.
	digest   digest
	sent     bool
	toAll    bool // It goes to all replicas at once.
	interval time.Duration
	replies  map[int]*reply // At most one of each replica.
	wake     signal
	// Whether the request was overdue once, after which it goes to all replicas.
	isRepeated bool
	// The last batch that has postponed the request, as far as the request was sent again for that.
	postponedAt uint64
}

var errForgotten = errors.New("the replicas have forgotten the result, or have undone an operation")

// Call has one operation ordered and executed, and returns its result.
func (c *Client) Call(ctx context.Context, operation []byte) ([]byte, error) {
	results, err := c.CallAll(ctx, [][]byte{operation})
	if err != nil {
		return nil, err
	}
	return results[0], nil
}

// CallAll has the operations executed in order, with no other operation in between, and returns a result for each.
func (c *Client) CallAll(ctx context.Context, operations [][]byte) ([][]byte, error) {
	size := 0
	for _, operation := range operations {
		size += len(operation)
	}
	if len(operations) == 0 || len(operations) > maxOperations || size > maxRequest {
		return nil, &Error{NotExecuted, ErrLimit}
	}
	if requestSize(operations) > maxSuspendedRequest {
		var release func()
		ctx, release = c.untilSuspended(ctx)
		defer release()
	}
	for range maxSignings {
		r, err := c.resolve(ctx, operations)
		switch {
		case err != nil:
			return nil, err
		case !r.refused && len(r.results) == len(operations):
			return r.results, nil
		case !r.refused:
			return nil, &Error{ResultLost, errors.New("the results do not match the operations in number")}
		case r.reason == resultForgotten:
			return nil, &Error{Unknown, errForgotten}
		case r.reason == sessionEvicted:
			return nil, &Error{Unknown, errors.New("the session was evicted, or the client was revoked")}
		case r.reason == stale:
			return nil, &Error{Unknown, errors.New("the replicas no longer remember the request's id")}
		}
		// The other refusals prove that the request will never be executed, so it is signed anew in a later session.
	}
	return nil, &Error{NotExecuted, errors.New("other programs with the same key keep overtaking this one's sessions")}
}

// resolve signs the operations once, and waits for their resolution.
func (c *Client) resolve(ctx context.Context, operations [][]byte) (*resolution, error) {
	before, err := c.history.begin()
	if err != nil {
		return nil, &Error{Failed, err}
	}
	pending, err := c.admit(ctx)
	if err != nil {
		return nil, &Error{NotExecuted, err}
	}
	var agreed *reply
	err = c.exchange(ctx, pending, operations, func() bool {
		if agreed = pending.agreement(c.epoch.weakQuorum()); agreed != nil {
			pending.session.learn(pending.name.id, agreed.resolution)
		}
		return agreed != nil
	})
	// After its release, no new connection can send the request.
	c.release(pending)
	switch {
	case err == nil && agreed.resolution.refused:
		return agreed.resolution, nil
	case err == nil:
		// The request was executed, but on a state that the operators may yet replace.
		if err := c.history.executed(before, agreed.sequence); err != nil {
			return nil, &Error{Unknown, err}
		}
		return agreed.resolution, nil
	case pending.sent:
		return nil, &Error{Unknown, err}
	}
	return nil, &Error{NotExecuted, err}
}

// register makes a call known to the connections. The caller holds the mutex.
func (c *Client) register(s *session, id uint64) *call {
	pending := &call{
		name:     requestName{s.number, id},
		session:  s,
		interval: firstRepeat,
		replies:  map[int]*reply{},
		wake:     newSignal(),
	}
	c.calls[pending.name] = pending
	c.epoch.expectReplies(pending.name)
	return pending
}

func (c *Client) release(pending *call) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	delete(c.calls, pending.name)
	c.resolved.raise()
}

// exchange signs and sends a request, and repeats it until decided, which runs under the mutex, returns true.
func (c *Client) exchange(ctx context.Context, pending *call, operations [][]byte, decided func() bool) error {
	request, requestDigest := signRequest(c.cluster, c.key, pending.name, operations)
	c.mutex.Lock()
	if endedBySuspension(ctx) {
		c.mutex.Unlock()
		return ErrSuspended
	}
	pending.request, pending.digest = request, requestDigest
	began, patience, isCheck := time.Now(), firstRepeat, pending.name.id == 0
	if !isCheck {
		pending.toAll, patience = c.routes.choose(len(request.body), began)
	}
	pending.begin(c.epoch)
	c.mutex.Unlock()
	timer := time.NewTimer(patience)
	defer timer.Stop()
	for {
		overdue, err := c.wait(ctx, pending.wake, timer.C)
		c.mutex.Lock()
		done := decided()
		if done && !isCheck {
			c.routes.note(len(request.body), pending.toAll, time.Since(began))
		} else if !done && pending.takePostponement(c.epoch.weakQuorum()) {
			// The timer runs on, or a primary that postpones the request promptly again and again could keep it from
			// the backups.
			pending.begin(c.epoch)
		}
		if overdue && !done {
			pending.isRepeated = true
			for _, p := range c.epoch.peers {
				pending.repeatTo(p)
				if pending.interval > firstRepeat {
					p.survey.raise()
				}
			}
			pending.interval = min(2*pending.interval, longestRepeat)
			timer.Reset(pending.interval)
		}
		c.mutex.Unlock()
		if done {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// begin sends a request to the primary, or to all replicas if it is meant for all or the primary is out of reach. A
// check of the session goes to the backups if they are enough, because the primary would have it ordered.
func (pending *call) begin(e *epoch) {
	primary, isCheck := e.primary(), pending.name.id == 0
	if !isCheck && pending.sendTo(primary) && !pending.toAll && !pending.isRepeated {
		return
	}
	backups := 0
	for _, p := range e.peers {
		if p != primary && pending.sendTo(p) {
			backups++
		}
	}
	if isCheck && backups < e.strongQuorum() {
		pending.sendTo(primary)
	}
}

func (pending *call) sendTo(p *peer) bool {
	queued := pending.request.body != nil && p.send(pending.request)
	pending.sent = pending.sent || queued
	return queued
}

// repeatTo also announces the session, of which the connection may not have heard.
func (pending *call) repeatTo(p *peer) {
	p.send(announcement(pending.name.session))
	pending.sendTo(p)
}

// agreement returns a whole reply whose answer a quorum has given, or nil. TooFarAhead resolves nothing,
// because the request may still be executed.
func (pending *call) agreement(quorum int) *reply {
	counts := map[answer]int{}
	for _, r := range pending.replies {
		counts[r.answer]++
	}
	for _, r := range pending.replies {
		if r.resolution != nil && counts[r.answer] >= quorum {
			if !r.resolution.postponed && (!r.resolution.refused || r.resolution.reason != tooFarAhead) {
				return r
			}
		}
	}
	return nil
}

// takePostponement tells whether a quorum has postponed the request in a later batch than before. That answer arrives
// behind the large results that have caused it, so the request can be sent again at once.
func (pending *call) takePostponement(quorum int) bool {
	var batches []uint64
	for _, r := range pending.replies {
		if r.resolution != nil && r.resolution.postponed && r.sequence > pending.postponedAt {
			batches = append(batches, r.sequence)
		}
	}
	if len(batches) < quorum {
		return false
	}
	pending.postponedAt = largest(batches, quorum)
	return true
}

func (c *Client) receiveReply(e *epoch, p *peer, body []byte) error {
	r, err := decodeReply(body)
	if err != nil {
		return err
	}
	c.mutex.Lock()
	p.view = r.view
	c.compareReply(e, p, r)
	pending := c.calls[r.name]
	c.mutex.Unlock()
	if pending == nil || r.client != c.identity || !r.isFrom(e.chain, p.number) {
		return nil
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if c.epoch != e || r.resolution != nil && r.resolution.request != pending.digest {
		return nil
	}
	if r.supersedes(pending.replies[p.number]) {
		pending.replies[p.number] = r
		pending.wake.raise()
	}
	return nil
}

// supersedes tells whether a reply takes the place of an earlier one of the same replica.
func (r *reply) supersedes(earlier *reply) bool {
	switch {
	case earlier == nil:
		return true
	case r.answer == earlier.answer:
		return earlier.resolution == nil
	}
	// Refusals that were not ordered all have the number 0, and the latest knows the most about the sessions.
	return r.sequence > earlier.sequence || earlier.sequence == 0
}
