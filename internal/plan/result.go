package plan

import (
	"maps"
	"slices"

	"github.com/drover-sh/drover/internal/plan/alternatives"
	"github.com/drover-sh/drover/internal/plan/incremental"
	"github.com/drover-sh/drover/internal/plan/model"
)

// result translates the placement to the Plan. It changes no place.
func (p *planner) result(selection *incremental.Selection, taints []incremental.Taint) Plan {
	plan := p.plan
	plan.Allotments = make(map[string]Allotment, len(p.Machines))
	reclaimSurplus(p.placer, &plan)
	offers := alternatives.Offers(p.Placement)
	for _, h := range p.Hosts {
		switch {
		case h.Claimed():
			plan.Claims = append(plan.Claims, Occupied{Offering: h.Pool.OfferingName, Domain: h.Pool.Domain, Priority: h.Pool.Occupied.Priority, Machines: 1})
		case h.Added():
			plan.Launches = append(plan.Launches, p.launchOf(h, offers[h]))
		default:
			plan.Allotments[h.Machine.ID] = p.allotmentOf(h)
			plan.addTrial(h)
		}
	}
	slices.SortStableFunc(plan.Launches, func(a, b Launch) int { return a.at().Compare(b.at()) })
	// Evicted pods may never come to the machine that was launched for them. Only a survey shows that.
	awaited := emptyMachines(p.Placement, func(h *model.Host) bool { return h.Keeps > 0 && h.Pods > 0 })
	plan.NeedsStanding = plan.NeedsStanding || len(awaited) > 0
	plan.Memory.static = plannedOnStatic(p.Placement)
	plan.NeedsStanding = plan.NeedsStanding || len(plan.Memory.static) > 0 // the next plan has to know which pods are still to move
	plan.Memory.spreadServices = spreadServices(p.placer)
	plan.Retiring = retiring(p.placer, taints)
	plan.Verdicts = verdicts(p.placer, selection.Resting())
	plan.Wants = wants(p.in, p.Placement, plan.Verdicts)
	return plan
}

// launchOf returns the launch of an added host. The offer is nil if there can be no alternatives.
func (p *planner) launchOf(h *model.Host, o *alternatives.Offer) Launch {
	launch := Launch{Offering: h.Pool.OfferingName, Domain: h.Pool.Domain, Allotment: p.allotmentOf(h), Trial: idsOf(h.Trial)}
	if c := h.Pool.Choice; c != nil {
		launch.Labels = maps.Clone(c.Labels)
	}
	if o == nil {
		return launch
	}
	if key := o.Lacking(); key != "" {
		for _, l := range h.Loads {
			p.reasons[l.Demand.Index].fewValues = key
		}
	}
	launch.Alternatives = o.Names()
	launch.OtherDomains = o.OtherDomains()
	return launch
}

func (l *Launch) at() model.PoolName {
	return model.PoolName{OfferingName: l.Offering, Domain: l.Domain}
}

// allotmentOf returns what the caller stores with the machine.
func (p *placer) allotmentOf(h *model.Host) Allotment {
	return Allotment{Pods: p.plannedPods(h), Full: idsOf(h.Full), Keeps: h.Keeps, Leaving: h.Leaving && h.Active()}
}

// plannedPods returns the host's pods by need, with the resting ones. With a Memory, it returns the map of the last plan if
// they have not changed. A plan that makes a Memory returns the map of the survey if that is equal.
func (p *placer) plannedPods(h *model.Host) map[string]int32 {
	if h.Pods == 0 {
		return nil
	}
	if p.in.Memory.last != nil && !h.Added() && hasLoads(h.Machine.Planned, h.Loads) {
		return p.machineOf(h).Allotment.Pods
	}
	if p.in.remembers() && !h.Added() && h.Resting.Pods == 0 && hasLoads(h.Machine.Running, h.Loads) {
		return h.Machine.Running
	}
	pods := make(map[string]int32, len(h.Loads))
	if h.Resting.Pods > 0 {
		maps.Copy(pods, p.machineOf(h).Allotment.Pods)
		for id := range h.Machine.Planned {
			delete(pods, id)
		}
	}
	for _, l := range h.Loads {
		pods[l.Demand.ID] = l.Pods
	}
	return pods
}

func hasLoads(pods map[string]int32, loads []model.Load) bool {
	return len(pods) == len(loads) && !slices.ContainsFunc(loads, func(l model.Load) bool { return pods[l.Demand.ID] != l.Pods })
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
