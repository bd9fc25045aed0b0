package sharding

import "slices"

// advance moves each Virtual Node one step towards its target, by the exclusive handoff.
func (p *pass) advance() {
	incoming := make([]setBuilder, len(p.seats)) // what each seat should prefetch
	drain := make([]setBuilder, len(p.seats))    // what each seat should start to drain
	grants := newGrants(p)
	warm := make([]Set, len(p.seats))
	draining := make([]Set, len(p.seats))
	for i, s := range p.seats {
		if s.old != nil {
			draining[i] = orders(s.old.Draining)
			if !s.over {
				warm[i] = s.old.warm()
			}
		}
	}
	for i := range p.cells {
		c := &p.cells[i]
		h := c.holder
		t := c.target
		if t == nobody {
			// No target yet: drain now, so that the next owner gets the last versions.
			if h != nobody && !p.seats[h].over && p.seats[h].state.Phase == PhaseLeaving && c.free == nobody {
				drain[h].add(c.Range)
			}
			continue
		}
		switch {
		case h == nobody:
			// No member works on it: grant it to the target.
			if p.seats[t].takes() && !p.seats[t].over {
				grants.add(c)
			} else if c.promised == t {
				incoming[t].add(c.Range)
			}
		case p.seats[h].over:
			// The holder's session has ended. The target gets the cell in a later step, after vacate.
			if c.promised == t {
				incoming[t].add(c.Range)
			}
		case h == t:
			// The target already owns it. If it is draining, it is granted again after the release.
		default:
			if p.seats[t].takes() && !p.seats[t].over {
				incoming[t].add(c.Range)
			}
			// First remove an earlier release. Otherwise its versions could be used instead of those of h.
			if warm[t].Has(c.First) && !draining[h].Has(c.First) && c.free == nobody {
				drain[h].add(c.Range)
			}
		}
	}
	for i, s := range p.seats {
		switch {
		case s.old == nil:
		case !s.over:
			p.clean(i, grants.to(i))
			s.drain(drain[i].set.Union(p.surplus[i].Minus(draining[i])), p.epoch)
			s.prefetch(incoming[i].set, p.epoch)
			s.grant(grants.of[i])
		case slices.ContainsFunc(p.cells, func(c cell) bool { return c.holder == i && c.free != nobody }):
			// First remove earlier releases. Otherwise the next owner could get their versions, and would not list.
			p.clean(i, nil)
		default:
			p.vacate(i)
		}
	}
}

// vacate replaces the content of a slice whose session has ended. Virtual Nodes that the member should keep are
// granted to its next session in the same write. Those of a member that is away stay. All others are removed, and a
// later step grants them.
func (p *pass) vacate(i int) {
	s := p.seats[i]
	next := &Slice{
		Member: s.old.Member, Session: s.old.Session, Claim: p.c.Claim, Epoch: s.old.Epoch,
		Status: s.old.Status, Version: s.old.Version,
	}
	s.next = next
	if !s.state.running() && s.state.Phase != PhaseAway {
		return
	}
	var again setBuilder
	p.each(s.old.Held().Minus(p.contested), func(c *cell) {
		if c.target == i {
			again.add(c.Range)
		}
	})
	next.Owned = again.set
	if !s.state.running() {
		return
	}
	next.Session = s.state.Session
	if !next.Owned.Empty() {
		next.Grants = []Grant{{Epoch: p.epoch, VNs: next.Owned}}
	}
}

// clean removes Virtual Nodes that were released here and have a new owner, and grants that are served.
func (p *pass) clean(i int, granted Set) {
	s := p.seats[i]
	var done setBuilder
	p.each(s.old.released(), func(c *cell) {
		if c.holder != nobody || granted.Has(c.First) {
			done.add(c.Range)
		}
	})
	s.next.Draining = without(s.next.Draining, done.set)
	if s.old.Status.Session == s.old.Session {
		s.next.Grants = slices.DeleteFunc(s.next.Grants, func(g Grant) bool { return g.Epoch <= s.old.Status.Settled })
	}
}

// drain moves vns from Owned to Draining.
func (s *seat) drain(vns Set, epoch Epoch) {
	vns = vns.Intersect(s.next.Owned)
	if vns.Empty() {
		return
	}
	s.next.Owned = s.next.Owned.Minus(vns)
	s.next.Draining = append(s.next.Draining, Order{Epoch: epoch, VNs: vns})
	for i := range s.next.Grants {
		s.next.Grants[i].VNs = s.next.Grants[i].VNs.Minus(vns)
	}
	s.next.Grants = slices.DeleteFunc(s.next.Grants, func(g Grant) bool { return g.VNs.Empty() })
}

// prefetch makes vns the incoming Virtual Nodes. Those that are already incoming keep their epoch.
func (s *seat) prefetch(vns Set, epoch Epoch) {
	announced := orders(s.next.Incoming)
	s.next.Incoming = without(s.next.Incoming, announced.Minus(vns))
	if gained := vns.Minus(announced); !gained.Empty() {
		s.next.Incoming = append(s.next.Incoming, Order{Epoch: epoch, VNs: gained})
	}
}

func (s *seat) grant(list []Grant) {
	for _, g := range list {
		s.next.Owned = s.next.Owned.Union(g.VNs)
		s.next.Grants = append(s.next.Grants, g)
	}
}

// grants collects the grants of each seat. Cells with the same known versions are in one grant.
type grants struct {
	*pass
	of [][]Grant // by seat
	at map[grantKey]int
}

// A grantKey identifies the Release of a grant: its seat and its index in the status; -1 if there is none.
type grantKey struct {
	to, from, place int
}

func newGrants(p *pass) *grants {
	return &grants{pass: p, of: make([][]Grant, len(p.seats)), at: make(map[grantKey]int)}
}

// add gives a cell to its target. Cells are added in ascending order.
func (g *grants) add(c *cell) {
	key := grantKey{to: c.target, from: c.free, place: -1}
	var known *Versions
	if key.from != nobody {
		s := g.seats[key.from].old
		for i, r := range s.Status.Released {
			if r.VNs.Has(c.First) && slices.ContainsFunc(s.Draining, func(o Order) bool {
				return o.Epoch == r.Epoch && o.VNs.Has(c.First)
			}) {
				key.place = i
				known = r.Known
			}
		}
	}
	i, ok := g.at[key]
	if !ok {
		i = len(g.of[key.to])
		g.at[key] = i
		g.of[key.to] = append(g.of[key.to], Grant{Epoch: g.epoch, Known: known})
	}
	b := setBuilder{set: g.of[key.to][i].VNs}
	b.add(c.Range)
	g.of[key.to][i].VNs = b.set
}

// to returns all Virtual Nodes that are granted to seat i.
func (g *grants) to(i int) Set {
	var vns Set
	for _, grant := range g.of[i] {
		vns = vns.Union(grant.VNs)
	}
	return vns
}

// giveAtOnce writes the result of the Assignment to all slices in one epoch (section 5.4.1).
func (p *pass) giveAtOnce() {
	shares := make([]setBuilder, len(p.seats))
	for i := range p.cells {
		if c := &p.cells[i]; c.target != nobody {
			shares[c.target].add(c.Range)
		}
	}
	for i, s := range p.seats {
		if s.old == nil {
			continue
		}
		had := s.old.Owned
		if s.over {
			p.vacate(i)
			had = s.next.Owned
		}
		s.next.Incoming = nil
		s.next.Draining = nil
		if !s.state.running() {
			continue
		}
		p.clean(i, nil)
		share := shares[i].set
		s.next.Owned = share
		for k := range s.next.Grants {
			s.next.Grants[k].VNs = s.next.Grants[k].VNs.Intersect(share)
		}
		s.next.Grants = slices.DeleteFunc(s.next.Grants, func(g Grant) bool { return g.VNs.Empty() })
		if gained := share.Minus(had); !gained.Empty() {
			s.next.Grants = append(s.next.Grants, Grant{Epoch: p.epoch, VNs: gained})
		}
	}
}
