package plan

import (
	"maps"
	"slices"
)

// result translates the placement to the Plan. It changes no place.
func (p *planner) result() Plan {
	plan := p.plan
	plan.Allotments = make(map[string]Allotment, len(p.machines))
	reclaimSurplus(p.placement, &plan)
	offers := alternatives(p.placement)
	for _, h := range p.hosts {
		switch {
		case h.claimed():
			claim := *h.pool.occupied
			claim.Machines = 1
			plan.Claims = append(plan.Claims, claim)
		case h.added():
			plan.Launches = append(plan.Launches, p.launchOf(h, offers[h]))
		default:
			plan.Allotments[h.machine.ID] = h.allotment()
			plan.addTrial(h)
		}
	}
	slices.SortStableFunc(plan.Launches, func(a, b Launch) int { return a.at().compare(b.at()) })
	// Evicted pods may never come to the machine that was launched for them. Only a survey shows that.
	awaited := emptyMachines(p.placement, func(h *host) bool { return h.keeps > 0 && h.pods > 0 })
	plan.NeedsStanding = plan.NeedsStanding || len(awaited) > 0
	plan.Retiring = retiring(p.placement)
	plan.Verdicts = verdicts(p.placement, p.reasons)
	plan.Wants = wants(p.placement, plan.Verdicts)
	return plan
}

// launchOf returns the launch of an added host. The offer is nil if there can be no alternatives.
func (p *planner) launchOf(h *host, o *offer) Launch {
	launch := Launch{Offering: h.pool.offeringName, Domain: h.pool.domain, Allotment: h.allotment(), Trial: idsOf(h.trial)}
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

// allotment returns what the caller stores with the machine.
func (h *host) allotment() Allotment {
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
	p.Trials[h.machine.ID] = idsOf(h.trial)
}

func idsOf(demands []*demand) (ids []string) {
	for _, d := range demands {
		ids = append(ids, d.ID)
	}
	slices.Sort(ids)
	return ids
}
