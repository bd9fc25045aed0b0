package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// placeTogether places a unit whose members have to share the value of one or more topology keys. The unit stays where
// members have places. A gang moves as a whole if it can be completed only elsewhere and no member runs.
func (p *planner) placeTogether(u *model.Unit) {
	domains := p.sharedDomains(u)
	keys := join(u.Same, " and ", func(r capacity.Requirement) string { return r.Key })
	if at, members := p.MainDomain(u); members > 0 {
		w, known := domains[at]
		placed := p.Placed(u)
		enough := p.Placed(u) >= u.Required()
		if known {
			placed, enough = p.placeAtLeast(u, u.Required(), w, nil)
		}
		if enough {
			if placed < u.Total && !p.moveOpenSet(u, domains) {
				p.explain(u, fmt.Sprintf("%s has no more room and the members have to share one %s", nameOf(w), keys))
			}
			return
		}
		if !p.GiveUp(u) {
			if p.moveBooked(u, domains) {
				return
			}
			p.explain(u, fmt.Sprintf("needs %d members in one %s; some run in %s, which has room for %d", u.Required(), keys, nameOf(w), p.in.round(placed)))
			return
		}
	}
	best := p.bestDomain(u, domains)
	if best.placed > 0 && best.placed >= u.Required() {
		p.placeAll(u, best.Where)
	}
	if best.placed > 0 && best.placed < u.Total {
		format := "needs room for %d pods in one %s; the largest has room for %d (offering %s, %s)"
		if best.perNode == 1 {
			format = "needs %d nodes in one %s; the largest has %d (offering %s, %s)"
		}
		p.explain(u, fmt.Sprintf(format, u.Total, keys, p.in.round(best.placed), best.offering, nameOf(best.Where)))
	}
	for _, d := range u.Demands {
		p.reasons[d.Index].nearest = best.offering
	}
}

// moveOpenSet moves a group without a minimum, of which no member runs, to a domain with room for more of it. The first
// roll-up may have had only a part of the group, and there may be new offerings.
func (p *planner) moveOpenSet(u *model.Unit, domains map[string]model.Where) bool {
	place := func(w model.Where) bool {
		p.placeAll(u, w)
		return true
	}
	return u.MinCount == 0 && !p.Runs(u) && p.moveUnit(u, domains, p.Placed(u)+1, place)
}

// moveUnit takes a unit off its hosts, and calls place with its best domain, if that has room for at least least members.
func (p *planner) moveUnit(u *model.Unit, domains map[string]model.Where, least int32, place func(model.Where) bool) bool {
	return p.Improve(model.Revision{Pack: func() bool {
		p.Withdraw(u, model.EveryHost)
		best := p.bestDomain(u, domains)
		return best.placed >= least && place(best.Where)
	}})
}

// moveBooked moves a gang that only seems to run to a domain with room for all of it. Requests without pods are not pending either, so only a
// survey shows that no member runs.
func (p *planner) moveBooked(u *model.Unit, domains map[string]model.Where) bool {
	surveyed := true
	for _, h := range p.Hosts[:len(p.Machines)] {
		pods := h.Machine.Running
		known := h.Machine.Surveyed
		if slices.ContainsFunc(u.Demands, func(d *model.Demand) bool { return d.Pending > 0 || pods[d.ID] > 0 }) {
			return false
		}
		surveyed = surveyed && (known || !h.Active() || h.MembersOf(u) == 0)
	}
	place := func(w model.Where) bool {
		p.plan.NeedsStanding = p.plan.NeedsStanding || !surveyed
		return surveyed && p.placeAll(u, w) == u.Total
	}
	return p.moveUnit(u, domains, u.Total, place)
}

// sharedDomains returns the domains that the unit could share, by the values of its topology keys.
func (p *planner) sharedDomains(u *model.Unit) map[string]model.Where {
	domains := map[string]model.Where{}
	add := func(sh *model.Shape) {
		value := sh.Together(u)
		if _, known := domains[value]; known || value == "" ||
			!slices.ContainsFunc(u.Demands, func(d *model.Demand) bool { return d.Count > 0 && sh.AcceptsPods(d) }) {
			return
		}
		for _, r := range u.Same {
			domains[value] = domains[value].With(r.Key, sh.Labels[r.Key])
		}
	}
	for _, h := range p.Hosts {
		add(h.Shape)
	}
	for _, pl := range p.Pools {
		add(pl.Shape)
	}
	return domains
}

// domainChoice is what placing a unit in a domain would bring.
type domainChoice struct {
	model.Where
	estimate
	// left is how many nodes could still be launched there.
	left int64
}

// bestDomain tries every domain, and returns the one with room for most of the unit, in the highest rank and tier, at the lowest cost.
// A unit without a minimum may still grow and cannot move once it runs: if costs are equal, it gets the domain with most remaining stock.
func (p *planner) bestDomain(u *model.Unit, domains map[string]model.Where) (best domainChoice) {
	for i, value := range mathutil.SortedKeys(domains) {
		t := p.measure(u, domains[value])
		if i == 0 || cmp.Or(cmp.Compare(best.placed, t.placed), cmp.Compare(t.shortfall, best.shortfall), cmp.Compare(best.lowest, t.lowest),
			t.quote.Compare(best.quote), cmp.Compare(best.left, t.left)) < 0 {
			best = t
		}
		if t.placed >= u.Total && t.quote.Cost == 0 && t.shortfall == 0 {
			break
		}
	}
	for _, d := range u.Demands {
		p.reasons[d.Index].why = ""
	}
	return best
}

// measure returns what placing the unit in a domain would bring.
func (p *planner) measure(u *model.Unit, w model.Where) domainChoice {
	t := domainChoice{Where: w}
	t.estimate = p.estimate(func() int32 {
		placed := p.placeAll(u, w)
		for _, pl := range p.Pools {
			if u.MinCount == 0 && pl.Occupied == nil && w.Allows(pl.Shape) && slices.ContainsFunc(u.Demands, pl.Shape.AcceptsPods) {
				t.left += int64(p.Launchable(pl))
			}
		}
		return placed
	})
	return t
}

// placeOnOneHost places a unit whose members have to share a node.
func (p *planner) placeOnOneHost(u *model.Unit) {
	if h := p.MainHost(u); h != nil {
		least := u.Total
		if u.MinCount == 0 || p.Runs(u) {
			least = u.Required()
		}
		_, stays := p.placeAtLeast(u, least, model.Where{Host: h}, nil)
		if stays || !p.GiveUp(u) {
			p.explain(u, "the members have to share one node and it is full")
			return
		}
	}
	if !p.tryHosts(u, u.Total) {
		p.tryHosts(u, max(1, u.Required()))
		p.explain(u, fmt.Sprintf("needs room for %d pods on one node; no node is large enough", u.Total))
	}
}

// tryHosts places the unit on one existing or new host that has room for at least enough members.
func (p *planner) tryHosts(u *model.Unit, enough int32) bool {
	takes := func(h *model.Host) bool {
		_, ok := p.placeAtLeast(u, enough, model.Where{Host: h}, nil)
		return ok
	}
	first := slices.Clone(p.Hosts)
	for _, d := range u.Demands {
		usable := p.beforeLaunch(d, model.Where{})
		first = slices.DeleteFunc(first, func(h *model.Host) bool { return !usable(h) })
	}
	return slices.ContainsFunc(first, takes) || p.launchOneHost(u, enough) || (len(first) < len(p.Hosts) && slices.ContainsFunc(p.Hosts, takes))
}

// launchOneHost is tryHosts with a new node.
func (p *planner) launchOneHost(u *model.Unit, enough int32) bool {
	var best *model.Pool
	var most estimate
	loads := make([]model.Load, len(u.Demands))
	for i, d := range u.Demands {
		loads[i].Demand = d
	}
	for pl := range p.LaunchablePools(loads...) {
		if !pl.Open(u.Priority) {
			continue
		}
		e := p.estimate(func() int32 { return p.placeAll(u, model.Where{Host: p.Add(pl)}) })
		if e.placed < enough {
			continue
		}
		if best == nil || cmp.Or(cmp.Compare(most.placed, e.placed), cmp.Compare(e.shortfall, most.shortfall), best.Tier-pl.Tier, e.quote.Compare(most.quote)) < 0 {
			best = pl
			most = e
		}
	}
	if best != nil {
		p.placeAll(u, model.Where{Host: p.Add(best)})
	}
	return best != nil
}

// nameOf returns the name of a domain for a verdict.
func nameOf(w model.Where) string {
	return join(w.Labels, "/", func(l model.Label) string { return l.Value })
}
