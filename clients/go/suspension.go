package client

import "context"

// maxSuspendedRequest is the size of the largest encoded request that replicas take from a suspended client.
const maxSuspendedRequest = 2048

// A largeCall is a call whose request the replicas would drop if this client were suspended.
type largeCall struct{ cancel context.CancelCauseFunc }

// untilSuspended returns a context that ends when this client is suspended, so that a large call fails wherever it
// waits. The caller has to call release.
func (c *Client) untilSuspended(parent context.Context) (ctx context.Context, release func()) {
	ctx, cancel := context.WithCancelCause(parent)
	large := &largeCall{cancel}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.largeCalls[large] = struct{}{}
	if c.epoch.isSuspended() {
		cancel(ErrSuspended)
	}
	return ctx, func() {
		cancel(nil)
		c.mutex.Lock()
		defer c.mutex.Unlock()
		delete(c.largeCalls, large)
	}
}

// endedBySuspension does not unwrap the cause, because a program may cancel one call with the error of another.
func endedBySuspension(ctx context.Context) bool { return context.Cause(ctx) == ErrSuspended }

// isSuspended tells whether a strong quorum says that this client is suspended. A weak quorum could consist of liars
// and a replica that has not yet heard that the client was resumed. The caller holds the mutex.
func (e *epoch) isSuspended() bool {
	count := 0
	for _, p := range e.peers {
		if p.saysSuspended {
			count++
		}
	}
	return count >= e.strongQuorum()
}

func (c *Client) receiveSuspension(p *peer, body []byte) error {
	d := decoder{rest: body}
	suspended := d.flag()
	if err := d.finish(); err != nil {
		return err
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	p.saysSuspended = suspended
	if c.epoch.isSuspended() {
		for large := range c.largeCalls {
			large.cancel(ErrSuspended)
		}
	}
	return nil
}
