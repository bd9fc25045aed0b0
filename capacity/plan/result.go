package plan

import (
	"maps"
	"slices"

	"github.com/drover-sh/drover/capacity/plan/internal/model"
)

// result translates the placement to the Plan. It changes no place.
func (p *planner) result() Plan {
	plan := p.plan
	plan.Allotments = make(map[string]Allotment, len(p.Machines))
	reclaimSurplus(p.placer, &plan)
	offers := alternatives(p.Placement)
	for _, h := range p.Hosts {
		switch {
		case h.Claimed():
			plan.Claims = append(plan.Claims, Occupied{Offering: h.Pool.OfferingName, Domain: h.Pool.Domain, Priority: h.Pool.Occupied.Priority, Machines: 1})
		case h.Added():
			plan.Launches = append(plan.Launches, p.launchOf(h, offers[h]))
		default:
			plan.Allotments[h.Machine.ID] = allotmentOf(h)
			plan.addTrial(h)
		}
	}
	slices.SortStableFunc(plan.Launches, func(a, b Launch) int { return a.at().Compare(b.at()) })
	// Evicted pods may never come to the machine that was launched for them. Only a survey shows that.
	awaited := emptyMachines(p.Placement, func(h *model.Host) bool { return h.Keeps > 0 && h.Pods > 0 })
	plan.NeedsStanding = plan.NeedsStanding || len(awaited) > 0
	plan.Retiring = retiring(p.placer)
	plan.Verdicts = verdicts(p.placer, p.reasons)
	plan.Wants = wants(p.Placement, plan.Verdicts)
	return plan
}

// launchOf returns the launch of an added host. The offer is nil if there can be no alternatives.
func (p *planner) launchOf(h *model.Host, o *offer) Launch {
	launch := Launch{Offering: h.Pool.OfferingName, Domain: h.Pool.Domain, Allotment: allotmentOf(h), Trial: idsOf(h.Trial)}
	if c := h.Pool.Choice; c != nil {
		launch.Labels = maps.Clone(c.Labels)
	}
	if o == nil {
		return launch
	}
	if key := o.lacking(); key != "" {
		for _, l := range h.Loads {
			p.reasons[l.Demand.Index].fewValues = key
		}
	}
	launch.Alternatives = o.names()
	return launch
}

func (l *Launch) at() model.PoolName {
	return model.PoolName{OfferingName: l.Offering, Domain: l.Domain}
}

// allotmentOf returns what the caller stores with the machine.
func allotmentOf(h *model.Host) Allotment {
	a := Allotment{Full: idsOf(h.Full), Keeps: h.Keeps, Leaving: h.Leaving && h.Active()}
	if len(h.Loads) > 0 {
		a.Pods = make(map[string]int32, len(h.Loads))
	}
	for _, l := range h.Loads {
		a.Pods[l.Demand.ID] = l.Pods
	}
	return a
}

func (p *Plan) addTrial(h *model.Host) {
	if len(h.Trial) == 0 {
		return
	}
	if p.Trials == nil {
		p.Trials = map[string][]string{}
	}
	p.Trials[h.Machine.ID] = idsOf(h.Trial)
}

func idsOf(demands []*model.Demand) (ids []string) {
	for _, d := range demands {
		ids = append(ids, d.ID)
	}
	slices.Sort(ids)
	return ids
}
