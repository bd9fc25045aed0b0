package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/drover-sh/drover/capacity"
)

// placeTogether places a unit whose members have to share the value of one or more topology keys. The unit stays where
// members have places. A gang moves as a whole if it can be completed only elsewhere and no member runs.
func (p *planner) placeTogether(u *unit) {
	domains := p.sharedDomains(u)
	keys := join(u.same, " and ", func(r capacity.Requirement) string { return r.Key })
	if at, members := p.mainDomain(u); members > 0 {
		w, known := domains[at]
		placed, enough := p.placed(u), p.placed(u) >= u.required()
		if known {
			placed, enough = p.placeAtLeast(u, u.required(), w, nil)
		}
		if enough {
			if placed < u.total && !p.moveOpenSet(u, domains) {
				p.explain(u, fmt.Sprintf("%s has no more room and the members have to share one %s", nameOf(w), keys))
			}
			return
		}
		if !p.giveUp(u) {
			if p.moveBooked(u, domains) {
				return
			}
			p.explain(u, fmt.Sprintf("needs %d members in one %s; some run in %s, which has room for %d", u.required(), keys, nameOf(w), p.in.round(placed)))
			return
		}
	}
	best := p.bestDomain(u, domains)
	if best.placed > 0 && best.placed >= u.required() {
		p.placeAll(u, best.where)
	}
	if best.placed > 0 && best.placed < u.total {
		format := "needs room for %d pods in one %s; the largest has room for %d (offering %s, %s)"
		if best.perNode == 1 {
			format = "needs %d nodes in one %s; the largest has %d (offering %s, %s)"
		}
		p.explain(u, fmt.Sprintf(format, u.total, keys, p.in.round(best.placed), best.offering, nameOf(best.where)))
	}
	for _, d := range u.demands {
		p.reasons[d.index].nearest = best.offering
	}
}

// moveOpenSet moves a group without a minimum, of which no member runs, to a domain with room for more of it. The first
// roll-up may have had only a part of the group, and there may be new offerings.
func (p *planner) moveOpenSet(u *unit, domains map[string]where) bool {
	return u.minCount == 0 && !p.runs(u) && p.moveUnit(u, domains, p.placed(u)+1)
}

// moveUnit moves a unit to its best domain, if that has room for at least least members and the guards accept it.
func (p *planner) moveUnit(u *unit, domains map[string]where, least int32, guards ...guard) bool {
	pass := func() bool {
		p.withdraw(u, everyHost)
		best := p.bestDomain(u, domains)
		return best.placed >= least && p.placeAll(u, best.where) >= least
	}
	return p.improve(revision{pack: pass, guards: guards})
}

// moveBooked moves a gang that only seems to run to a domain with room for all of it. Requests without pods are not pending either, so only a
// survey shows that no member runs.
func (p *planner) moveBooked(u *unit, domains map[string]where) bool {
	surveyed := true
	for _, h := range p.hosts[:len(p.machines)] {
		pods, known := h.machine.running, h.machine.surveyed
		if slices.ContainsFunc(u.demands, func(d *demand) bool { return d.Pending > 0 || pods[d.ID] > 0 }) {
			return false
		}
		surveyed = surveyed && (known || !h.active() || h.membersOf(u) == 0)
	}
	noneRuns := func(outcome) bool {
		p.plan.NeedsStanding = p.plan.NeedsStanding || !surveyed
		return surveyed
	}
	return p.moveUnit(u, domains, u.total, noneRuns)
}

// sharedDomains returns the domains that the unit could share, by the values of its topology keys.
func (p *planner) sharedDomains(u *unit) map[string]where {
	domains := map[string]where{}
	add := func(sh *shape) {
		value := sh.together(u)
		if _, known := domains[value]; known || value == "" ||
			!slices.ContainsFunc(u.demands, func(d *demand) bool { return d.Count > 0 && sh.acceptsPods(d) }) {
			return
		}
		for _, r := range u.same {
			domains[value] = domains[value].with(r.Key, sh.labels[r.Key])
		}
	}
	for _, h := range p.hosts {
		add(h.shape)
	}
	for _, pl := range p.pools {
		add(pl.shape)
	}
	return domains
}

// domainChoice is what placing a unit in a domain would bring.
type domainChoice struct {
	where
	estimate
	// left is how many nodes could still be launched there.
	left int64
}

// bestDomain tries every domain, and returns the one with room for most of the unit, in the highest tier, at the lowest cost.
// A unit without a minimum may still grow and cannot move once it runs: if costs are equal, it gets the domain with most remaining stock.
func (p *planner) bestDomain(u *unit, domains map[string]where) (best domainChoice) {
	for i, value := range sorted(domains) {
		t := p.measure(u, domains[value])
		if i == 0 || cmp.Or(cmp.Compare(best.placed, t.placed), cmp.Compare(best.lowest, t.lowest), compareCosts(t.cost, best.cost), cmp.Compare(best.left, t.left)) < 0 {
			best = t
		}
		if t.placed >= u.total && t.cost == 0 {
			break
		}
	}
	for _, d := range u.demands {
		p.reasons[d.index].why = ""
	}
	return best
}

// measure returns what placing the unit in a domain would bring.
func (p *planner) measure(u *unit, w where) domainChoice {
	t := domainChoice{where: w}
	t.estimate = p.estimate(func() int32 {
		placed := p.placeAll(u, w)
		for _, pl := range p.pools {
			if u.minCount == 0 && pl.occupied == nil && w.allows(pl.shape) && slices.ContainsFunc(u.demands, pl.shape.acceptsPods) {
				t.left += int64(p.launchable(pl))
			}
		}
		return placed
	})
	return t
}

// placeOnOneHost places a unit whose members have to share a node.
func (p *planner) placeOnOneHost(u *unit) {
	if h := p.mainHost(u); h != nil {
		least := u.total
		if u.minCount == 0 || p.runs(u) {
			least = u.required()
		}
		_, stays := p.placeAtLeast(u, least, where{host: h}, nil)
		if stays || !p.giveUp(u) {
			p.explain(u, "the members have to share one node and it is full")
			return
		}
	}
	if !p.tryHosts(u, u.total) {
		p.tryHosts(u, max(1, u.required()))
		p.explain(u, fmt.Sprintf("needs room for %d pods on one node; no node is large enough", u.total))
	}
}

// tryHosts places the unit on one existing or new host that has room for at least enough members.
func (p *planner) tryHosts(u *unit, enough int32) bool {
	for _, h := range p.hosts {
		if _, ok := p.placeAtLeast(u, enough, where{host: h}, nil); ok {
			return true
		}
	}
	var best *pool
	var most estimate
	loads := make([]load, len(u.demands))
	for i, d := range u.demands {
		loads[i].demand = d
	}
	for pl := range p.launchablePools(loads...) {
		if !pl.open(u.priority) {
			continue
		}
		e := p.estimate(func() int32 { return p.placeAll(u, where{host: p.add(pl)}) })
		if e.placed < enough {
			continue
		}
		if best == nil || cmp.Or(cmp.Compare(most.placed, e.placed), best.tier-pl.tier, compareCosts(e.cost, most.cost)) < 0 {
			best, most = pl, e
		}
	}
	if best != nil {
		p.placeAll(u, where{host: p.add(best)})
	}
	return best != nil
}

// nameOf returns the name of a domain for a verdict.
func nameOf(w where) string { return join(w.labels, "/", func(l label) string { return l.value }) }
