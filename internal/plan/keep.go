package plan

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// keepLastPlan gives pods their places of the last plan, and adjusts these to the demand and to what the scheduler has done.
// Headroom gets its places later.
func (p *planner) keepLastPlan() { p.lastHeadroom = restoreAll(p.placer, &p.plan) }

// restoreAll sets Setbacks and NeedsStanding of the plan, and returns where the last plan had headroom.
func restoreAll(p *placer, plan *Plan) (headroom []model.HostLoad) {
	readSetbacks(p)
	for _, h := range p.Hosts {
		headroom = restore(p, h, headroom)
	}
	// Running pods may use the room of headroom.
	plan.NeedsStanding = len(headroom) > 0 || slices.ContainsFunc(p.Hosts, mayDiffer)
	// A target that has lost its own pods since the consolidation began is reclaimed instead. New machines have keeps of 1.
	emptied := emptyMachines(p.Placement, func(h *model.Host) bool { return h.Keeps > 1 && shouldRunPods(h) })
	for _, h := range p.Hosts {
		if h.Leaving && mayMoveTo(p.Placement, h, emptied) {
			model.Assign(p.Placement, &h.Leaving, false)
			plan.NeedsStanding = true
		}
	}
	// An empty machine is reason enough, as pods would be evicted to it.
	// Rules between pods depend on where each pod runs, so with them the plan always follows the survey.
	exact := func() bool { return p.Ruled || dependsOnPlaces(p.Placement) || len(lastReplicas(p)) > 0 }
	if p.Surveyed() && (exact() || (plan.NeedsStanding && p.in.Correct) || len(emptyMachines(p.Placement, shouldRunPods)) > 0) {
		correct(p.Placement)
	}
	for _, u := range p.Units {
		keepTogether(p.Placement, u)
	}
	for _, d := range p.Demands {
		shrink(p.Placement, d)
		placeRunning(p, d)
	}
	keepStaticPlaces(p)
	p.Verify()
	plan.Setbacks = findSetbacks(p)
	for _, h := range p.Hosts {
		if h.Shrunk {
			model.Assign(p.Placement, &h.Full, nil)
		}
	}
	return headroom
}

// restore applies the machine's allotment, except its headroom, which it appends to the list. Pods that no longer fit,
// because the node is smaller or the rules have changed, get new places later.
func restore(p *placer, h *model.Host, headroom []model.HostLoad) []model.HostLoad {
	last := p.machineOf(h).Allotment
	for _, id := range last.Full {
		if d := p.ByID[id]; d != nil {
			model.Assign(p.Placement, &h.Full, append(h.Full, d))
		}
	}
	if h.State() == model.StateReclaiming {
		return headroom
	}
	model.Assign(p.Placement, &h.Leaving, last.Leaving && !h.Machine.ReclaimRefused)
	model.Assign(p.Placement, &h.Keeps, last.Keeps)
	loads := make([]model.Load, 0, len(h.Machine.Planned)+len(h.Machine.Planned)/8) // a search moves pods here
	for id, n := range h.Machine.Planned {
		if d := p.ByID[id]; d != nil && n > 0 {
			loads = append(loads, model.Load{Demand: d, Pods: n})
		}
	}
	slices.SortFunc(loads, model.ByDemand)
	model.Assign(p.Placement, &h.Shrunk, len(loads) < len(h.Machine.Planned))
	model.Assign(p.Placement, &h.Loads, loads[:0]) // place writes no entry before the loop has read it
	for _, l := range loads {
		if l.Demand.Headroom > 0 {
			headroom = append(headroom, model.HostLoad{Host: h, Load: l})
		} else {
			p.Place(h, l.Demand, min(l.Pods, p.Room(h, l.Demand, model.ForRunningPods)))
		}
	}
	return headroom
}

// keepTogether keeps a unit that has to share a domain in the domain with most of its members.
func keepTogether(p *model.Placement, u *model.Unit) {
	if u.SameHost {
		main := p.MainHost(u)
		p.Withdraw(u, func(h *model.Host) bool { return h != main })
	} else if at, n := p.MainDomain(u); n > 0 && n < p.Placed(u) {
		p.Withdraw(u, func(h *model.Host) bool { return h.Shape.Together(u) != at })
	}
}

// shrink removes pods that the demand no longer has. If rules depend on where its pods run, it removes the open places first.
func shrink(p *model.Placement, d *model.Demand) {
	if p.Missing(d) < 0 && p.Ruled && p.Surveyed() {
		shrinkBy(p, d, func(h *model.Host) int32 { return p.Open(h, d) })
	}
	if p.Missing(d) < 0 {
		shrinkBy(p, d, func(h *model.Host) int32 { return h.PodsOf(d) })
	}
}

// shrinkBy removes spare pods from the least useful machines first, so that whole machines become free: machines on their way
// before Ready ones, then the emptiest. With a hard spread constraint, the domain with most pods loses pods first.
func shrinkBy(p *model.Placement, d *model.Demand, spare func(*model.Host) int32) {
	queues := map[string][]*model.Host{} // by domain of the first hard spread constraint
	key := ""
	if len(d.Spreads) > 0 {
		key = d.Spreads[0].Key
	}
	for _, h := range model.Rank(p.HostsOf(d), func(h *model.Host) bool { return spare(h) > 0 }, (*model.Host).Used, leastUsefulFirst) {
		queues[h.Shape.Labels[key]] = append(queues[h.Shape.Labels[key]], h.Host)
	}
	for excess := -p.Missing(d); excess > 0 && len(queues) > 0; excess = -p.Missing(d) {
		domain := ""
		limit := excess
		if key != "" {
			domain, limit = fullestDomain(p.TallyOf(d).Counts[key], queues)
		}
		h := queues[domain][0]
		p.Place(h, d, -min(excess, limit, spare(h)))
		model.Assign(p, &h.Shrunk, true)
		if spare(h) > 0 {
			continue
		}
		queues[domain] = queues[domain][1:]
		if len(queues[domain]) == 0 {
			delete(queues, domain)
		}
	}
}

func leastUsefulFirst(a, b model.Ranked) int {
	if a.Added() || b.Added() {
		return mathutil.TrueFirst(a.Added(), b.Added())
	}
	return cmp.Or(mathutil.TrueFirst(!a.Active(), !b.Active()), cmp.Compare(a.Figure, b.Figure), cmp.Compare(b.Cost, a.Cost), cmp.Compare(b.Machine.ID, a.Machine.ID))
}

// fullestDomain returns the domain with most pods among those with hosts in their queue, and how many pods it may lose
// before another one has more.
func fullestDomain(counts map[string]int32, queues map[string][]*model.Host) (domain string, limit int32) {
	first := int32(-1)
	second := int32(0)
	for _, v := range mathutil.SortedKeys(counts) {
		if n := counts[v]; n > first && len(queues[v]) > 0 {
			domain = v
			second = max(first, 0)
			first = n
		} else {
			second = max(second, n)
		}
	}
	return domain, max(1, first-second)
}
