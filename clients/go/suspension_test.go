package client

import (
	"errors"
	"testing"
	"time"
)

var (
	suspending = sending(message{kindSuspension, []byte{1}})
	resuming   = sending(message{kindSuspension, []byte{0}})

	// A request with this operation is one byte too large for a suspended client.
	largeOperation = make([]byte, 1927)
)

func expectSuspended(t *testing.T, err error, want Outcome) {
	t.Helper()
	if !errors.Is(err, ErrSuspended) || !errors.Is(err, want) {
		t.Fatalf("got %v, want %v", err, &Error{want, ErrSuspended})
	}
}

// complete has a call answered by replicas 0 and 1, and returns its request.
func (s *stage) complete(operation []byte) message {
	request, ended := s.begin(s.Call, operation)
	s.play(answering(9, "right"), request, 0, 1)
	check(s.t, receive(s.t, ended))
	return request
}

func TestASuspendedClientSendsOnlySmallRequests(t *testing.T) {
	s := newStage(t)
	s.play(suspending, message{}, 0, 1, 2)
	_, err := s.Call(within(t, 10*time.Second), largeOperation)
	expectSuspended(t, err, NotExecuted)
	request := s.complete(largeOperation[1:])
	expect(t, "the size and id of the first request", []any{len(request.body), nameOf(request).id}, []any{2048, 1})
	expect(t, "large calls", len(s.largeCalls), 0)
}

func TestASuspensionEndsALargeCallThatWasSent(t *testing.T) {
	s := newStage(t)
	_, ended := s.begin(s.Call, largeOperation)
	s.play(suspending, message{}, 0, 1, 2)
	expectSuspended(t, receive(t, ended), Unknown)
}

func TestASuspensionEndsALargeCallThatWaitsForItsSession(t *testing.T) {
	onCheck := func(f fake, m message) {
		if m.kind == kindRequest {
			suspending(f, m)
		}
	}
	c := fakeCluster(t, 0x20, onCheck, onCheck, onCheck, onCheck)
	_, err := c.Call(within(t, 10*time.Second), largeOperation)
	expectSuspended(t, err, NotExecuted)
}

func TestASuspensionLastsOnlyWhileAStrongQuorumSaysSo(t *testing.T) {
	s := newStage(t)
	s.play(suspending, message{}, 1, 2, 3, 3)
	s.play(resuming, message{}, 1)
	s.complete(largeOperation)
}

func TestAMalformedNoticeEndsTheConnectionAndWhatWasSaidOnIt(t *testing.T) {
	s := newStage(t)
	s.play(suspending, message{}, 1, 2, 3)
	s.replicas[3].send(message{kindSuspension, []byte{2}})
	expect(t, "the replica that is dialled again", receive(t, s.connected).number, 3)
	s.complete(largeOperation)
}

func TestAFrameOfAnUnknownKindLeavesTheConnectionOpen(t *testing.T) {
	s := newStage(t)
	s.play(sending(message{200, []byte{1}}), message{}, 0, 1, 2, 3)
	s.complete(largeOperation)
}

func TestRealReplicasTellOfASuspensionAndOfItsEnd(t *testing.T) {
	c := newCluster(t, 4, -1, "")
	ctx, running := within(t, 90*time.Second), c.open("client")
	// The notices may arrive after a command has ended, so the write is repeated until they have.
	putUntil := func(opened *Client, size int, want error) {
		t.Helper()
		for {
			_, err := opened.Store().Put(ctx, []byte("k"), make([]byte, size))
			if errors.Is(err, want) {
				return
			}
			if ctx.Err() != nil {
				t.Fatalf("got %v, want %v", err, want)
			}
		}
	}
	emptyPut := keyOperation(tagPut, []byte("k"))
	emptyPut.bytes(nil)
	largestValue := maxSuspendedRequest - requestSize([][]byte{emptyPut})
	putUntil(running, largestValue+1, nil)
	c.run("client suspend client --dir dave")
	for _, opened := range []*Client{running, c.open("client")} {
		putUntil(opened, largestValue+1, ErrSuspended)
		putUntil(opened, largestValue, ErrPermissionDenied)
	}
	c.run("client resume client --dir alice")
	c.run("client resume client --dir bob")
	putUntil(running, largestValue+1, nil)
	expectOnlyLiar(t, running, -1)
}
