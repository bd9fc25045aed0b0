package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// placeInOneDomain places a unit whose members have to share the value of one or more topology keys. The unit stays where
// members have places. A gang moves as a whole if it can be completed only elsewhere and no member runs.
func (p *planner) placeInOneDomain(unit *model.Unit) {
	domains := p.sharedDomains(unit)
	keys := join(unit.SameDomain, " and ", func(r capacity.Requirement) string { return r.Key })
	if p.placeInCurrentDomain(unit, domains, keys) {
		return
	}
	best := p.bestDomain(unit, domains)
	if best.placed > 0 && best.placed >= unit.MinPods() {
		p.placeAll(unit, best.NodeFilter)
	}
	if best.placed > 0 && best.placed < unit.Total {
		format := "needs room for %d pods in one %s; the largest has room for %d (offering %s, %s)"
		if best.perNode == 1 {
			format = "needs %d nodes in one %s; the largest has %d (offering %s, %s)"
		}
		p.explain(unit, fmt.Sprintf(format, unit.Total, keys, p.in.round(best.placed), best.offering, nameOf(best.NodeFilter)))
	}
	for _, need := range unit.Needs {
		p.reasons[need.Index].nearest = best.offering
	}
}

// placeInCurrentDomain handles a unit whose members have places in a domain already. It returns false if the unit has no places afterwards, so that
// the caller has to choose a domain. keys names the topology keys for a verdict.
func (p *planner) placeInCurrentDomain(unit *model.Unit, domains map[string]model.NodeFilter, keys string) bool {
	current, members := p.MainDomain(unit)
	if members <= 0 {
		return false
	}
	filter, known := domains[current]
	placed := p.Placed(unit)
	enough := placed >= unit.MinPods()
	if known {
		placed, enough = p.placeAtLeast(unit, unit.MinPods(), filter, nil)
	}
	if enough {
		if placed < unit.Total && !p.moveGroupWithoutMinimum(unit, domains) {
			p.explain(unit, fmt.Sprintf("%s has no more room and the members have to share one %s", nameOf(filter), keys))
		}
		return true
	}
	if p.GiveUpGang(unit) {
		return false
	}
	if !p.moveReservedGang(unit, domains) {
		p.explain(unit, fmt.Sprintf("needs %d members in one %s; some run in %s, which has room for %d", unit.MinPods(), keys, nameOf(filter),
			p.in.round(placed)))
	}
	return true
}

// moveGroupWithoutMinimum moves a group without a minimum, of which no member runs, to a domain with room for more of it. The first
// roll-up may have had only a part of the group, and there may be new offerings.
func (p *planner) moveGroupWithoutMinimum(unit *model.Unit, domains map[string]model.NodeFilter) bool {
	place := func(filter model.NodeFilter) bool {
		p.placeAll(unit, filter)
		return true
	}
	return unit.MinCount == 0 && !p.HasRunningPods(unit) && p.moveUnit(unit, domains, p.Placed(unit)+1, place)
}

// moveUnit takes a unit off its nodes, and calls place with its best domain, if that has room for at least least members.
func (p *planner) moveUnit(unit *model.Unit, domains map[string]model.NodeFilter, least int32, place func(model.NodeFilter) bool) bool {
	return p.TryProposal(model.Proposal{Pack: func() bool {
		p.RemoveUnit(unit, model.AnyNode)
		best := p.bestDomain(unit, domains)
		return best.placed >= least && place(best.NodeFilter)
	}})
}

// moveReservedGang moves a gang that only seems to run to a domain with room for all of it. Requests without pods do not count as pending, so only
// the list of running pods shows that no member runs.
func (p *planner) moveReservedGang(unit *model.Unit, domains map[string]model.NodeFilter) bool {
	knowsRunningPods := true
	for _, node := range p.Nodes[:len(p.Machines)] {
		hasRealPods := func(need *model.Need) bool { return need.Pending > 0 || node.Machine.Running[need.ID] > 0 }
		if slices.ContainsFunc(unit.Needs, hasRealPods) {
			return false
		}
		if node.Active() && !node.Machine.RunningKnown && node.PodsOfUnit(unit) > 0 {
			knowsRunningPods = false
		}
	}
	place := func(filter model.NodeFilter) bool {
		if !knowsRunningPods {
			p.plan.NeedsPodsByNode = true
			return false
		}
		return p.placeAll(unit, filter) == unit.Total
	}
	return p.moveUnit(unit, domains, unit.Total, place)
}

// sharedDomains returns the domains that the unit could share, by the values of its topology keys.
func (p *planner) sharedDomains(unit *model.Unit) map[string]model.NodeFilter {
	domains := map[string]model.NodeFilter{}
	add := func(shape *model.Shape) {
		value := shape.DomainFor(unit)
		_, known := domains[value]
		acceptsMember := func(need *model.Need) bool { return need.Count > 0 && shape.AcceptsPods(need) }
		if known || value == "" || !slices.ContainsFunc(unit.Needs, acceptsMember) {
			return
		}
		for _, r := range unit.SameDomain {
			domains[value] = domains[value].With(r.Key, shape.Labels[r.Key])
		}
	}
	for _, node := range p.Nodes {
		add(node.Shape)
	}
	for _, pool := range p.Shortlist {
		add(pool.Shape)
	}
	return domains
}

// domainChoice describes the result of placing a unit in a domain.
type domainChoice struct {
	model.NodeFilter
	estimate
	// left is how many nodes could still be launched there.
	left int64
}

// bestDomain tries every domain, and returns the one with room for most of the unit, in the highest rank and tier, at the lowest cost.
// A unit without a minimum may still grow and cannot move once it runs: if costs are equal, it gets the domain with most remaining stock.
func (p *planner) bestDomain(unit *model.Unit, domains map[string]model.NodeFilter) (best domainChoice) {
	for i, value := range mathutil.SortedKeys(domains) {
		choice := p.measure(unit, domains[value])
		if i == 0 || choice.isBetterThan(best) {
			best = choice
		}
		if choice.placed >= unit.Total && choice.quote.Cost == 0 && choice.rankDeficit == 0 {
			break
		}
	}
	for _, need := range unit.Needs {
		p.reasons[need.Index].why = ""
	}
	return best
}

func (c domainChoice) isBetterThan(other domainChoice) bool {
	return cmp.Or(
		cmp.Compare(other.placed, c.placed),
		cmp.Compare(c.rankDeficit, other.rankDeficit),
		cmp.Compare(other.lowestTier, c.lowestTier),
		c.quote.Compare(other.quote),
		cmp.Compare(other.left, c.left),
	) < 0
}

// measure returns the result of placing the unit in a domain, without changing the plan.
func (p *planner) measure(unit *model.Unit, filter model.NodeFilter) domainChoice {
	t := domainChoice{NodeFilter: filter}
	t.estimate = p.estimate(func() int32 {
		placed := p.placeAll(unit, filter)
		for _, pool := range p.Shortlist {
			if unit.MinCount == 0 && pool.Occupied == nil && filter.Allows(pool.Shape) && slices.ContainsFunc(unit.Needs, pool.Shape.AcceptsPods) {
				t.left += int64(p.LaunchableNodes(pool))
			}
		}
		return placed
	})
	return t
}

// placeOnOneNode places a unit whose members have to share a node.
func (p *planner) placeOnOneNode(unit *model.Unit) {
	if node := p.MainNode(unit); node != nil {
		least := unit.Total
		if unit.MinCount == 0 || p.HasRunningPods(unit) {
			least = unit.MinPods()
		}
		_, stays := p.placeAtLeast(unit, least, model.NodeFilter{Node: node}, nil)
		if stays || !p.GiveUpGang(unit) {
			p.explain(unit, "the members have to share one node and it is full")
			return
		}
	}
	if !p.tryNodes(unit, unit.Total) {
		p.tryNodes(unit, max(1, unit.MinPods()))
		p.explain(unit, fmt.Sprintf("needs room for %d pods on one node; no node is large enough", unit.Total))
	}
}

// tryNodes places the unit on one existing or new node that has room for at least enough members.
func (p *planner) tryNodes(unit *model.Unit, enough int32) bool {
	takes := func(node *model.Node) bool {
		_, ok := p.placeAtLeast(unit, enough, model.NodeFilter{Node: node}, nil)
		return ok
	}
	preferred := slices.Clone(p.Nodes)
	for _, need := range unit.Needs {
		usable := p.usableBeforeLaunch(need, model.NodeFilter{})
		preferred = slices.DeleteFunc(preferred, func(node *model.Node) bool { return !usable(node) })
	}
	if slices.ContainsFunc(preferred, takes) || p.launchOneNode(unit, enough) {
		return true
	}
	// Nodes of a lower rank come last.
	return len(preferred) < len(p.Nodes) && slices.ContainsFunc(p.Nodes, takes)
}

// launchOneNode is like tryNodes, with a new node.
func (p *planner) launchOneNode(unit *model.Unit, enough int32) bool {
	var best *model.Pool
	var most estimate
	counts := make([]model.PodCount, len(unit.Needs))
	for i, need := range unit.Needs {
		counts[i].Need = need
	}
	for pool := range p.LaunchablePools(counts...) {
		if !pool.AllowsPriority(unit.Priority) {
			continue
		}
		e := p.estimate(func() int32 { return p.placeAll(unit, model.NodeFilter{Node: p.AddNode(pool)}) })
		if e.placed < enough {
			continue
		}
		if best == nil || cmp.Or(cmp.Compare(most.placed, e.placed), cmp.Compare(e.rankDeficit, most.rankDeficit), best.Tier-pool.Tier,
			e.quote.Compare(most.quote)) < 0 {
			best = pool
			most = e
		}
	}
	if best != nil {
		p.placeAll(unit, model.NodeFilter{Node: p.AddNode(best)})
	}
	return best != nil
}

// nameOf returns the name of a domain for a verdict.
func nameOf(filter model.NodeFilter) string {
	return join(filter.Labels, "/", func(l model.Label) string { return l.Value })
}
