package client

import (
	"encoding/hex"
	"unicode/utf8"
)

// A table is a part of descriptor.toml. It has exactly the fields that synod writes, which include empty lists.
type table = map[string]any

func (d digest) digits() string    { return hex.EncodeToString(d[:]) }
func (k publicKey) digits() string { return hex.EncodeToString(k[:]) }
func (s signature) digits() string { return hex.EncodeToString(s[:]) }

// listOf never returns nil, which the encoder would leave out.
func listOf[T, U any](items []T, convert func(T) U) []U {
	list := make([]U, len(items))
	for position, item := range items {
		list[position] = convert(item)
	}
	return list
}

func (l *link) table() table {
	t := l.signedDescriptor.table()
	if len(l.Possessions) > 0 {
		t["possession"] = listOf(l.Possessions, func(p possession) table {
			return table{"key": p.Key.digits(), "signature": p.Signature.digits()}
		})
	}
	votes := listOf(l.Closing.Votes, func(v vote) table {
		return table{"replica": v.Position, "signature": v.Signature.digits()}
	})
	t["closing"] = table{"seq": l.Closing.Sequence, "state": l.Closing.State.digits(), "vote": votes}
	return t
}

// table needs a governance without an origin, which every successor has.
func (s *signedDescriptor) table() table {
	t := table{
		"format":     s.Governance.format(),
		"dev":        s.Dev,
		"epoch":      s.Epoch,
		"faults":     s.Faults,
		"parameters": s.Parameters,
		"governance": s.Governance.table(),
		"operator":   listOf(s.Operators, operator.table),
		"replica":    listOf(s.Replicas, member.table),
		"client":     listOf(s.Clients, party.table),
		"signature":  listOf(s.Approvals, endorsement.table),
	}
	if protocols[s.protocol()] != "pbft" {
		t["protocol"] = s.Protocol
	}
	if s.Service != "" {
		t["service"] = s.Service
	}
	return t
}

func (o operator) table() table { return table{"name": o.Name, "key": o.Key.digits()} }

func (m member) table() table {
	return table{
		"operator": m.Operator, "address": m.Address, "admin": m.Admin,
		"voting_key": m.VotingKey.digits(), "transport_key": m.TransportKey.digits(),
	}
}

func (p party) table() table {
	return table{"name": p.Name, "key": p.Key.digits(), "transport_key": p.TransportKey.digits()}
}

func (e endorsement) table() table {
	return table{"operator": e.Position, "signature": e.Signature.digits()}
}

func (g *governance) format() int {
	switch {
	case g.Rules == nil:
		return 2
	case g.Rules.Edition != nil:
		return 6
	case g.Rules.Retention != nil:
		return 5
	}
	return 4
}

func (g *governance) table() table {
	t := table{
		"faulty_operators": g.FaultyOperators,
		"threshold":        g.Threshold,
		"administrators":   listOf(g.Administrators, publicKey.digits),
	}
	if s := g.Succession; s != nil {
		t["succession"] = table{
			"cluster": s.Cluster.digits(), "predecessor": s.Predecessor.digits(),
			"proposed_ms": s.Proposed, "expires_ms": s.Expires, "last_seq": s.LastSequence,
		}
	}
	if g.Rules != nil {
		t["rules"] = g.Rules.table()
	}
	return t
}

func (r *rules) table() table {
	t := table{"joint": r.Joint}
	if r.Edition != nil {
		t["edition"] = *r.Edition
	}
	if r.Retention != nil {
		t["retention"] = table{"seconds": r.Retention.Seconds, "budget": r.Retention.Budget}
	}
	if r.Registry != nil {
		t["registry"] = listOf(*r.Registry, registration.table)
	}
	return t
}

func (r registration) table() table {
	t := r.party.table()
	t["rights"] = r.Rights.table()
	return t
}

func (r rights) table() table {
	t := table{
		"read": listOf(r.Read, prefix.value), "write": listOf(r.Write, prefix.value),
		"users": r.Users, "snapshots": r.Snapshots,
	}
	if r.Logins {
		t["logins"] = true
	}
	if r.Budget != nil {
		t["budget"] = *r.Budget
	}
	if r.Account != nil {
		t["account"] = *r.Account
	}
	return t
}

func (p prefix) value() any {
	if utf8.ValidString(string(p)) {
		return string(p)
	}
	return []byte(p)
}
