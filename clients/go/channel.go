package client

import (
	"bufio"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"math/big"
	"net"
	"time"
)

const (
	handshakeTimeout = 5 * time.Second
	writeTimeout     = 30 * time.Second
	firstRedial      = 50 * time.Millisecond
	longestRedial    = 2 * time.Second

	// A connection drops messages beyond these limits. Calls send theirs again.
	maxQueuedMessages = 512
	maxQueuedBytes    = 16 << 20
)

// A peer is one replica in one epoch.
type peer struct {
	number  int
	survey  signal // Asks this replica whether the epoch has ended.
	view    uint64
	outbox  *outbox // It is nil while there is no connection.
	trouble error   // Why there is no connection.

	wrongAnswers  uint64
	saysSuspended bool // On its current connection, the replica has last said that this client is suspended.
}

// An outbox has the messages that wait for one connection.
type outbox struct {
	messages chan message
	bytes    int
}

// send queues a message without blocking, and tells whether it did. The caller holds the mutex.
func (p *peer) send(m message) bool {
	if p.outbox == nil || p.outbox.bytes+len(m.body) > maxQueuedBytes {
		return false
	}
	select {
	case p.outbox.messages <- m:
		p.outbox.bytes += len(m.body)
		return true
	default:
		return false
	}
}

func selfSigned(key ed25519.PrivateKey) (tls.Certificate, error) {
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1),
		NotBefore:    time.Unix(0, 0),
		NotAfter:     time.Date(9999, time.December, 31, 23, 59, 59, 0, time.UTC),
	}
	encoded, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	return tls.Certificate{Certificate: [][]byte{encoded}, PrivateKey: key}, err
}

// dial connects to a replica, which has to show the pinned key unless that is nil.
func (c *Client) dial(ctx context.Context, address, protocol string, pinned *publicKey) (*tls.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	connection := tls.Client(socket, &tls.Config{
		MinVersion:       tls.VersionTLS13,
		CurvePreferences: []tls.CurveID{tls.X25519MLKEM768},
		NextProtos:       []string{protocol},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return &c.certificate, nil
		},
		// The pinned key takes the place of names and authorities. TLS still checks that the replica holds it.
		InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			if pinned != nil && !ed25519.PublicKey(pinned[:]).Equal(state.PeerCertificates[0].PublicKey) {
				return errors.New("it shows another key than the descriptor has")
			}
			return nil
		},
	})
	if err := connection.HandshakeContext(ctx); err != nil {
		socket.Close()
		return nil, err
	}
	return connection, nil
}

// maintain keeps a connection to the peer until its epoch ends.
func (c *Client) maintain(ctx context.Context, e *epoch, p *peer) {
	replica := e.Replicas[p.number]
	for delay := firstRedial; ; delay = min(2*delay, longestRedial) {
		connection, err := c.dial(ctx, replica.Address, "synod/1", &replica.TransportKey)
		if err == nil {
			began := time.Now()
			err = c.serve(ctx, e, p, connection)
			if time.Since(began) > longestRedial {
				delay = firstRedial
			}
		}
		c.mutex.Lock()
		p.outbox, p.trouble = nil, err
		p.saysSuspended = false
		c.mutex.Unlock()
		p.survey.raise()
		if !pause(ctx, delay) {
			return
		}
	}
}

// pause returns false if the context ends first.
func pause(ctx context.Context, duration time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(duration):
		return true
	}
}

// serve sends all that is unresolved on a new connection, and reads from it until it fails.
func (c *Client) serve(ctx context.Context, e *epoch, p *peer, connection *tls.Conn) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	// Closing TLS would wait for a replica that does not read, so the socket is closed instead.
	context.AfterFunc(ctx, func() { connection.NetConn().Close() })
	box := &outbox{messages: make(chan message, maxQueuedMessages)}
	c.spawn(func() {
		defer cancel()
		c.write(ctx, e, box, connection)
	})

	c.mutex.Lock()
	p.outbox, p.trouble = box, nil
	p.send(announcement(c.session.number))
	for _, pending := range c.calls {
		pending.repeatTo(p)
		pending.interval = firstRepeat
	}
	for _, pending := range c.reads {
		p.send(pending.query)
	}
	c.mutex.Unlock()

	reader := bufio.NewReader(connection)
	for {
		m, laterEpoch, err := e.readFrame(reader)
		switch {
		case err != nil:
			return err
		case laterEpoch:
			p.survey.raise()
		case m.kind == kindReply:
			err = c.receiveReply(e, p, m.body)
		case m.kind == kindQuery:
			err = c.receiveReading(e, p, m.body)
		case m.kind == kindSuspension:
			err = c.receiveSuspension(p, m.body)
		}
		if err != nil {
			return err
		}
	}
}

func (c *Client) write(ctx context.Context, e *epoch, box *outbox, connection *tls.Conn) {
	writer := bufio.NewWriter(connection)
	for {
		select {
		case <-ctx.Done():
			return
		case m := <-box.messages:
			connection.SetWriteDeadline(time.Now().Add(writeTimeout))
			writer.Write(e.header(m)) // The writer keeps an error for the next write.
			if _, err := writer.Write(m.body); err != nil || len(box.messages) == 0 && writer.Flush() != nil {
				return
			}
			c.mutex.Lock()
			box.bytes -= len(m.body)
			c.mutex.Unlock()
		}
	}
}
