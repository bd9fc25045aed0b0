package plan

import (
	"cmp"
	"slices"
)

// keepLastPlan gives pods their places of the last plan, and adjusts these to the demand and to what the scheduler has done.
// Headroom gets its places later.
func (p *planner) keepLastPlan() { p.lastHeadroom = restoreAll(p.placer, &p.plan) }

// restoreAll sets Setbacks and NeedsStanding of the plan, and returns where the last plan had headroom.
func restoreAll(p *placer, plan *Plan) (headroom []hostLoad) {
	readSetbacks(p)
	for _, h := range p.hosts {
		headroom = restore(p, h, headroom)
	}
	// Running pods may use the room of headroom.
	plan.NeedsStanding = len(headroom) > 0 || slices.ContainsFunc(p.hosts, mayDiffer)
	// A target that has lost its own pods since the consolidation began is reclaimed instead. New machines have keeps of 1.
	emptied := emptyMachines(p.placement, func(h *host) bool { return h.keeps > 1 && shouldRunPods(h) })
	for _, h := range p.hosts {
		if h.leaving && mayMoveTo(p.placement, h, emptied) {
			assign(p.placement, &h.leaving, false)
			plan.NeedsStanding = true
		}
	}
	// An empty machine is reason enough, as pods would be evicted to it.
	// Rules between pods depend on where each pod runs, so with them the plan always follows the survey.
	if p.surveyed() && (p.ruled || dependsOnPlaces(p.placement) || plan.NeedsStanding && p.in.Correct || len(emptyMachines(p.placement, shouldRunPods)) > 0) {
		correct(p.placement)
	}
	for _, u := range p.units {
		keepTogether(p.placement, u)
	}
	for _, d := range p.demands {
		shrink(p.placement, d)
		placeRunning(p, d)
	}
	p.verify()
	plan.Setbacks = findSetbacks(p)
	for _, h := range p.hosts {
		if h.shrunk {
			assign(p.placement, &h.full, nil)
		}
	}
	return headroom
}

// restore applies the machine's allotment, except its headroom, which it appends to the list. Pods that no longer fit,
// because the node is smaller or the rules have changed, get new places later.
func restore(p *placer, h *host, headroom []hostLoad) []hostLoad {
	last := p.machineOf(h).Allotment
	for _, id := range last.Full {
		if d := p.byID[id]; d != nil {
			assign(p.placement, &h.full, append(h.full, d))
		}
	}
	if h.state() == stateReclaiming {
		return headroom
	}
	assign(p.placement, &h.leaving, last.Leaving && !h.machine.reclaimRefused)
	assign(p.placement, &h.keeps, last.Keeps)
	loads := make([]load, 0, len(last.Pods))
	for id, n := range last.Pods {
		if d := p.byID[id]; d != nil && n > 0 {
			loads = append(loads, load{d, n})
		}
	}
	slices.SortFunc(loads, byDemand)
	assign(p.placement, &h.shrunk, len(loads) < len(last.Pods))
	assign(p.placement, &h.loads, loads[:0]) // place writes no entry before the loop has read it
	for _, l := range loads {
		if l.demand.Headroom > 0 {
			headroom = append(headroom, hostLoad{h, l})
		} else {
			p.place(h, l.demand, min(l.pods, p.room(h, l.demand, forRunningPods)))
		}
	}
	return headroom
}

// keepTogether keeps a unit that has to share a domain in the domain with most of its members.
func keepTogether(p *placement, u *unit) {
	if u.sameHost {
		main := p.mainHost(u)
		p.withdraw(u, func(h *host) bool { return h != main })
	} else if at, n := p.mainDomain(u); n > 0 && n < p.placed(u) {
		p.withdraw(u, func(h *host) bool { return h.shape.together(u) != at })
	}
}

// shrink removes pods that the demand no longer has. If rules depend on where its pods run, it removes the open places first.
func shrink(p *placement, d *demand) {
	if p.missing(d) < 0 && p.ruled && p.surveyed() {
		shrinkBy(p, d, func(h *host) int32 { return p.open(h, d) })
	}
	if p.missing(d) < 0 {
		shrinkBy(p, d, func(h *host) int32 { return h.podsOf(d) })
	}
}

// shrinkBy removes spare pods from the least useful machines first, so that whole machines become free: machines on their way
// before Ready ones, then the emptiest. With a hard spread constraint, the domain with most pods loses pods first.
func shrinkBy(p *placement, d *demand, spare func(*host) int32) {
	queues, key := map[string][]*host{}, "" // by domain of the first hard spread constraint
	if len(d.spreads) > 0 {
		key = d.spreads[0].key
	}
	for _, h := range rank(p.hosts, func(h *host) bool { return spare(h) > 0 }, (*host).used, leastUsefulFirst) {
		queues[h.shape.labels[key]] = append(queues[h.shape.labels[key]], h.host)
	}
	for excess := -p.missing(d); excess > 0 && len(queues) > 0; excess = -p.missing(d) {
		domain, limit := "", excess
		if key != "" {
			domain, limit = fullestDomain(p.of(d).counts[key], queues)
		}
		h := queues[domain][0]
		p.place(h, d, -min(excess, limit, spare(h)))
		assign(p, &h.shrunk, true)
		if spare(h) > 0 {
			continue
		}
		if queues[domain] = queues[domain][1:]; len(queues[domain]) == 0 {
			delete(queues, domain)
		}
	}
}

func leastUsefulFirst(a, b ranked) int {
	if a.added() || b.added() {
		return trueFirst(a.added(), b.added())
	}
	return cmp.Or(trueFirst(!a.active(), !b.active()), cmp.Compare(a.rank, b.rank), cmp.Compare(b.cost, a.cost), cmp.Compare(b.machine.id, a.machine.id))
}

// fullestDomain returns the domain with most pods among those with hosts in their queue, and how many pods it may lose
// before another one has more.
func fullestDomain(counts map[string]int32, queues map[string][]*host) (domain string, limit int32) {
	first, second := int32(-1), int32(0)
	for _, v := range sorted(counts) {
		if n := counts[v]; n > first && len(queues[v]) > 0 {
			domain, first, second = v, n, max(first, 0)
		} else {
			second = max(second, n)
		}
	}
	return domain, max(1, first-second)
}
