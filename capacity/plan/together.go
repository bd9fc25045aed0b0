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
			placed, enough = p.placeRequired(u, w, nil)
		}
		if enough {
			if placed < u.total && !p.moveOpenSet(u, domains) {
				p.explain(u, fmt.Sprintf("%s has no more room and the members have to share one %s", w.text(), keys))
			}
			return
		}
		if !p.giveUp(u) {
			if p.moveBooked(u, domains) {
				return
			}
			p.explain(u, fmt.Sprintf("needs %d members in one %s; some run in %s, which has room for %d", u.required(), keys, w.text(), p.in.round(placed)))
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
		p.explain(u, fmt.Sprintf(format, u.total, keys, p.in.round(best.placed), best.offering, best.text()))
	}
	for _, d := range u.demands {
		p.reasons[d.index].nearest = best.offering
	}
}

// moveOpenSet moves a group without a minimum, of which no member runs, to a domain with room for more of it. The first
// roll-up may have had only a part of the group, and there may be new offerings.
func (p *planner) moveOpenSet(u *unit, domains map[string]where) bool {
	return u.minCount == 0 && !p.runs(u) && p.try(func() bool {
		placed := p.placed(u)
		p.withdraw(u, everyHost)
		best := p.bestDomain(u, domains)
		if best.placed > placed {
			p.placeAll(u, best.where)
		}
		return best.placed > placed
	})
}

// moveBooked moves a gang that only seems to run to a domain with room for all of it. Requests without pods are not pending either, so only a
// survey shows that no member runs.
func (p *planner) moveBooked(u *unit, domains map[string]where) bool {
	surveyed := true
	for _, h := range p.hosts[:len(p.machines)] {
		pods, known := p.in.Standing[h.machine.ID]
		if slices.ContainsFunc(u.demands, func(d *demand) bool { return d.Pending > 0 || pods[d.ID] > 0 }) {
			return false
		}
		surveyed = surveyed && (known || !h.active() || h.membersOf(u) == 0)
	}
	return p.try(func() bool {
		p.withdraw(u, everyHost)
		best := p.bestDomain(u, domains)
		if best.placed < u.total {
			return false
		}
		p.needsSurvey = p.needsSurvey || !surveyed
		return surveyed && p.placeAll(u, best.where) == u.total
	})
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

// trial is the result of placing a unit in a domain.
type trial struct {
	where
	placed   int32
	cost     float64 // of new nodes
	lowest   int     // tier of new nodes
	offering string
	perNode  int32
	left     int64 // nodes that can still be launched there
}

// bestDomain tries every domain, and returns the one with room for most of the unit, in the highest tier, at the lowest cost.
// A unit without a minimum may still grow and cannot move once it runs: if costs are equal, it gets the domain with most remaining stock.
func (p *planner) bestDomain(u *unit, domains map[string]where) (best trial) {
	for i, value := range sorted(domains) {
		t := trial{where: domains[value], lowest: p.tiers}
		p.suppose(func() { p.measure(u, &t) })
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

// measure places the unit in the trial's domain, and fills in the result.
func (p *planner) measure(u *unit, t *trial) {
	t.placed = p.placeAll(u, t.where)
	for _, c := range p.tried() {
		if c.pods != 0 {
			t.offering = cmp.Or(t.offering, c.host.at().offeringName)
			t.perNode = max(t.perNode, p.roomOnNew(c.host.shape, c.demand, forEmptyNode))
		}
		if h := c.host; c.bought != 0 {
			t.cost += float64(c.bought) * p.priceFor(h.cost, h.shape, h.loads...)
		}
		if h := c.host; c.bought > 0 && h.pods > 0 {
			t.offering = h.pool.offeringName
			t.lowest = min(t.lowest, h.tier)
		}
	}
	for _, pl := range p.pools {
		if u.minCount == 0 && pl.occupied == nil && t.allows(pl.shape) && slices.ContainsFunc(u.demands, pl.shape.acceptsPods) {
			t.left += int64(p.launchable(pl))
		}
	}
}

// placeOnOneHost places a unit whose members have to share a node.
func (p *planner) placeOnOneHost(u *unit) {
	if h := p.mainHost(u); h != nil {
		stays := p.try(func() bool {
			placed := p.placeAll(u, where{host: h})
			return placed >= u.required() && (placed == u.total || u.minCount == 0 || p.runs(u))
		})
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
		if p.try(func() bool { return p.placeAll(u, where{host: h}) >= enough }) {
			return true
		}
	}
	var best *pool
	cost, placed := 0.0, int32(0)
	loads := make([]load, len(u.demands))
	for i, d := range u.demands {
		loads[i].demand = d
	}
	for pl := range launchablePools(p.placement, loads...) {
		if !pl.open(u.priority) {
			continue
		}
		p.suppose(func() {
			h := p.add(pl)
			n := p.placeAll(u, where{host: h})
			if c := p.priceFor(pl.cost, h.shape, h.loads...); n >= enough && (best == nil || n > placed || n == placed && cmp.Or(best.tier-pl.tier, compareCosts(c, cost)) < 0) {
				best, cost, placed = pl, c, n
			}
		})
	}
	if best != nil {
		p.placeAll(u, where{host: p.add(best)})
	}
	return best != nil
}
