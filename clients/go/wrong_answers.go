package client

import (
	"container/list"
	"log/slog"
	"slices"
)

const (
	maxQuestions        = 1024 // The limit applies to requests and to queries separately.
	maxClaimsPerReplica = 4
	maxUnreadLiars      = 128
)

// A Liar is a replica that has given this client a wrong answer. The client cannot prove that to others.
type Liar struct {
	Epoch   uint64
	Replica int // Its position in the descriptor of that epoch, counted from 0.
	// TooManyFaulty is true if more replicas were outvoted in that epoch than the cluster tolerates. Then answers may
	// be wrong, and this replica and those of earlier reports may be the correct ones.
	TooManyFaulty bool
}

// WrongAnswers returns, for each replica of the newest epoch, how many requests and queries it has answered wrongly.
// An answer is wrong if f+1 replicas have given another one from the same state. Late answers count too, so a count
// may rise after a call has returned. The counts begin at 0 in each epoch.
func (c *Client) WrongAnswers() (epoch uint64, counts []uint64) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, p := range c.epoch.peers {
		counts = append(counts, p.wrongAnswers)
	}
	return c.epoch.Epoch, counts
}

// Liars returns the channel that reports each replica at its first wrong answer in an epoch. All callers get the same
// channel, which keeps 128 unread reports and drops further ones. Close closes it.
func (c *Client) Liars() <-chan Liar { return c.liars }

// A claim is what one replica has answered to a question.
type claim struct {
	replica int
	state   uint64 // The sequence number that was read. It is 0 for replies, which are all from the committed state.
	content claimContent
}

type claimContent struct {
	sequence uint64
	result   digest
}

// A question has the answers to one request or query.
type question struct {
	claims  []claim // At most maxClaimsPerReplica of each replica, all different.
	counted []int   // The replicas whose wrong answer to this question was counted.
	place   *list.Element
}

// A comparison remembers the last maxQuestions questions that not all replicas have answered alike.
type comparison[Name comparable] struct {
	replicas, quorum int
	questions        map[Name]*question
	order            list.List // The names of the questions, the oldest first.
}

func newComparison[Name comparable](trusted *chain) *comparison[Name] {
	return &comparison[Name]{
		replicas: len(trusted.Replicas),
		// Under Paxos and with f = 0, one answer resolves a call. It must not make the other replicas look wrong.
		quorum:    max(int(trusted.Faults)+1, 2),
		questions: map[Name]*question{},
	}
}

// ask begins to remember a question. An answer never does that, or a liar could push out the questions that expose it.
func (c *comparison[Name]) ask(name Name) {
	if len(c.questions) == maxQuestions {
		c.forget(c.order.Front().Value.(Name))
	}
	c.questions[name] = &question{claims: make([]claim, 0, c.replicas), place: c.order.PushBack(name)}
}

func (c *comparison[Name]) forget(name Name) {
	c.order.Remove(c.questions[name].place)
	delete(c.questions, name)
}

// hear records an answer, and returns the replicas that are now first known to have answered the question wrongly.
func (c *comparison[Name]) hear(name Name, latest claim) (wrong []int) {
	q := c.questions[name]
	if q == nil || !q.admits(latest) {
		return nil
	}
	q.claims = append(q.claims, latest)
	if q.vouchers(latest) == len(q.claims) {
		if len(q.claims) == c.replicas {
			c.forget(name)
		}
		return nil
	}
	vouched := slices.IndexFunc(q.claims, func(other claim) bool {
		return other.state == latest.state && q.vouchers(other) >= c.quorum
	})
	if vouched < 0 {
		return nil
	}
	for _, other := range q.claims {
		if other.contradicts(q.claims[vouched]) && !slices.Contains(q.counted, other.replica) {
			q.counted = append(q.counted, other.replica)
			wrong = append(wrong, other.replica)
		}
	}
	return wrong
}

func (a claim) contradicts(b claim) bool { return a.state == b.state && a.content != b.content }

// admits tells whether a claim is new and within its replica's limit.
func (q *question) admits(latest claim) bool {
	earlier := 0
	for _, other := range q.claims {
		if other.replica == latest.replica {
			earlier++
		}
	}
	return earlier < maxClaimsPerReplica && !slices.Contains(q.claims, latest)
}

// vouchers returns how many replicas have given this answer from this state.
func (q *question) vouchers(given claim) (count int) {
	for _, other := range q.claims {
		if other.state == given.state && other.content == given.content {
			count++
		}
	}
	return count
}

// expectReplies has the replies to a request compared. A check of the session is left out, because it is always
// refused. The caller holds the mutex.
func (e *epoch) expectReplies(name requestName) {
	if name.id != 0 {
		e.requests.ask(name)
	}
}

// compareReply needs no signature, because the connection shows who has answered. That keeps late replies cheap. The
// caller holds the mutex.
func (c *Client) compareReply(e *epoch, p *peer, r *reply) {
	if r.client != c.identity || int(r.replica) != p.number {
		return
	}
	// Refusals and postponements depend on when a replica has seen the request. They never come as a digest.
	if r.resolution != nil && (r.resolution.refused || r.resolution.postponed) {
		return
	}
	wrong := e.requests.hear(r.name, claim{replica: p.number, content: claimContent{r.sequence, r.result}})
	c.countWrongAnswers(e, wrong)
}

// compareReading leaves out answers without a result. The caller holds the mutex.
func (c *Client) compareReading(e *epoch, p *peer, r *reading) {
	if !r.available || r.needsOrder {
		return
	}
	wrong := e.queries.hear(r.name, claim{p.number, r.sequence, claimContent{r.sequence, r.resultDigest}})
	c.countWrongAnswers(e, wrong)
}

func (c *Client) countWrongAnswers(e *epoch, replicas []int) {
	for _, replica := range replicas {
		e.peers[replica].wrongAnswers++
		if e.peers[replica].wrongAnswers == 1 {
			c.report(Liar{e.Epoch, replica, e.outvoted() > int(e.Faults)})
		}
	}
}

// outvoted returns how many replicas have given a wrong answer. The caller holds the mutex.
func (e *epoch) outvoted() (count int) {
	for _, p := range e.peers {
		if p.wrongAnswers > 0 {
			count++
		}
	}
	return count
}

// report waits neither for the program nor for its log, because the caller holds the mutex.
func (c *Client) report(liar Liar) {
	c.spawn(func() {
		if liar.TooManyFaulty {
			slog.Error("more of synod's replicas disagree than the cluster tolerates: answers may be wrong, and this "+
				"client cannot tell who lies, whomever it has named before", "epoch", liar.Epoch)
			return
		}
		slog.Warn("synod's client has received a wrong answer", "replica", liar.Replica, "epoch", liar.Epoch)
	})
	select {
	case c.liars <- liar:
	default:
	}
}
