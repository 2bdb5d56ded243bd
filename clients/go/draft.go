package client

// The tags that follow the administrators in a draft.
const (
	placeFirst = iota
	placeSuccession
	placeOrigin
	placeRules
)

// The tags that may stand in the place of the flag for joint governance. An edition is followed by that flag or by a
// retention.
const (
	decidersRetention = 2
	decidersEdition   = 3
)

// The editions that this client knows.
const (
	firstEdition  = 2027
	newestEdition = 2028
)

func isKnownEdition(year uint16) bool { return year == firstEdition || year == newestEdition }

// The bits of a client's rights.
const (
	rightUsers = 2 << iota
	rightSnapshots
	rightLogins
	rightBudget
	rightAccount
)

// encode returns what the descriptor's digest covers: the record of format 1, or else the draft.
func (c *descriptor) encode() []byte {
	e := new(encoder)
	e.flag(c.Dev)
	e.u64(c.Epoch)
	e.u16(c.Faults)
	e.u64(c.Parameters.CheckpointInterval)
	e.u64(c.Parameters.Window)
	e.u64(c.Parameters.Pipeline)
	e.u32(c.Parameters.BatchBytes)
	e.u32(c.Parameters.ViewTimeout)
	e.u32(c.Parameters.StatusInterval)
	encodeList(e, c.Operators, func(entry operator) {
		e.text(entry.Name)
		e.fixed(entry.Key[:])
	})
	encodeList(e, c.Replicas, func(entry member) {
		e.u16(entry.Operator)
		e.fixed(entry.VotingKey[:])
		e.fixed(entry.TransportKey[:])
		e.text(entry.Address)
		e.text(entry.Admin)
	})
	encodeList(e, c.Clients, e.party)
	hasService := c.Governance != nil || c.Service != ""
	if hasService || c.protocol() != 1 {
		e.u8(c.protocol())
	}
	if hasService {
		e.text(c.Service)
	}
	if c.Governance != nil {
		e.flag(true)
		e.governance(c.Governance)
	}
	return *e
}

func (e *encoder) party(entry party) {
	e.text(entry.Name)
	e.fixed(entry.Key[:])
	e.fixed(entry.TransportKey[:])
}

func (e *encoder) budget(value budget) {
	e.u64(value.LiveBytes)
	e.u64(value.HistoryBytes)
}

func (e *encoder) governance(g *governance) {
	e.u16(g.FaultyOperators)
	e.u16(g.Threshold)
	encodeList(e, g.Administrators, func(key publicKey) { e.fixed(key[:]) })
	if g.Rules != nil {
		e.u8(placeRules)
		if g.Rules.Edition != nil {
			e.u8(decidersEdition)
			e.u16(*g.Rules.Edition)
		}
		if retention := g.Rules.Retention; retention != nil {
			e.u8(decidersRetention)
			e.u64(retention.Seconds)
			e.budget(retention.Budget)
		} else {
			e.flag(g.Rules.Joint)
		}
		if e.flag(g.Rules.Registry != nil) {
			encodeList(e, *g.Rules.Registry, e.registration)
		}
	}
	switch {
	case g.Succession != nil:
		e.u8(placeSuccession)
		e.fixed(g.Succession.Cluster[:])
		e.fixed(g.Succession.Predecessor[:])
		e.u64(g.Succession.Proposed)
		e.u64(g.Succession.Expires)
		e.u64(g.Succession.LastSequence)
	case g.Origin != nil:
		e.u8(placeOrigin)
		e.u64(g.Origin.Sequence)
		e.fixed(g.Origin.State[:])
	default:
		e.u8(placeFirst)
	}
}

func (e *encoder) registration(entry registration) {
	e.party(entry.party)
	r := entry.Rights
	encodeList(e, r.Read, func(value prefix) { e.text(string(value)) })
	encodeList(e, r.Write, func(value prefix) { e.text(string(value)) })
	var bits uint8
	for position, granted := range []bool{r.Users, r.Snapshots, r.Logins, r.Budget != nil, r.Account != nil} {
		if granted {
			bits |= rightUsers << position
		}
	}
	e.u8(bits)
	if r.Budget != nil {
		e.budget(*r.Budget)
	}
	if r.Account != nil {
		e.text(*r.Account)
	}
}

// draft reads the draft of a successor, which always has a governance with a succession.
func (d *decoder) draft() descriptor {
	c := descriptor{Dev: d.flag(), Epoch: d.u64(), Faults: d.u16()}
	c.Parameters = parameters{d.u64(), d.u64(), d.u64(), d.u32(), d.u32(), d.u32()}
	c.Operators = decodeList(d, maxEntries, func() operator { return operator{d.text(maxName), d.key()} })
	c.Replicas = decodeList(d, maxReplicas, func() member {
		return member{d.u16(), d.key(), d.key(), d.text(maxName), d.text(maxName)}
	})
	c.Clients = decodeList(d, maxEntries, d.party)
	if number := int(d.u8()); number >= 1 && number < len(protocols) {
		c.Protocol = protocols[number]
	} else {
		d.fail()
	}
	c.Service = d.text(maxName)
	if !d.flag() {
		d.fail()
	}
	g := &governance{FaultyOperators: d.u16(), Threshold: d.u16(), Administrators: decodeList(d, maxEntries, d.key)}
	place := d.u8()
	if place == placeRules {
		g.Rules = d.rules()
		place = d.u8()
	}
	if place != placeSuccession {
		d.fail()
	}
	g.Succession = &succession{d.digest(), d.digest(), d.u64(), d.u64(), d.u64()}
	c.Governance = g
	return c
}

func (d *decoder) party() party   { return party{d.text(maxName), d.key(), d.key()} }
func (d *decoder) budget() budget { return budget{d.u64(), d.u64()} }

func (d *decoder) rules() *rules {
	r, deciders := new(rules), d.u8()
	if deciders == decidersEdition {
		year := d.u16()
		r.Edition, deciders = &year, d.u8()
	}
	r.Joint = deciders != 0
	if deciders == decidersRetention {
		r.Retention = &retention{d.u64(), d.budget()}
	} else if deciders > decidersRetention {
		d.fail()
	}
	if d.flag() {
		registry := decodeList(d, maxSuccessor, func() registration { return registration{d.party(), d.rights()} })
		r.Registry = &registry
	}
	return r
}

func (d *decoder) rights() rights {
	item := func() prefix { return prefix(d.text(maxSuccessor)) }
	r := rights{Read: decodeList(d, maxEntries, item), Write: decodeList(d, maxEntries, item)}
	bits := d.u8()
	if bits&^(rightUsers|rightSnapshots|rightLogins|rightBudget|rightAccount) != 0 {
		d.fail()
	}
	r.Users, r.Snapshots, r.Logins = bits&rightUsers != 0, bits&rightSnapshots != 0, bits&rightLogins != 0
	if bits&rightBudget != 0 {
		budget := d.budget()
		r.Budget = &budget
	}
	if bits&rightAccount != 0 {
		account := d.text(maxName)
		r.Account = &account
	}
	return r
}
