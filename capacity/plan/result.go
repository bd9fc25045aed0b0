package plan

import (
	"maps"
	"slices"
)

// result translates the placement to the Plan. It changes no place.
func (p *planner) result() Plan {
	plan := p.plan
	plan.Allotments = make(map[string]Allotment, len(p.machines))
	reclaimSurplus(p.placer, &plan)
	offers := alternatives(p.placement)
	for _, h := range p.hosts {
		switch {
		case h.claimed():
			plan.Claims = append(plan.Claims, Occupied{Offering: h.pool.offeringName, Domain: h.pool.domain, Priority: h.pool.occupied.priority, Machines: 1})
		case h.added():
			plan.Launches = append(plan.Launches, p.launchOf(h, offers[h]))
		default:
			plan.Allotments[h.machine.id] = allotmentOf(h)
			plan.addTrial(h)
		}
	}
	slices.SortStableFunc(plan.Launches, func(a, b Launch) int { return a.at().compare(b.at()) })
	// Evicted pods may never come to the machine that was launched for them. Only a survey shows that.
	awaited := emptyMachines(p.placement, func(h *host) bool { return h.keeps > 0 && h.pods > 0 })
	plan.NeedsStanding = plan.NeedsStanding || len(awaited) > 0
	plan.Retiring = retiring(p.placer)
	plan.Verdicts = verdicts(p.placer, p.reasons)
	plan.Wants = wants(p.placement, plan.Verdicts)
	return plan
}

// launchOf returns the launch of an added host. The offer is nil if there can be no alternatives.
func (p *planner) launchOf(h *host, o *offer) Launch {
	launch := Launch{Offering: h.pool.offeringName, Domain: h.pool.domain, Allotment: allotmentOf(h), Trial: idsOf(h.trial)}
	if c := h.pool.choice; c != nil {
		launch.Labels = maps.Clone(c.labels)
	}
	if o == nil {
		return launch
	}
	if key := o.lacking(); key != "" {
		for _, l := range h.loads {
			p.reasons[l.demand.index].fewValues = key
		}
	}
	launch.Alternatives = o.names()
	return launch
}

func (l *Launch) at() poolName { return poolName{l.Offering, l.Domain} }

// allotmentOf returns what the caller stores with the machine.
func allotmentOf(h *host) Allotment {
	a := Allotment{Full: idsOf(h.full), Keeps: h.keeps, Leaving: h.leaving && h.active()}
	if len(h.loads) > 0 {
		a.Pods = make(map[string]int32, len(h.loads))
	}
	for _, l := range h.loads {
		a.Pods[l.demand.ID] = l.pods
	}
	return a
}

func (p *Plan) addTrial(h *host) {
	if len(h.trial) == 0 {
		return
	}
	if p.Trials == nil {
		p.Trials = map[string][]string{}
	}
	p.Trials[h.machine.id] = idsOf(h.trial)
}

func idsOf(demands []*demand) (ids []string) {
	for _, d := range demands {
		ids = append(ids, d.ID)
	}
	slices.Sort(ids)
	return ids
}
