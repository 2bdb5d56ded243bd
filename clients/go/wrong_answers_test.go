package client

import (
	"fmt"
	"testing"
)

func expectWrongAnswers(t *testing.T, c *Client, want ...uint64) {
	t.Helper()
	_, counts := c.WrongAnswers()
	expect(t, "wrong answers", counts, want)
}

func sending(m message) behaviour { return func(f fake, _ message) { f.send(m) } }

// replyingByDigest leaves the signature empty, which the comparison does not look at.
func replyingByDigest(sequence uint64, result string) behaviour {
	return func(f fake, request message) {
		requestDigest := statement(f.cluster, 0, statementRequest, request.body[:len(request.body)-64])
		resultDigest := digestOf("synod result v1", requestDigest[:], executed(result))
		var e encoder
		e.u64(0)
		e.fixed(request.body[:48])
		e.u64(sequence)
		e.u8(0)
		e.fixed(resultDigest[:])
		e.u16(uint16(f.number))
		e.u16(0)
		e.u16(1)
		e.fixed(make([]byte, 64))
		f.send(message{kindReply, e})
	}
}

// readingAs answers a first query with these bytes behind its name.
func readingAs(rest string) behaviour {
	return func(f fake, query message) { f.send(message{kindQuery, append(query.body[:9:9], rest...)}) }
}

func TestWrongAnswersCountOnceAndHonestDifferencesNever(t *testing.T) {
	const oneResultAt9 = "\x01\x09\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00"
	rightDigest := digestOf("synod read result v1", []byte("right"))
	for _, test := range []struct {
		name   string
		kind   uint8
		behave behaviour
		want   uint64
	}{
		{"a wrong result", kindRequest, answering(9, "wrong"), 1},
		{"a wrong digest", kindRequest, replyingByDigest(9, "wrong"), 1},
		{"a wrong sequence number", kindRequest, replyingByDigest(10, "right"), 1},
		{"answers in others' names", kindRequest, inEveryName, 1},
		{"the right digest", kindRequest, replyingByDigest(9, "right"), 0},
		{"a postponement", kindRequest, resolving([]byte{bodyPostponed}), 0},
		{"a forgotten result", kindRequest, resolving(refused(resultForgotten, 9)), 0},
		{"an evicted session", kindRequest, resolving(refused(sessionEvicted, 5)), 0},
		{"a wrong read", kindQuery, answering(9, "wrong"), 1},
		{"a read by digest", kindQuery, readingAs(oneResultAt9 + "\x01" + string(rightDigest[:])), 0},
		{"an older state", kindQuery, answering(8, "old"), 0},
		{"a newer state", kindQuery, answering(10, "new"), 0},
		{"no state", kindQuery, readingAs("\x00"), 0},
		{"a read that needs ordering", kindQuery, readingAs(oneResultAt9 + "\x00"), 0},
	} {
		for _, when := range []string{"early", "late"} {
			t.Run(test.name+", "+when, func(t *testing.T) {
				s := newStage(t)
				carry := map[uint8]carrier{kindRequest: s.Call, kindQuery: s.readUnordered}[test.kind]
				m, ended := s.begin(carry, nil)
				if when == "early" {
					s.play(test.behave, m, 3, 3)
				}
				s.play(answering(9, "right"), m, 0, 1, 2)
				check(t, receive(t, ended))
				if when == "late" {
					s.play(test.behave, m, 3, 3)
				}
				expectWrongAnswers(t, s.Client, 0, 0, 0, test.want)
			})
		}
	}
}

func TestAWrongAnswerAboutOneStateCounts(t *testing.T) {
	s := newStage(t)
	first, _ := s.begin(s.readUnordered, nil)
	for replica := range 3 {
		s.play(answering(uint64(7+replica), fmt.Sprint(replica)), first, replica)
	}
	second := receive(t, s.asked)
	s.play(answering(9, "2"), second, 0, 1)
	s.play(answering(9, "wrong"), second, 3)
	expectWrongAnswers(t, s.Client, 0, 0, 0, 1)
}

func TestALiarIsReportedOnce(t *testing.T) {
	s := newStage(t)
	for range 3 {
		query, _ := s.begin(s.readUnordered, nil)
		s.play(answering(9, "right"), query, 0, 1, 3)
		s.play(answering(9, "wrong"), query, 2)
	}
	expectWrongAnswers(t, s.Client, 0, 0, 3, 0)
	s.Close()
	var liars []Liar
	for liar := range s.Liars() {
		liars = append(liars, liar)
	}
	expect(t, "liars", liars, []Liar{{Epoch: 0, Replica: 2}})
}

func TestMoreLiarsThanToleratedAreReportedAsTooMany(t *testing.T) {
	s := newStage(t)
	for _, outvoted := range []int{2, 3} {
		query, _ := s.begin(s.readUnordered, nil)
		s.play(answering(9, "right"), query, 0, 1, 5-outvoted)
		s.play(answering(9, "wrong"), query, outvoted)
	}
	expect(t, "the first report", receive(t, s.Liars()), Liar{Replica: 2})
	expect(t, "the second report", receive(t, s.Liars()), Liar{Replica: 3, TooManyFaulty: true})
}

func TestANewEpochCountsAnewAndComparesWhatIsUnresolved(t *testing.T) {
	s := newStage(t)
	request, _ := s.begin(s.Call, nil)
	s.play(replyingByDigest(9, "right"), request, 0, 1)
	s.play(replyingByDigest(9, "wrong"), request, 3)
	expectWrongAnswers(t, s.Client, 0, 0, 0, 1)
	s.mutex.Lock()
	s.enter(s.epoch.chain)
	unresolved := s.epoch.requests.questions[nameOf(request)]
	s.mutex.Unlock()
	expectWrongAnswers(t, s.Client, 0, 0, 0, 0)
	expect(t, "the request awaits new answers", unresolved != nil && len(unresolved.claims) == 0, true)
}

func claimOf(replica int, result byte) claim {
	return claim{replica: replica, content: claimContent{result: digest{result}}}
}

func TestOneAnswerAccusesNobodyUnderPaxos(t *testing.T) {
	text, _ := pageVectors()
	trusted := must(parseChain(text))
	trusted.Protocol = "paxos"
	c := newComparison[int](trusted)
	c.ask(0)
	c.hear(0, claimOf(3, 'x'))
	expect(t, "one against one", c.hear(0, claimOf(0, 'a')), []int{})
	expect(t, "two against one", c.hear(0, claimOf(1, 'a')), []int{3})
}

func TestTheComparisonIsBounded(t *testing.T) {
	text, _ := pageVectors()
	c := newComparison[int](must(parseChain(text)))
	c.ask(0)
	for name := 1; name <= 2*maxQuestions; name++ {
		c.hear(0, claimOf(3, byte(name)))
		c.hear(-name, claimOf(3, 'x'))
		c.ask(name)
		for replica := range 4 {
			c.hear(name, claimOf(replica, 'a'))
		}
	}
	expect(t, "questions beside settled and invented ones", len(c.questions), 1)
	expect(t, "answers of one replica", len(c.questions[0].claims), maxClaimsPerReplica)
	for name := 1; name <= maxQuestions; name++ {
		c.ask(name)
	}
	expect(t, "questions", []int{len(c.questions), c.order.Len()}, []int{maxQuestions, maxQuestions})
	expect(t, "the oldest is forgotten", c.questions[0] == nil, true)
}
