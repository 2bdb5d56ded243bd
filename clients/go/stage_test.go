package client

import (
	"testing"
	"time"
)

// A stage lets a test decide in which order a client hears the frames of four fake replicas.
type stage struct {
	*Client
	t         *testing.T
	replicas  [4]fake
	connected chan fake    // A connection appears here whenever it announces a session.
	asked     chan message // The requests and queries that replica 0 has received, without checks of the session.
}

// newStage returns when all replicas are connected. By themselves, they answer only checks of the session.
func newStage(t *testing.T) *stage {
	s := &stage{t: t, asked: make(chan message, 1000), connected: make(chan fake, 1000)}
	behave := func(f fake, m message) {
		switch {
		case m.kind == kindSession:
			s.connected <- f
		case m.kind == kindRequest && nameOf(m).id == 0:
			resolving(nil)(f, m)
		case f.number == 0:
			s.asked <- m
		}
	}
	s.Client = fakeCluster(t, 0x20, behave, behave, behave, behave)
	for range s.replicas {
		f := receive(t, s.connected)
		s.replicas[f.number] = f
	}
	return s
}

// begin starts a call or a read, and returns its frame and the channel for its error.
func (s *stage) begin(carry carrier, operation []byte) (message, <-chan error) {
	ended := make(chan error, 1)
	go func() {
		_, err := carry(s.t.Context(), operation)
		ended <- err
	}()
	return receive(s.t, s.asked), ended
}

// play has replicas act in turn, and waits until the client has handled the frames of each. A connection keeps its
// order, so the answer to a read that is registered here marks their end.
func (s *stage) play(behave behaviour, m message, replicas ...int) {
	for _, replica := range replicas {
		behave(s.replicas[replica], m)
		marker := &read{readings: map[source]*reading{}, wake: newSignal()}
		s.mutex.Lock()
		s.reads[0] = marker
		s.mutex.Unlock()
		s.replicas[replica].send(readingOf(queryName{}, 0, nil))
		receive(s.t, marker.wake)
		s.mutex.Lock()
		delete(s.reads, 0)
		s.mutex.Unlock()
	}
}

func receive[T any](t *testing.T, channel <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-channel:
	case <-within(t, 20*time.Second).Done():
		t.Fatal("the awaited event has not happened")
	}
	return value
}
