package client

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

// A fake is one connection of a replica that the test plays.
type fake struct {
	*chain
	net.Conn
	number int
}

// A behaviour answers one frame of the client.
type behaviour func(f fake, m message)

func (f fake) send(m message) { f.Write(frameOf(f.chain, m)) }

func readingOf(name queryName, sequence uint64, result []byte) message {
	var e encoder
	e.u64(name.number)
	if e.flag(name.pinned) {
		e.u64(name.at)
	}
	e.flag(true)
	e.u64(sequence)
	e.u32(1)
	e.u8(2)
	e.bytes(result)
	return message{kindQuery, e}
}

func reportOf(link []byte) []byte {
	e := encoder{0}
	e.text("0.8.0")
	e.u64(1)
	e.flag(true)
	return append(e, link...)
}

func executed(result string) []byte {
	e := encoder{0}
	e.u32(1)
	e.text(result)
	return e
}

func refused(reason uint8, number uint64) []byte {
	e := encoder{1, reason}
	if reason != tooFarAhead && reason != differentBody {
		e.u64(number)
	}
	return e
}

func nameOf(request message) requestName {
	d := decoder{rest: request.body[32:]}
	return requestName{d.u64(), d.u64()}
}

func queryNameOf(query message) queryName {
	d := decoder{rest: query.body}
	name := queryName{number: d.u64(), pinned: d.flag()}
	if name.pinned {
		name.at = d.u64()
	}
	return name
}

// resolve sends a reply with the name and the valid signature of any replica.
func (f fake) resolve(request message, replica int, body []byte) {
	f.resolveIn(batchOf(request), request, replica, body)
}

// batchOf gives each later request of a session a later batch, above the states from which the fakes are read.
func batchOf(request message) uint64 { return 8 + max(nameOf(request).id, 1) }

func (f fake) resolveIn(batch uint64, request message, replica int, body []byte) {
	requestDigest := statement(f.cluster, 0, statementRequest, request.body[:len(request.body)-64])
	content := append(requestDigest[:], body...)
	leaf := answer{publicKey(request.body), nameOf(request), batch, digestOf("synod result v1", content)}.leaf()
	signed := statement(f.cluster, f.Epoch, statementAnswers, append([]byte{1, 0}, leaf[:]...))
	var e encoder
	e.u64(0)
	e.fixed(request.body[:48])
	e.u64(batch)
	e.u8(1)
	e.bytes(content)
	e.u16(uint16(replica))
	e.u16(0)
	e.u16(1)
	e.fixed(ed25519.Sign(seededKey(byte(0x10+replica)), signed[:]))
	f.send(message{kindReply, e})
}

// resolving passes checks of the session, and resolves each other request with this body.
func resolving(body []byte) behaviour {
	return func(f fake, m message) {
		switch {
		case m.kind == kindRequest && nameOf(m).id == 0:
			f.resolve(m, f.number, refused(stale, 0))
		case m.kind == kindRequest:
			f.resolve(m, f.number, body)
		}
	}
}

func answering(sequence uint64, result string) behaviour {
	return func(f fake, m message) {
		resolving(executed(result))(f, m)
		if m.kind == kindQuery {
			f.send(readingOf(queryNameOf(m), sequence, []byte(result)))
		}
	}
}

func silent(fake, message) {}

// fakeCluster returns a client of four fake replicas, which show the transport keys with the seeds from firstSeed on.
// Each of them answers a survey with a link that has too few votes.
func fakeCluster(t *testing.T, firstSeed byte, behaviours ...behaviour) *Client {
	text, _ := pageVectors()
	return fakeClusterOf(t, descriptorWith(t, text), firstSeed, behaviours...)
}

// fakeClusterOf is the same for a client whose descriptor has this path.
func fakeClusterOf(t *testing.T, path string, firstSeed byte, behaviours ...behaviour) *Client {
	trusted := must(parseChain(textOf(path)))
	var listeners []net.Listener
	for number := range behaviours {
		listener := must(tls.Listen("tcp", "127.0.0.1:0", &tls.Config{
			Certificates: []tls.Certificate{must(selfSigned(seededKey(firstSeed + byte(number))))},
			ClientAuth:   tls.RequireAnyClientCert,
			NextProtos:   []string{"synod/1", "synod-handover/1"},
		}))
		t.Cleanup(func() { listener.Close() })
		trusted.Replicas[number].Address = listener.Addr().String()
		listeners = append(listeners, listener)
	}
	for number, listener := range listeners {
		go func() {
			for connection, err := listener.Accept(); err == nil; connection, err = listener.Accept() {
				go fake{trusted, connection, number}.serve(behaviours[number])
			}
		}()
	}
	c := must(start(path, trusted, seededKey(2), seededKey(3)))
	t.Cleanup(func() { c.Close() })
	return c
}

func (f fake) serve(behave behaviour) {
	defer f.Close()
	connection := f.Conn.(*tls.Conn)
	if connection.Handshake() == nil && connection.ConnectionState().NegotiatedProtocol == "synod-handover/1" {
		var e encoder
		e.bytes(reportOf(f.forgedLink()))
		readSized(f, maxReport)
		f.Write(e)
	}
	for m, _, err := f.readFrame(f); err == nil; m, _, err = f.readFrame(f) {
		behave(f, m)
	}
}

func (f fake) forgedLink() []byte {
	next := f.descriptor
	next.Epoch = 1
	next.Governance = &governance{Threshold: 1, Succession: &succession{Cluster: f.cluster, Predecessor: f.digest()}}
	draft := next.digest()
	e := encoder(next.encode())
	e.u32(0)
	e.u32(1)
	e.u16(0)
	e.fixed(ed25519.Sign(seededKey(1), draft[:]))
	e.fixed(make([]byte, 40))
	closing := statement(f.cluster, 0, statementClosing, append(draft[:], make([]byte, 40)...))
	e.u32(1)
	e.u16(uint16(f.number))
	e.fixed(ed25519.Sign(seededKey(byte(0x10+f.number)), closing[:]))
	return e
}

func within(t *testing.T, limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	return ctx
}

func inEveryName(f fake, m message) {
	for replica := range 5 {
		if m.kind == kindRequest {
			f.resolve(m, replica, executed("wrong"))
		} else {
			answering(9, "wrong")(f, m)
		}
	}
}

func TestOneFaultyReplica(t *testing.T) {
	raw := func(content []byte) behaviour { return func(f fake, _ message) { f.Write(content) } }
	for name, faulty := range map[string]behaviour{
		"silence":                  silent,
		"garbage":                  raw(bytes.Repeat([]byte{0xa5, 0, 0, 0, 1, 7}, 5000)),
		"an oversized frame":       raw([]byte{0xff, 0xff, 0xff, 0xff, 1}),
		"a frame that is short":    raw([]byte{1, 0, 0, 0, 1}),
		"a frame without an end":   raw([]byte{0, 0, 0x40, 0, 1}),
		"a malformed reply":        func(f fake, _ message) { f.send(message{kindReply, make([]byte, maxResult)}) },
		"closing":                  func(f fake, _ message) { f.Close() },
		"not reading":              func(fake, message) { <-t.Context().Done() },
		"a wrong result":           answering(9, "wrong"),
		"a state from the future":  answering(1<<64-1, "wrong"),
		"answers in others' names": inEveryName,
		"the last session": func(f fake, m message) {
			if m.kind == kindRequest {
				f.resolve(m, f.number, refused(sessionNeverOpened, 1<<64-1))
			}
		},
		"a later epoch": func(f fake, _ message) {
			later := *f.chain
			later.Epoch++
			f.Write(later.header(message{kind: kindStatus}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			correct := answering(9, "right")
			c := fakeCluster(t, 0x20, faulty, correct, correct, correct)
			for _, carry := range []carrier{c.Call, c.Read} {
				result, err := carry(within(t, 10*time.Second), []byte("operation"))
				if err != nil || string(result) != "right" || c.Epoch() != 0 {
					t.Fatalf("got %q and %v in epoch %d", result, err, c.Epoch())
				}
			}
		})
	}
}

func TestOutcomes(t *testing.T) {
	all := func(b behaviour) []behaviour { return []behaviour{b, b, b, b} }
	onlyChecks := func(f fake, m message) {
		if m.kind == kindRequest && nameOf(m).id == 0 {
			resolving(nil)(f, m)
		}
	}
	for _, test := range []struct {
		name       string
		firstSeed  byte
		behaviours []behaviour
		want       Outcome
	}{
		{"no replica answers", 0x20, all(silent), NotExecuted},
		{"the replicas show other keys", 0x30, all(answering(9, "wrong")), NotExecuted},
		{"the request gets no answer", 0x20, all(onlyChecks), Unknown},
		{"one answers for all", 0x20, []behaviour{inEveryName, onlyChecks, onlyChecks, onlyChecks}, Unknown},
		{"evicted", 0x20, all(resolving(refused(sessionEvicted, 5))), Unknown},
		{"stale", 0x20, all(resolving(refused(stale, 5))), Unknown},
		{"too far ahead", 0x20, all(resolving(refused(tooFarAhead, 0))), Unknown},
		{"postponed for ever", 0x20, all(resolving([]byte{bodyPostponed})), Unknown},
		{"forgotten", 0x20, all(resolving(refused(resultForgotten, 5))), Unknown},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := fakeCluster(t, test.firstSeed, test.behaviours...)
			if result, err := c.Call(within(t, 2*time.Second), nil); !errors.Is(err, test.want) {
				t.Fatalf("got %q and %v, want %v", result, err, test.want)
			}
		})
	}
}

func TestAStoresReadIsRepeatedIfItsResultIsForgotten(t *testing.T) {
	absent := encoder{tagGet, 0}
	absent.u64(7)
	for forgotten, want := range map[uint64]error{maxReadAttempts - 1: nil, maxReadAttempts: Unknown} {
		forgetful := func(f fake, m message) {
			switch {
			case m.kind == kindQuery:
				// The answer has a number, no named state and no result, so the read has to be ordered.
				var e encoder
				e.u64(queryNameOf(m).number)
				e.flag(false)
				e.flag(false)
				f.send(message{kindQuery, e})
			case m.kind == kindRequest && nameOf(m).id <= forgotten:
				resolving(refused(resultForgotten, 5))(f, m)
			default:
				resolving(executed(string(absent)))(f, m)
			}
		}
		store := fakeCluster(t, 0x20, forgetful, forgetful, forgetful, forgetful).Store()
		if _, _, err := store.Get(within(t, 10*time.Second), []byte("key")); !errors.Is(err, want) {
			t.Errorf("after %d forgotten results: got %v, want %v", forgotten, err, want)
		}
	}
}

func TestAReadIgnoresAnOldStateOfALiarAndALaggard(t *testing.T) {
	c := fakeCluster(t, 0x20, answering(3, "old"), answering(3, "old"), answering(9, "new"), answering(9, "new"))
	if result, err := c.Read(within(t, 10*time.Second), nil); err != nil || string(result) != "new" {
		t.Fatalf("got %q and %v", result, err)
	}
}

func TestARequestThatWasNeverExecutedIsSignedInALaterSession(t *testing.T) {
	const highest = 1 << 63
	overtaken := func(f fake, m message) {
		if m.kind == kindRequest && nameOf(m).session <= highest {
			resolving(refused(sessionNeverOpened, highest))(f, m)
		} else {
			answering(9, "right")(f, m)
		}
	}
	c := fakeCluster(t, 0x20, overtaken, overtaken, overtaken, overtaken)
	if result, err := c.Call(within(t, 10*time.Second), nil); err != nil || string(result) != "right" {
		t.Fatalf("got %q and %v", result, err)
	}
}

func TestAWindowOfAbandonedCallsDoesNotBlockTheClient(t *testing.T) {
	var first atomic.Uint64
	arrived := make(chan uint64, 10_000)
	stuck := func(f fake, m message) {
		if m.kind == kindRequest && nameOf(m).id > 0 {
			if first.CompareAndSwap(0, nameOf(m).session); first.Load() == nameOf(m).session {
				arrived <- nameOf(m).id
				return
			}
		}
		answering(9, "right")(f, m)
	}
	c := fakeCluster(t, 0x20, stuck, stuck, stuck, stuck)
	ctx, abandon := context.WithCancel(t.Context())
	ended := make(chan error)
	for range window + 10 {
		go func() { _, err := c.Call(ctx, nil); ended <- err }()
	}
	for seen := map[uint64]bool{}; len(seen) < window; {
		seen[<-arrived] = true
	}
	abandon()
	unknown := 0
	for range window + 10 {
		if errors.Is(<-ended, Unknown) {
			unknown++
		}
	}
	if unknown != window {
		t.Errorf("%d calls were sent", unknown)
	}
	if _, err := c.Call(within(t, 10*time.Second), nil); err != nil {
		t.Fatal(err)
	}
	c.Close()
	if _, err := c.Call(t.Context(), nil); !errors.Is(err, ErrClosed) || !errors.Is(err, NotExecuted) {
		t.Fatal(err)
	}
}
