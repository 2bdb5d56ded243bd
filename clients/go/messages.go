package client

import (
	"crypto/ed25519"
	"encoding/binary"
	"io"
)

const (
	headerLength  = 43
	maxResult     = 4 << 20
	maxFrame      = maxResult + 4096
	maxOperations = 1024
	maxRequest    = 3 << 19
	maxAnswers    = 1024

	// everyReplica asks all replicas for the whole result. Replicas do not keep large results, so a single replier
	// could withhold one for good.
	everyReplica = 65535
)

// The kinds of frames.
const (
	kindRequest    = 2
	kindReply      = 3
	kindStatus     = 5
	kindSession    = 6
	kindQuery      = 12
	kindSuspension = 22
)

// A message is a frame without its header, which depends on the epoch.
type message struct {
	kind uint8
	body []byte
}

// header returns what stands in front of the message's body.
func (c *chain) header(m message) []byte {
	var e encoder
	e.u32(uint32(headerLength + len(m.body)))
	e.u8(1)
	e.fixed(c.cluster[:])
	e.u64(c.Epoch)
	e.u8(c.protocol())
	e.u8(m.kind)
	return e
}

// readSized reads a length and that many bytes.
func readSized(reader io.Reader, limit uint32) ([]byte, error) {
	var prefix [4]byte
	if _, err := io.ReadFull(reader, prefix[:]); err != nil {
		return nil, err
	}
	length := binary.LittleEndian.Uint32(prefix[:])
	if length > limit {
		return nil, errMalformed
	}
	content := make([]byte, length)
	_, err := io.ReadFull(reader, content)
	return content, err
}

// readFrame reads one frame. The message has the kind 0 if the frame is to be dropped.
func (c *chain) readFrame(reader io.Reader) (m message, laterEpoch bool, err error) {
	content, err := readSized(reader, maxFrame)
	if err != nil {
		return m, false, err
	}
	d := decoder{rest: content}
	version, cluster, epoch, protocol, kind := d.u8(), d.digest(), d.u64(), d.u8(), d.u8()
	if d.failed {
		return m, false, errMalformed
	}
	if version != 1 || cluster != c.cluster {
		return m, false, nil
	}
	if epoch == c.Epoch && protocol == c.protocol() {
		m = message{kind, d.rest}
	}
	return m, epoch > c.Epoch && kind == kindStatus, nil
}

func announcement(session uint64) message {
	return message{kindSession, binary.LittleEndian.AppendUint64(nil, session)}
}

type requestName struct{ session, id uint64 }

func signRequest(cluster digest, key ed25519.PrivateKey, name requestName, operations [][]byte) (message, digest) {
	var e encoder
	e.fixed(key.Public().(ed25519.PublicKey))
	e.u64(name.session)
	e.u64(name.id)
	e.u16(everyReplica)
	encodeList(&e, operations, e.bytes)
	request := statement(cluster, 0, statementRequest, e)
	e.fixed(ed25519.Sign(key, request[:]))
	return message{kindRequest, e}, request
}

// requestSize returns the number of bytes that signRequest encodes for these operations.
func requestSize(operations [][]byte) int {
	const session, id, replier, length = 8, 8, 2, 4
	size := ed25519.PublicKeySize + session + id + replier + length + ed25519.SignatureSize
	for _, operation := range operations {
		size += length + len(operation)
	}
	return size
}

// An answer is what a replica vouches for.
type answer struct {
	client   publicKey
	name     requestName
	sequence uint64
	result   digest
}

type reply struct {
	answer
	view       uint64
	resolution *resolution // It is nil if the reply has only the digest.
	replica    uint16
	tree       []byte // The count and the root, as they are signed.
	signature  signature
}

func decodeReply(body []byte) (*reply, error) {
	d := decoder{rest: body}
	r := &reply{view: d.u64()}
	r.answer = answer{client: d.key(), name: requestName{d.u64(), d.u64()}, sequence: d.u64()}
	if inFull := d.flag(); inFull {
		content := d.bytes(maxResult)
		resolution, err := decodeResolution(content)
		if err != nil {
			return nil, err
		}
		r.result, r.resolution = digestOf("synod result v1", content), resolution
	} else {
		r.result = d.digest()
	}
	r.replica = d.u16()
	index, count := d.u16(), d.u16()
	if index >= count || count > maxAnswers {
		return nil, errMalformed
	}
	node := r.leaf()
	for last := count - 1; last > 0; index, last = index/2, last/2 {
		if index%2 == 1 {
			node = digestOf("synod answers v1", d.fixed(32), node[:])
		} else if index < last {
			node = digestOf("synod answers v1", node[:], d.fixed(32))
		}
	}
	r.tree = append(binary.LittleEndian.AppendUint16(nil, count), node[:]...)
	r.signature = d.signature()
	return r, d.finish()
}

func (a answer) leaf() digest {
	var e encoder
	e.fixed(a.client[:])
	e.u64(a.name.session)
	e.u64(a.name.id)
	e.u64(a.sequence)
	e.fixed(a.result[:])
	return digestOf("synod answer v1", e)
}

// isFrom tells whether the reply names this replica and has its signature.
func (r *reply) isFrom(c *chain, replica int) bool {
	return int(r.replica) == replica &&
		c.Replicas[replica].VotingKey.hasSigned(statement(c.cluster, c.Epoch, statementAnswers, r.tree), r.signature)
}

// The reasons of a refusal.
const (
	sessionEvicted = iota
	sessionNeverOpened
	stale
	tooFarAhead
	differentBody
	resultForgotten
)

type resolution struct {
	request digest
	results [][]byte
	refused bool
	reason  uint8
	number  uint64 // The field of the refusal, if it has one.
	// The request was not executed, because of the client's other large results. That resolves nothing.
	postponed bool
}

// The tag of a resolution's body.
const (
	bodyExecuted = iota
	bodyRefused
	bodyPostponed
)

func decodeResolution(content []byte) (*resolution, error) {
	d := decoder{rest: content}
	r := &resolution{request: d.digest()}
	switch d.u8() {
	case bodyExecuted:
		r.results = decodeList(&d, maxOperations, func() []byte { return d.bytes(maxResult) })
		return r, d.finish()
	case bodyPostponed:
		r.postponed = true
		return r, d.finish()
	case bodyRefused:
		r.refused = true
	default:
		d.fail()
	}
	switch r.reason = d.u8(); r.reason {
	case sessionEvicted, sessionNeverOpened, stale, resultForgotten:
		r.number = d.u64()
	case tooFarAhead, differentBody:
	default:
		d.fail()
	}
	return r, d.finish()
}

// A queryName is what the answer to a query repeats.
type queryName struct {
	number uint64
	pinned bool // The query asks for the state at the sequence number that follows.
	at     uint64
}

func encodeQuery(name queryName, operation []byte) message {
	var e encoder
	e.u64(name.number)
	if e.flag(name.pinned) {
		e.u64(name.at)
	}
	e.u16(everyReplica)
	encodeList(&e, [][]byte{operation}, e.bytes)
	return message{kindQuery, e}
}

// A reading is the answer to a query with one operation.
type reading struct {
	name         queryName
	available    bool
	sequence     uint64
	needsOrder   bool
	resultDigest digest
	result       []byte // It is nil if the answer has only the digest.
}

func decodeReading(body []byte) (*reading, error) {
	d := decoder{rest: body}
	r := &reading{name: queryName{number: d.u64(), pinned: d.flag()}}
	if r.name.pinned {
		r.name.at = d.u64()
	}
	if r.available = d.flag(); !r.available {
		return r, d.finish()
	}
	r.sequence = d.u64()
	if d.u32() != 1 {
		d.fail()
	}
	switch d.u8() {
	case 0:
		r.needsOrder = true
	case 1:
		r.resultDigest = d.digest()
	case 2:
		r.result = d.bytes(maxResult)
		r.resultDigest = digestOf("synod read result v1", r.result)
	default:
		d.fail()
	}
	return r, d.finish()
}

func encodeSurvey(epoch uint64) []byte {
	var question, e encoder
	question.u8(0)
	question.u64(epoch)
	question.flag(false)
	e.bytes(question)
	return e
}

// decodeReport returns the link in the answer to a survey, or nil if it has none. What follows the link concerns only
// replicas.
func decodeReport(content []byte) (*link, error) {
	d := decoder{rest: content}
	if d.u8() != 0 {
		d.fail()
	}
	d.bytes(maxSuccessor)
	d.u64()
	var l *link
	if d.flag() {
		l = d.link()
	}
	if d.failed {
		return nil, errMalformed
	}
	return l, nil
}
