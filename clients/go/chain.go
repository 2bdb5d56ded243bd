package client

import (
	"errors"
	"fmt"
	"slices"

	"github.com/BurntSushi/toml"
)

// A chain is a descriptor that has been traced back to the first descriptor of its cluster. It never changes.
type chain struct {
	descriptor
	cluster digest
	links   []*link // Each link stands at the number of the epoch that it ends.
}

type endorsement struct {
	Position  uint16 `toml:"operator"`
	Signature signature
}

type vote struct {
	Position  uint16 `toml:"replica"`
	Signature signature
}

type possession struct {
	Key       publicKey
	Signature signature
}

func (p possession) isValid() bool {
	return p.Key.hasSigned(digestOf("synod possession v1", p.Key[:]), p.Signature)
}

type signedDescriptor struct {
	descriptor
	Format    *int
	Approvals []endorsement `toml:"signature"`
}

// A link proves that an epoch has ended, and which descriptor follows.
type link struct {
	signedDescriptor
	Possessions []possession `toml:"possession"`
	Closing     struct {
		Sequence uint64 `toml:"seq"`
		State    digest
		Votes    []vote `toml:"vote"`
	}
}

func (d *decoder) link() *link {
	l := new(link)
	l.descriptor = d.draft()
	l.Possessions = decodeList(d, maxSuccessor, func() possession { return possession{d.key(), d.signature()} })
	l.Approvals = decodeList(d, maxEntries, func() endorsement { return endorsement{d.u16(), d.signature()} })
	l.Closing.Sequence, l.Closing.State = d.u64(), d.digest()
	l.Closing.Votes = decodeList(d, maxReplicas, func() vote { return vote{d.u16(), d.signature()} })
	return l
}

// parseChain verifies the content of a descriptor.toml, and returns its newest descriptor.
func parseChain(text string) (*chain, error) {
	var file struct {
		signedDescriptor
		Successors []link `toml:"successor"`
	}
	metadata, err := toml.Decode(text, &file)
	if err != nil {
		return nil, err
	}
	if err := file.checkFormat(); err != nil {
		return nil, err
	}
	if unknown := metadata.Undecoded(); len(unknown) > 0 {
		return nil, fmt.Errorf("the field %q is unknown", unknown[0].String())
	}
	if err := file.validate(); err != nil {
		return nil, err
	}
	if file.Epoch != 0 || file.Governance != nil && file.Governance.Succession != nil {
		return nil, errors.New("the file does not begin with the first descriptor of a cluster")
	}
	current := &chain{file.descriptor, file.digest(), nil}
	if !current.hasApproved(current.cluster, file.Approvals, len(file.Operators)) {
		return nil, errors.New("not every operator has signed this content")
	}
	for _, successor := range file.Successors {
		if err = successor.checkFormat(); err == nil {
			current, err = current.follow(&successor)
		}
		if err != nil {
			return nil, fmt.Errorf("the successor for epoch %d: %w", successor.Epoch, err)
		}
	}
	return current, nil
}

func (s *signedDescriptor) checkFormat() error {
	format := 1
	if s.Format != nil {
		format = *s.Format
	}
	if format < 1 || format > 6 {
		return fmt.Errorf("the format is %d, and this client knows the formats 1 to 6", format)
	}
	if (format == 1) != (s.Governance == nil) {
		return fmt.Errorf("the content does not have format %d", format)
	}
	return nil
}

// hasApproved tells whether all approvals are valid, and come from enough different operators.
func (c *chain) hasApproved(draft digest, approvals []endorsement, needed int) bool {
	signers := map[uint16]bool{}
	for _, approval := range approvals {
		if signers[approval.Position] || int(approval.Position) >= len(c.Operators) ||
			!c.Operators[approval.Position].Key.hasSigned(draft, approval.Signature) {
			return false
		}
		signers[approval.Position] = true
	}
	return len(signers) >= needed
}

// follow verifies the link that ends this epoch. It leaves out the rules that only restrict what a change may do,
// because the quorum that has signed the link includes a correct replica that has applied them.
func (c *chain) follow(l *link) (*chain, error) {
	if l.Governance == nil || l.Governance.Succession == nil || l.Epoch != c.Epoch+1 ||
		l.Governance.Succession.Cluster != c.cluster || l.Governance.Succession.Predecessor != c.digest() {
		return nil, errors.New("it does not follow the descriptor before it")
	}
	if c.Protocol == "guarded-paxos" {
		return nil, errors.New("a cluster that runs guarded Paxos cannot change")
	}
	draft, threshold := l.digest(), len(c.Operators)
	if c.Governance != nil {
		threshold = int(c.Governance.Threshold)
	}
	if !c.hasApproved(draft, l.Approvals, threshold) {
		return nil, errors.New("its approvals are too few or not valid")
	}
	var e encoder
	e.fixed(draft[:])
	e.u64(l.Closing.Sequence)
	e.fixed(l.Closing.State[:])
	closing, votes := statement(c.cluster, c.Epoch, statementClosing, e), l.Closing.Votes
	for i, vote := range votes {
		if i > 0 && vote.Position <= votes[i-1].Position || int(vote.Position) >= len(c.Replicas) ||
			!c.Replicas[vote.Position].VotingKey.hasSigned(closing, vote.Signature) {
			return nil, errors.New("a vote is not valid")
		}
	}
	if len(votes) < c.strongQuorum() {
		return nil, errors.New("it has too few votes")
	}
	if err := c.checkPossessions(l); err != nil {
		return nil, err
	}
	if err := l.validate(); err != nil {
		return nil, err
	}
	// A link may have bad possessions that it does not need, but a proof that is made from the stored link may not.
	kept := *l
	kept.Possessions = slices.DeleteFunc(slices.Clone(l.Possessions), func(p possession) bool { return !p.isValid() })
	return &chain{l.descriptor, c.cluster, append(slices.Clip(c.links), &kept)}, nil
}

// checkPossessions applies exactly the rules of synod. No signature covers this list, so a single replica could
// otherwise have a link stored that other programs in the same folder refuse.
func (c *chain) checkPossessions(l *link) error {
	keys := l.keys()
	size := len(l.encode()) + 4 + len(l.Possessions)*(32+64) + 4 + len(l.Approvals)*(2+64)
	if len(l.Possessions) > 2*len(keys) || size > maxSuccessor {
		return errors.New("it has too many possessions or is too large")
	}
	isOld, held := map[publicKey]bool{}, map[publicKey]signature{}
	for _, key := range c.keys() {
		isOld[key] = true
	}
	for _, entry := range l.Possessions {
		held[entry.Key] = entry.Signature
	}
	for _, key := range keys {
		proof, isHeld := held[key]
		if !isOld[key] && !(isHeld && possession{key, proof}.isValid()) {
			return fmt.Errorf("the new key %x has no valid possession", key)
		}
	}
	return nil
}
