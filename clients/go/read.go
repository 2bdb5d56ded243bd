package client

import (
	"context"
	"slices"
	"time"
)

const (
	maxReads = 64
	// After answers that differ, a read waits this long for further replicas before it asks for one state.
	readGrace = 20 * time.Millisecond
	// A read is ordered if it has no result after this time.
	readTimeout = time.Second
)

// A read is an operation that is being asked without ordering: first for any state, and then perhaps for one state.
type read struct {
	query    message
	second   queryName
	readings map[source]*reading
	wake     signal
}

type source struct {
	replica int
	pinned  bool
}

// Read returns the result of an operation that changes nothing. It is linearizable like Call, but avoids ordering when
// it can. An operation that writes is ordered and executed all the same.
func (c *Client) Read(ctx context.Context, operation []byte) ([]byte, error) {
	if len(operation) > maxRequest {
		return nil, &Error{NotExecuted, ErrLimit}
	}
	result, err := c.readUnordered(ctx, operation)
	if err != nil {
		return nil, err
	}
	if result != nil {
		return result, nil
	}
	return c.Call(ctx, operation)
}

// readUnordered returns nil without an error if the operation has to be ordered.
func (c *Client) readUnordered(ctx context.Context, operation []byte) ([]byte, error) {
	before, err := c.history.begin()
	if err != nil {
		return nil, &Error{Failed, err}
	}
	if err := c.acquire(ctx, c.readSlots); err != nil {
		return nil, &Error{NotExecuted, err}
	}
	defer func() { <-c.readSlots }()
	pending := &read{readings: map[source]*reading{}, wake: newSignal()}
	c.mutex.Lock()
	first := queryName{number: c.lastQuery + 1}
	c.lastQuery += 2
	pending.query = encodeQuery(first, operation)
	c.reads[first.number] = pending
	c.epoch.queries.ask(first)
	c.epoch.broadcast(pending.query)
	c.mutex.Unlock()
	defer func() {
		c.mutex.Lock()
		defer c.mutex.Unlock()
		delete(c.reads, first.number)
	}()

	deadline := time.NewTimer(readTimeout)
	defer deadline.Stop()
	var grace *time.Timer
	var graceEnds time.Time
	for {
		overdue, err := c.wait(ctx, pending.wake, deadline.C)
		if err != nil {
			return nil, &Error{NotExecuted, err}
		}
		c.mutex.Lock()
		floor, hasFloor := pending.floor(c.epoch.strongQuorum())
		result, needsOrder := pending.agreement(floor, hasFloor, c.epoch.weakQuorum())
		done := result != nil || needsOrder || overdue
		switch {
		case done || !hasFloor || pending.second.pinned:
		case grace == nil:
			graceEnds = time.Now().Add(readGrace)
			grace = time.AfterFunc(readGrace, pending.wake.raise)
			defer grace.Stop()
		case len(pending.readings) == len(c.epoch.peers) || !time.Now().Before(graceEnds):
			pending.second = queryName{first.number + 1, true, floor}
			c.epoch.queries.ask(pending.second)
			c.epoch.broadcast(encodeQuery(pending.second, operation))
		}
		c.mutex.Unlock()
		if result != nil {
			if err := c.history.read(before, floor); err != nil {
				return nil, &Error{Failed, err}
			}
		}
		if done {
			return result, nil
		}
	}
}

// broadcast sends a message to all replicas. The caller holds the mutex.
func (e *epoch) broadcast(m message) {
	for _, p := range e.peers {
		p.send(m)
	}
}

// floor returns a sequence number that is not below any write that was acknowledged before the read began.
func (pending *read) floor(strongQuorum int) (uint64, bool) {
	var sequences []uint64
	for from, r := range pending.readings {
		if !from.pinned && r.available {
			sequences = append(sequences, r.sequence)
		}
	}
	if len(sequences) < strongQuorum {
		return 0, false
	}
	slices.Sort(sequences)
	return sequences[strongQuorum-1], true
}

// agreement returns the result that a weak quorum gives from states at the floor or above. Otherwise it tells whether
// a weak quorum cannot answer without ordering.
func (pending *read) agreement(floor uint64, hasFloor bool, weakQuorum int) (result []byte, needsOrder bool) {
	unable, vouchers := map[int]bool{}, map[digest]map[int]bool{}
	for from, r := range pending.readings {
		if !r.available || r.needsOrder {
			unable[from.replica] = true
		} else if hasFloor && r.sequence >= floor {
			if vouchers[r.resultDigest] == nil {
				vouchers[r.resultDigest] = map[int]bool{}
			}
			vouchers[r.resultDigest][from.replica] = true
		}
	}
	for _, r := range pending.readings {
		if r.result != nil && len(vouchers[r.resultDigest]) >= weakQuorum {
			return r.result, false
		}
	}
	return nil, len(unable) >= weakQuorum
}

func (c *Client) receiveReading(e *epoch, p *peer, body []byte) error {
	r, err := decodeReading(body)
	if err != nil {
		return err
	}
	first := r.name.number
	if r.name.pinned {
		first--
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.compareReading(e, p, r)
	pending, from := c.reads[first], source{p.number, r.name.pinned}
	if c.epoch == e && pending != nil && pending.readings[from] == nil && (!from.pinned || r.name == pending.second) {
		pending.readings[from] = r
		pending.wake.raise()
	}
	return nil
}
