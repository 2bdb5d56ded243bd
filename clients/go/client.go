// Package client calls a synod cluster, and believes only what enough replicas vouch for.
//
// [Open] makes a [Client], which carries the raw operations of any service. [Client.Store] has the operations of the
// key-value store, and [Client.Service] wraps those of a service on synod's library.
//
// A call repeats its request until it has a result or its context ends, and the replicas execute it at most once. Its
// error is an [*Error], whose [Outcome] says whether it is safe to call again.
//
// [Client.WrongAnswers] and [Client.Liars] name the replicas that have answered wrongly and were outvoted.
package client

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A Client is connected to all replicas of a cluster. It is safe for concurrent use.
type Client struct {
	key         ed25519.PrivateKey
	identity    publicKey
	cluster     digest
	certificate tls.Certificate
	file        descriptorFile
	history     *history

	lifetime   context.Context
	stop       context.CancelFunc
	workers    sync.WaitGroup
	admission  chan struct{} // Its holder may check the session and take the next id.
	readSlots  chan struct{}
	resolved   signal // A call has ended, so the window may have moved.
	liars      chan Liar
	closeLiars sync.Once
	rulesTurn  chan struct{} // Its holder may ask the store for its rules.
	rules      atomic.Pointer[encryptionRules]

	mutex      sync.Mutex // It guards what follows, and the state of all peers, calls and reads.
	epoch      *epoch
	session    *session
	routes     watch
	calls      map[requestName]*call
	largeCalls map[*largeCall]struct{} // At most one for each goroutine that is in a call.
	reads      map[uint64]*read
	lastQuery  uint64
}

// Open reads a client folder and verifies its descriptor. It connects in the background, so it succeeds even if no
// replica runs. Its error is a [*FileError].
//
// When the cluster changes, the client adds the links to the folder's descriptor.toml. If it cannot, it logs a warning
// with [log/slog] and goes on.
func Open(folder string) (*Client, error) {
	// The program may change its working directory before a link is stored.
	absolute, err := filepath.Abs(folder)
	if err != nil {
		return nil, fileError(folder, err)
	}
	path := filepath.Join(absolute, "descriptor.toml")
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fileError(path, err)
	}
	trusted, err := parseChain(string(text))
	if err != nil {
		return nil, fileError(path, fmt.Errorf("it is not a valid descriptor: %w", err))
	}
	keyPath, transportPath := filepath.Join(absolute, "client.key"), filepath.Join(absolute, "transport.key")
	key, err := readKey(keyPath)
	if err != nil {
		return nil, fileError(keyPath, err)
	}
	transportKey, err := readKey(transportPath)
	if err != nil {
		return nil, fileError(transportPath, err)
	}
	c, err := start(path, trusted, key, transportKey)
	if err != nil {
		return nil, fileError(transportPath, err)
	}
	return c, nil
}

func publicHalf(key ed25519.PrivateKey) publicKey { return publicKey(key.Public().(ed25519.PublicKey)) }

func start(path string, trusted *chain, key, transportKey ed25519.PrivateKey) (*Client, error) {
	identity := publicHalf(key)
	for _, entry := range trusted.Clients {
		if entry.Key == identity && entry.TransportKey != publicHalf(transportKey) {
			return nil, fmt.Errorf("it is not the key that the descriptor has for the client %q", entry.Name)
		}
	}
	certificate, err := selfSigned(transportKey)
	if err != nil {
		return nil, err
	}
	c := &Client{
		key:         key,
		identity:    identity,
		cluster:     trusted.cluster,
		certificate: certificate,
		file:        descriptorFile{path: path},
		history:     openHistory(filepath.Join(filepath.Dir(path), "newest"), trusted.cluster),
		admission:   make(chan struct{}, 1),
		readSlots:   make(chan struct{}, maxReads),
		resolved:    newSignal(),
		liars:       make(chan Liar, maxUnreadLiars),
		rulesTurn:   make(chan struct{}, 1),
		session:     &session{number: uint64(time.Now().UnixMicro())*4096 + rand.Uint64N(4096)},
		calls:       map[requestName]*call{},
		largeCalls:  map[*largeCall]struct{}{},
		reads:       map[uint64]*read{},
		lastQuery:   rand.Uint64(),
	}
	c.rules.Store(&encryptionRules{})
	c.lifetime, c.stop = context.WithCancel(context.Background())
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.enter(trusted)
	c.spawn(func() { c.history.keep(c.lifetime) })
	return c, nil
}

// Close ends all calls and connections, and waits for the files that are being written. It always returns nil.
func (c *Client) Close() error {
	c.stop()
	c.workers.Wait()
	c.closeLiars.Do(func() { close(c.liars) })
	return nil
}

// Epoch returns the newest epoch that the client has verified.
func (c *Client) Epoch() uint64 { return c.newest().Epoch }

// ServiceName returns the name of the service in that epoch. It is empty for the plain key-value store.
func (c *Client) ServiceName() string { return c.newest().Service }

func (c *Client) newest() *chain {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.epoch.chain
}

func (c *Client) spawn(work func()) {
	c.workers.Add(1)
	go func() {
		defer c.workers.Done()
		work()
	}()
}

// interruption returns why a call has to end, or nil. It adds what is known about replicas that are out of reach.
func (c *Client) interruption(ctx context.Context) error {
	if c.lifetime.Err() != nil {
		return ErrClosed
	}
	if ctx.Err() == nil {
		return nil
	}
	if endedBySuspension(ctx) {
		return ErrSuspended
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	err := ctx.Err()
	for _, p := range c.epoch.peers {
		if p.trouble != nil {
			err = fmt.Errorf("%w; replica %d: %v", err, p.number, p.trouble)
		}
	}
	return err
}

// acquire takes a place in a semaphore.
func (c *Client) acquire(ctx context.Context, semaphore chan struct{}) error {
	if err := c.interruption(ctx); err != nil {
		return err
	}
	select {
	case semaphore <- struct{}{}:
		return nil
	case <-ctx.Done():
	case <-c.lifetime.Done():
	}
	return c.interruption(ctx)
}

// wait blocks until the signal is raised or the timer fires, and tells whether it was the timer.
func (c *Client) wait(ctx context.Context, wake signal, timer <-chan time.Time) (bool, error) {
	select {
	case <-wake:
		return false, nil
	case <-timer:
		return true, nil
	case <-ctx.Done():
	case <-c.lifetime.Done():
	}
	return false, c.interruption(ctx)
}

// A signal wakes one goroutine, and stays raised until that goroutine looks.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// largest returns the number with this rank, counted from 1. It reorders the numbers.
func largest(numbers []uint64, rank int) uint64 {
	slices.Sort(numbers)
	return numbers[len(numbers)-rank]
}
