package client

import (
	"errors"
	"fmt"
	"slices"
)

const (
	maxReplicas  = 100
	maxEntries   = 10_000
	maxName      = 300
	maxSuccessor = 1 << 20
)

// protocols has the name of each protocol at the position of its number.
var protocols = []string{
	1: "pbft", 2: "paxos", 3: "byzantine-paxos", 4: "guarded-paxos", 5: "speculative-pbft", 6: "linear-pbft",
}

// A descriptor is the content that operators sign. The names of its fields are those of descriptor.toml.
type descriptor struct {
	Dev        bool
	Epoch      uint64
	Protocol   string
	Service    string
	Faults     uint16
	Parameters parameters
	Operators  []operator `toml:"operator"`
	Replicas   []member   `toml:"replica"`
	Clients    []party    `toml:"client"`
	Governance *governance
}

type parameters struct {
	CheckpointInterval uint64 `toml:"checkpoint_interval"`
	Window             uint64 `toml:"window"`
	Pipeline           uint64 `toml:"pipeline"`
	BatchBytes         uint32 `toml:"batch_bytes"`
	ViewTimeout        uint32 `toml:"view_timeout_ms"`
	StatusInterval     uint32 `toml:"status_interval_ms"`
}

type operator struct {
	Name string
	Key  publicKey
}

type member struct {
	Operator     uint16
	VotingKey    publicKey `toml:"voting_key"`
	TransportKey publicKey `toml:"transport_key"`
	Address      string
	Admin        string
}

type party struct {
	Name         string
	Key          publicKey
	TransportKey publicKey `toml:"transport_key"`
}

type governance struct {
	FaultyOperators uint16 `toml:"faulty_operators"`
	Threshold       uint16
	Administrators  []publicKey
	Rules           *rules
	Succession      *succession
	Origin          *origin
}

type succession struct {
	Cluster      digest
	Predecessor  digest
	Proposed     uint64 `toml:"proposed_ms"`
	Expires      uint64 `toml:"expires_ms"`
	LastSequence uint64 `toml:"last_seq"`
}

type origin struct {
	Sequence uint64 `toml:"seq"`
	State    digest
}

type rules struct {
	Edition   *uint16
	Joint     bool
	Retention *retention
	Registry  *[]registration
}

type retention struct {
	Seconds uint64
	Budget  budget
}

type budget struct {
	LiveBytes    uint64 `toml:"live_bytes"`
	HistoryBytes uint64 `toml:"history_bytes"`
}

type registration struct {
	party
	Rights rights
}

type rights struct {
	Read, Write              []prefix
	Users, Snapshots, Logins bool
	Budget                   *budget
	Account                  *string
}

// A prefix stands in the file as a string, or as a list of numbers if it is no UTF-8.
type prefix string

func (p *prefix) UnmarshalTOML(value any) error {
	if text, isText := value.(string); isText {
		*p = prefix(text)
		return nil
	}
	numbers, valid := value.([]any)
	var content []byte
	for _, item := range numbers {
		number, isNumber := item.(int64)
		valid = valid && isNumber && number >= 0 && number <= 255
		content = append(content, byte(number))
	}
	if !valid {
		return errors.New("a prefix is a string or a list of numbers from 0 to 255")
	}
	*p = prefix(content)
	return nil
}

// protocol returns the number of the protocol, or 0 if it is unknown.
func (c *descriptor) protocol() uint8 {
	if c.Protocol == "" {
		return 1
	}
	return uint8(max(0, slices.Index(protocols, c.Protocol)))
}

// liars returns how many replicas may lie. Under Paxos, faulty replicas only stop.
func (c *descriptor) liars() int {
	if c.Protocol == "paxos" || c.Protocol == "guarded-paxos" {
		return 0
	}
	return int(c.Faults)
}

func (c *descriptor) weakQuorum() int   { return c.liars() + 1 }
func (c *descriptor) strongQuorum() int { return (len(c.Replicas)+c.liars())/2 + 1 }

func (c *descriptor) digest() digest {
	if c.Governance == nil {
		return digestOf("synod descriptor v1", c.encode())
	}
	return digestOf("synod descriptor v2", c.encode())
}

func (c *descriptor) validate() error {
	replicas, operators := len(c.Replicas), len(c.Operators)
	switch g := c.Governance; {
	case c.protocol() == 0:
		return fmt.Errorf("the protocol %q is unknown", c.Protocol)
	case replicas > maxReplicas || replicas <= 2*int(c.Faults)+c.liars():
		return fmt.Errorf("%d replicas do not fit %d faults", replicas, c.Faults)
	case operators == 0 || operators > maxEntries || len(c.Clients) > maxEntries:
		return errors.New("there is no operator, or a list is too long")
	case g != nil && (g.Threshold <= g.FaultyOperators || int(g.Threshold)+int(g.FaultyOperators) > operators):
		return errors.New("the threshold does not fit the operators")
	case g != nil && g.Succession != nil && g.Origin != nil:
		return errors.New("it has both a succession and an origin")
	case g != nil && g.Rules != nil && g.Rules.Retention != nil && !g.Rules.Joint:
		return errors.New("it has a retention without joint governance")
	case g != nil && g.Rules != nil && g.Rules.Edition != nil && !isKnownEdition(*g.Rules.Edition):
		return fmt.Errorf("it has the edition %d, and this client knows only the editions %d and %d",
			*g.Rules.Edition, firstEdition, newestEdition)
	}
	for _, entry := range c.Replicas {
		if int(entry.Operator) >= operators {
			return errors.New("a replica has no operator")
		}
	}
	seen := map[publicKey]bool{}
	for _, key := range c.keys() {
		if seen[key] || key.point() == nil {
			return fmt.Errorf("the key %x occurs twice or is not valid", key)
		}
		seen[key] = true
	}
	return nil
}

func (c *descriptor) keys() []publicKey {
	var keys []publicKey
	for _, entry := range c.Operators {
		keys = append(keys, entry.Key)
	}
	for _, entry := range c.Replicas {
		keys = append(keys, entry.VotingKey, entry.TransportKey)
	}
	for _, entry := range c.Clients {
		keys = append(keys, entry.Key, entry.TransportKey)
	}
	return keys
}
