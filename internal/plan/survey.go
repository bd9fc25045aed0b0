package plan

import (
	"cmp"
	"maps"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// Cluster.Standing is the survey: the pods on each machine. The functions in this file bring the plan in line with it.

// mayDiffer reports whether other pods than planned may run on the host: pods that are planned there are pending, or the
// plan has no pods there, which may be a wrong guess about the pods that have ended. The pods of a new machine may have found
// other room while it was launched.
func mayDiffer(h *model.Host) bool {
	return h.Active() && ((h.Pods == 0 && !h.Leaving) || !h.Settled() || h.Has(func(d *model.Demand) bool { return d.Pending > 0 }))
}

// dependsOnPlaces reports whether a wrong guess about where pods run could cause a launch, or narrow a spread. A pod that runs without a place
// may have changed its need, as when its volume was bound.
func dependsOnPlaces(p *model.Placement) bool {
	moving := len(p.Replaced) > 0 || slices.ContainsFunc(p.Hosts, (*model.Host).Reclaiming)
	return slices.ContainsFunc(p.Hosts, (*model.Host).Unschedulable) || slices.ContainsFunc(p.Demands, func(d *model.Demand) bool {
		changed := len(d.Profile.Requirements) > 0 && d.Pending == 0 && d.Headroom == 0 && p.Missing(d) > 0 && !d.Unit.Gang()
		return changed || (d.SpreadRules.Nodes && moving)
	})
}

// shouldRunPods reports whether the plan has pods on the host, and the scheduler has had time to place them.
func shouldRunPods(h *model.Host) bool {
	return h.Settled() && h.Pods > 0 && !h.Has(func(d *model.Demand) bool { return d.Pending > 0 })
}

// placeSurveyed replaces the planned places of pods by those where they run, except on machines on their way. It returns the
// planned places that it has removed, and the pods that run where the plan has no room for them, for example because a taint was added.
func placeSurveyed(p *model.Placement) (planned, beyond []model.HostLoad) {
	var differing []*model.Host
	for _, h := range p.Hosts {
		switch {
		case !h.Active():
		case !h.Leaving && h.MatchesSurvey():
			h.SortLoadsByID() // as below, since the order breaks ties
		case !h.Leaving && plansAllRunning(h):
			planned = append(planned, removeOpenPlaces(p, h)...)
			h.SortLoadsByID()
		default:
			differing = append(differing, h)
			for _, l := range p.Empty(h) {
				planned = append(planned, model.HostLoad{Host: h, Load: l})
			}
		}
	}
	for _, h := range differing {
		if h.Leaving {
			continue
		}
		pods := h.Machine.RunningDemands
		for _, id := range mathutil.SortedKeys(pods) {
			d := p.ByID[id]
			if d == nil {
				model.Assign(p, &h.Fixed, true)
				continue
			}
			n := max(0, pods[id])
			fit := min(n, p.Room(h, d, model.ForRunningPods))
			p.Place(h, d, fit)
			if n > fit {
				beyond = append(beyond, model.HostLoad{Host: h, Load: model.Load{Demand: d, Pods: n - fit}})
			}
		}
	}
	return planned, beyond
}

// plansAllRunning reports whether each pod that runs on a machine has a place there.
func plansAllRunning(h *model.Host) bool {
	running := h.Machine.RunningDemands
	others := len(running)
	if _, fixed := running[""]; fixed {
		others--
	}
	for _, l := range h.Loads {
		if n := l.Running(); n > 0 && n <= l.Pods && l.Demand.Headroom == 0 {
			others--
		}
	}
	return others == 0
}

// removeOpenPlaces is a faster placeSurveyed for such a machine.
func removeOpenPlaces(p *model.Placement, h *model.Host) (planned []model.HostLoad) {
	if _, fixed := h.Machine.RunningDemands[""]; fixed {
		model.Assign(p, &h.Fixed, true)
	}
	for _, l := range h.Loads {
		if l.Pods > l.Running() {
			planned = append(planned, model.HostLoad{Host: h, Load: l})
		}
	}
	for _, e := range planned {
		p.Place(h, e.Demand, e.Running()-e.Pods)
	}
	return planned
}

// correct adjusts the plan if the scheduler has placed pods elsewhere. Pods that are pending or have to move keep their
// places as far as there is room. The others get new places.
func correct(p *model.Placement) {
	planned, _ := placeSurveyed(p)
	slices.SortFunc(planned, func(a, b model.HostLoad) int {
		return cmp.Or(model.ByDemand(a.Load, b.Load), model.InPlanOrder(a.Host, b.Host))
	})
	for _, e := range planned {
		d := e.Demand
		p.Place(e.Host, d, max(0, min(e.Pods-e.Host.PodsOf(d), p.Missing(d), p.Room(e.Host, d, model.ForRunningPods))))
	}
}

// placeRunning gives pods that run but have no place the one that the survey shows. Any other could keep a machine from being reclaimed.
func placeRunning(p *placer, d *model.Demand) {
	for i := 0; i < len(p.Hosts) && len(p.in.Standing) > 0 && p.Missing(d) > d.Pending+d.Headroom && !d.Unit.Gang(); i++ {
		if h := p.Hosts[i]; h.Active() && !h.Leaving {
			p.Place(h, d, max(0, min(h.Machine.Running[d.ID]-h.PodsOf(d), p.Missing(d)-d.Pending, p.Room(h, d, model.ForRunningPods))))
		}
	}
}

// markBusy marks the hosts that launches, drains and pending pods touch. The plan has to follow the survey.
func markBusy(p *model.Placement) {
	// underway has the demands with open places. It is true if these may not be where their pods end up: they have rules, or were refused.
	underway := map[*model.Demand]bool{}
	// repelled has the demands whose pods would keep a pending pod off its new node, if they got there first.
	repelled := map[*model.Demand]bool{}
	for _, h := range p.Hosts {
		model.Assign(p, &h.Busy, !h.Active() || h.Leaving)
		for _, l := range h.Loads {
			if d := l.Demand; h.OpenOf(l) > 0 && (d.Headroom == 0 || d.Pending > 0) && !h.OnTrial() {
				model.Assign(p, &h.Busy, true)
				underway[d] = d.Ruled() || len(d.Counted) > 0
				if d.Pending > 0 && !h.Active() {
					markRepelled(d, repelled)
				}
			}
		}
	}
	for _, h := range p.Static {
		model.Assign(p, &h.Busy, h.Pods > 0)
		for _, l := range h.Loads {
			underway[l.Demand] = l.Demand.Ruled() || len(l.Demand.Counted) > 0
		}
	}
	for _, h := range p.Hosts {
		for _, d := range h.Full {
			// A refusal is no sign of an unknown rule if the machine has turned out to lack the room, for example because of a DaemonSet.
			if _, open := underway[d]; open && model.FitCount(h.Free, d) > 0 {
				underway[d] = true
			}
		}
	}
	for _, h := range p.Hosts {
		model.Assign(p, &h.Tied, h.Has(func(d *model.Demand) bool { return underway[d] || repelled[d] }))
	}
}

func markRepelled(d *model.Demand, repelled map[*model.Demand]bool) {
	for _, rule := range d.Avoids {
		maps.Copy(repelled, rule.Demands)
	}
}

// emptyMachines returns, for each shape, the dearest Active machine without pods in the survey for which is returns true.
func emptyMachines(p *model.Placement, is func(*model.Host) bool) map[*model.Shape]*model.Host {
	empty := map[*model.Shape]*model.Host{}
	for _, h := range p.Hosts {
		if !h.Active() || h.OnTrial() || !is(h) {
			continue
		}
		pods := h.Machine.Running
		known := h.Machine.Surveyed
		if known && len(pods) == 0 && (empty[h.Shape] == nil || empty[h.Shape].Cost < h.Cost) {
			empty[h.Shape] = h
		}
	}
	return empty
}

// mayMoveTo reports whether the scheduler could move a pod of h to one of the empty machines that is no cheaper. That one has to go first.
func mayMoveTo(p *model.Placement, h *model.Host, empty map[*model.Shape]*model.Host) bool {
	for sh, to := range empty {
		for id := range h.Machine.Running {
			if d := p.ByID[id]; d != nil && to.Cost >= h.Cost && p.RoomOnNew(sh, d, model.ForEmptyNode) > 0 {
				return true
			}
		}
	}
	return false
}
