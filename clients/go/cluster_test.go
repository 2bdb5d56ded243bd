package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// A cluster has real replicas, which end with the test.
type cluster struct {
	t        *testing.T
	program  string
	folder   string
	basePort int
	replicas []*exec.Cmd
}

// freePorts returns the first of some free ports, below those that the system gives to outgoing connections. Until the
// test ends they are reserved, as in crates/library/folders/src/ports.rs.
func freePorts(t *testing.T, count int) int {
	const block = 16
	isUsable := func(port int) bool {
		address := fmt.Sprint("127.0.0.1:", port)
		if port%block == 0 {
			reservation, err := net.ListenPacket("udp", address)
			if err != nil {
				return false
			}
			t.Cleanup(func() { reservation.Close() })
		}
		listener, err := net.Listen("tcp", address)
		return err == nil && listener.Close() == nil
	}
	for range 1000 {
		base, free := 20_000+block*rand.IntN((7_200-count)/block), 0
		for free < count && isUsable(base+free) {
			free++
		}
		if free == count {
			return base
		}
	}
	t.Fatalf("there are no %d free ports in a row", count)
	return 0
}

// newCluster starts the replicas. The one with the number liar, if there is one, lies in its replies.
func newCluster(t *testing.T, replicas, liar int, options string) *cluster {
	program := os.Getenv("SYNOD")
	if program == "" {
		t.Skip("set SYNOD to the path of the program synod to test against real replicas")
	}
	c := &cluster{t: t, program: must(filepath.Abs(must(exec.LookPath(program)))), folder: t.TempDir()}
	c.basePort = freePorts(t, 2*replicas+2)
	c.run("genesis dev --dir . --replicas %d --base-port %d %s", replicas, c.basePort, options)
	for number := range replicas {
		if folder := fmt.Sprint("replica-", number); number == liar {
			c.start(folder, "--attack", "lying-replies")
		} else {
			c.start(folder)
		}
	}
	return c
}

func (c *cluster) run(format string, values ...any) string {
	c.t.Helper()
	arguments := strings.Fields(fmt.Sprintf(format, values...))
	command := exec.CommandContext(within(c.t, time.Minute), c.program, arguments...)
	command.Dir = c.folder
	output, err := command.CombinedOutput()
	if err != nil {
		c.t.Fatalf("%v: %v\n%s", command.Args, err, output)
	}
	return string(output)
}

func (c *cluster) start(folder string, options ...string) {
	arguments := append([]string{"start", "--dir", folder, "--until-stdin-closes"}, options...)
	command := exec.Command(c.program, arguments...)
	var log bytes.Buffer
	command.Dir, command.Stderr = c.folder, &log
	input := must(command.StdinPipe())
	if err := command.Start(); err != nil {
		c.t.Fatal(err)
	}
	c.replicas = append(c.replicas, command)
	c.t.Cleanup(func() {
		input.Close()
		command.Process.Kill()
		command.Wait()
		if c.t.Failed() {
			c.t.Logf("the log of %s ends with:\n%s", folder, log.Bytes()[max(0, log.Len()-2000):])
		}
	})
}

func (c *cluster) open(folder string) *Client {
	opened := must(Open(filepath.Join(c.folder, folder)))
	c.t.Cleanup(func() { opened.Close() })
	return opened
}

// only returns the one file that matches a pattern.
func (c *cluster) only(pattern string) string {
	matches := must(filepath.Glob(filepath.Join(c.folder, pattern)))
	if len(matches) != 1 {
		c.t.Fatalf("%s matches %v", pattern, matches)
	}
	return must(filepath.Rel(c.folder, matches[0]))
}

func expect(t *testing.T, what string, got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

func TestCallersOfManyLargeResultsAllGetThem(t *testing.T) {
	const callers = 24
	c := newCluster(t, 1, -1, "").open("client")
	ctx, key, large := within(t, 120*time.Second), []byte("large"), bytes.Repeat([]byte("x"), 1_000_000)
	must(c.Store().Put(ctx, key, large))
	failures := make(chan error, callers)
	for range callers {
		go func() {
			result, err := c.Call(ctx, keyOperation(tagGet, key))
			if err == nil && !bytes.Contains(result, large) {
				err = errors.New("the result lacks the value")
			}
			failures <- err
		}()
	}
	for range callers {
		expect(t, "a large result", <-failures, nil)
	}
}

func TestStore(t *testing.T) {
	for _, test := range []struct {
		options        string
		replicas, liar int
	}{
		{"--protocol pbft", 4, 1},
		{"--governance individual --retention none", 4, 0},
		{"--protocol speculative-pbft", 4, 3},
		{"--protocol paxos", 3, -1},
		{"--protocol guarded-paxos", 3, -1},
		{"--faults 0", 1, -1},
	} {
		t.Run(test.options, func(t *testing.T) {
			c := newCluster(t, test.replicas, test.liar, test.options).open("client")
			store, ctx := c.Store(), within(t, 40*time.Second)
			key, red, blue := []byte("color"), []byte("red"), []byte("blue")
			revision, err := store.Put(ctx, key, red)
			expect(t, "put", []any{revision, err}, []any{2, nil})
			entry, revision, err := store.Get(ctx, key)
			expect(t, "get", []any{*must(entry, err), revision}, []any{Entry{key, red, 2, 2, 1}, 2})
			for _, step := range []struct {
				expected Expectation
				swapped  bool
			}{
				{ExpectAbsent(), false}, {ExpectValue(blue), false},
				{ExpectValue(red), true}, {ExpectRevision(3), true},
			} {
				swap := must(store.CompareAndSwap(ctx, key, step.expected, blue))
				expect(t, "swap", []bool{swap.Swapped, swap.Current == nil}, []bool{step.swapped, step.swapped})
			}
			existed, revision, err := store.Delete(ctx, key)
			expect(t, "delete", []any{existed, revision, err}, []any{true, 5, nil})
			_, err = store.Put(ctx, nil, red)
			expect(t, "an empty key fails", errors.Is(err, Failed) && errors.Is(err, ErrEmptyKey), true)

			large := bytes.Repeat([]byte("x"), 600_000)
			for _, name := range []string{"a", "b", "c"} {
				must(store.Put(ctx, []byte(name), large))
			}
			page := must(store.Range(ctx, nil, []byte("c"), 1))
			expect(t, "page", []any{len(page.Entries), page.Next}, []any{1, []byte("a\x00")})
			keys := ""
			for entry, err := range store.All(ctx, nil, nil) {
				expect(t, "a large value", bytes.Equal(must(entry, err).Value, large), true)
				keys += string(entry.Key)
			}
			expect(t, "all keys", keys, "abc")
			ordered := must(repeating(c.Call)(ctx, keyOperation(tagGet, []byte("a"))))
			expect(t, "a large ordered result", bytes.Contains(ordered, large), true)
			unordered := must(c.readUnordered(ctx, keyOperation(tagGet, key)))
			expect(t, "a read needs no ordering", unordered != nil, !strings.HasSuffix(test.options, "paxos"))
			must(c.Read(ctx, keyOperation(tagDelete, []byte("a"))))
			entry, _, err = store.Get(ctx, []byte("a"))
			expect(t, "a read that writes is ordered", []any{entry, err}, []any{nil, nil})
			expectOnlyLiar(t, c, test.liar)
		})
	}
}

// underLoad has callers write and read until disturb returns, and checks that each write was executed exactly once.
func underLoad(t *testing.T, callers int, clients []*Client, disturb func()) {
	ctx := within(t, 50*time.Second)
	disturbing, stop := context.WithCancel(ctx)
	var begun, ended sync.WaitGroup
	defer ended.Wait()
	defer stop()
	for caller := range callers {
		begun.Add(1)
		ended.Add(1)
		go func() {
			defer ended.Done()
			hasBegun := sync.OnceFunc(begun.Done)
			defer hasBegun()
			store, key := clients[caller%len(clients)].Store(), []byte(strconv.Itoa(caller))
			for count, last := uint64(1), false; !last; count++ {
				last = disturbing.Err() != nil
				_, putErr := store.Put(ctx, key, key)
				entry, _, err := store.Get(ctx, key)
				if putErr != nil || err != nil || entry == nil || entry.Version != count {
					t.Errorf("write %d of caller %d: %v, %v, %+v", count, caller, putErr, err, entry)
					return
				}
				hasBegun()
			}
		}()
	}
	begun.Wait()
	disturb()
}

func TestConcurrentCallersBesideALiar(t *testing.T) {
	c := newCluster(t, 4, 2, "")
	clients := []*Client{c.open("client"), c.open("client")}
	underLoad(t, 200, clients, func() {})
	for _, opened := range clients {
		expectOnlyLiar(t, opened, 2)
	}
}

// expectOnlyLiar waits until the liar is reported, unless it is -1, and checks that no other replica is counted.
func expectOnlyLiar(t *testing.T, c *Client, liar int) {
	t.Helper()
	if liar >= 0 {
		expect(t, "the liar", receive(t, c.Liars()).Replica, liar)
	}
	_, counts := c.WrongAnswers()
	for replica, count := range counts {
		expect(t, fmt.Sprint("replica ", replica, " is counted"), count > 0, replica == liar)
	}
}

func TestAKilledPrimary(t *testing.T) {
	c := newCluster(t, 4, -1, "")
	opened := c.open("client")
	underLoad(t, 8, []*Client{opened}, func() { c.replicas[0].Process.Kill() })
	expectOnlyLiar(t, opened, -1)
}

func TestAnEvictedSession(t *testing.T) {
	c := newCluster(t, 4, -1, "")
	ctx, key, first := within(t, 40*time.Second), []byte("key"), c.open("client")
	must(first.Store().Put(ctx, key, nil))
	for range 64 {
		other := c.open("client")
		must(other.Store().Put(ctx, key, nil))
		other.Close()
	}
	evicted := first.session
	evicted.heard = time.Time{}
	expect(t, "revision", must(first.Store().Put(ctx, key, nil)), 67)
	expect(t, "the session is over", evicted.over, true)
}

func TestChangesAreFollowed(t *testing.T) {
	c := newCluster(t, 4, 1, "")
	for _, name := range []string{"asleep", "removed"} {
		check(t, os.CopyFS(filepath.Join(c.folder, name), os.DirFS(filepath.Join(c.folder, "client"))))
		for _, key := range []string{"client.key", "transport.key"} {
			check(t, os.Chmod(filepath.Join(c.folder, name, key), 0o600))
		}
	}
	homeless := c.open("removed")
	check(t, os.RemoveAll(filepath.Join(c.folder, "removed")))
	apply := func(name string) {
		var approvals []string
		review := c.run("change approve %s/change.toml --dir alice --dry-run", name)
		digest := regexp.MustCompile(`[0-9a-f]{64}`).FindString(review)
		for _, operator := range []string{"alice", "bob", "carol", "dave"} {
			c.run("change approve %s/change.toml --dir %s --digest %s", name, operator, digest)
			approvals = append(approvals, filepath.Join(name, operator+".approval"))
		}
		c.run("change apply %s/change.toml %s --dir alice", name, strings.Join(approvals, " "))
	}
	running := c.open("client")
	underLoad(t, 2, []*Client{running, homeless}, func() {
		for _, name := range []string{"rotation", "replacement"} {
			os.Mkdir(filepath.Join(c.folder, name), 0o700)
		}
		c.run("rotate --dir replica-0")
		c.run("change propose --rotate %s --dir alice --out rotation/change.toml", c.only("replica-0/*.card"))
		apply("rotation")
		c.run("init --name erin --address 127.0.0.1:%d --dir erin", c.basePort+8)
		c.run("change propose --replace 3=erin/erin.card --dir alice --out replacement/change.toml")
		c.run("join replacement/change.toml --dir erin --name %x", running.cluster)
		c.start("erin/replica")
		apply("replacement")
	})
	for len(running.Liars()) > 0 {
		expect(t, "the liar", (<-running.Liars()).Replica, 1)
	}
	asleep := c.open("asleep")
	must(asleep.Store().Put(within(t, 20*time.Second), []byte("awake"), nil))
	expect(t, "epochs", []uint64{running.Epoch(), asleep.Epoch(), c.open("client").Epoch()}, []uint64{2, 2, 2})

	asleep.Close()
	expect(t, "the stored epoch", must(parseChain(textOf(asleep.file.path))).Epoch, 2)
	c.run("kv --dir asleep get awake")
}
