package plan

import "slices"

// Cluster.Standing is the survey: the pods on each machine. The functions in this file bring the plan in line with it.

// mayDiffer reports whether other pods than planned may run on the host: pods that are planned there are pending, or the
// plan has no pods there, which may be a wrong guess about the pods that have ended. The pods of a new machine may have found
// other room while it was launched.
func mayDiffer(h *host) bool {
	return h.active() && (h.pods == 0 && !h.leaving || !h.settled() || h.has(func(d *demand) bool { return d.Pending > 0 }))
}

// dependsOnPlaces reports whether a wrong guess about where pods run could cause a launch, or narrow a spread. A pod that runs without a place
// may have changed its need, as when its volume was bound.
func dependsOnPlaces(p *placement) bool {
	moving := len(p.replaced) > 0 || slices.ContainsFunc(p.hosts, (*host).reclaiming)
	return slices.ContainsFunc(p.hosts, (*host).unschedulable) || slices.ContainsFunc(p.demands, func(d *demand) bool {
		changed := len(d.Profile.Requirements) > 0 && d.Pending == 0 && d.Headroom == 0 && p.missing(d) > 0 && !d.unit.gang()
		return changed || d.wish.Nodes && moving
	})
}

// shouldRunPods reports whether the plan has pods on the host, and the scheduler has had time to place them.
func shouldRunPods(h *host) bool {
	return h.settled() && h.pods > 0 && !h.has(func(d *demand) bool { return d.Pending > 0 })
}

// placeSurveyed replaces the planned places of pods by those where they run, except on machines on their way. It returns the
// planned places, and the pods that run where the plan has no room for them, for example because a taint was added.
func placeSurveyed(p *placement) (planned, beyond []hostLoad) {
	for _, h := range p.hosts {
		if h.active() {
			for _, l := range p.empty(h) {
				planned = append(planned, hostLoad{h, l})
			}
		}
	}
	for _, h := range p.hosts {
		if !h.active() || h.leaving {
			continue
		}
		pods := h.machine.running
		for _, id := range sorted(pods) {
			d := p.byID[id]
			if d == nil {
				assign(p, &h.fixed, true)
				continue
			}
			n := max(0, pods[id])
			fit := min(n, p.room(h, d, forRunningPods))
			if p.place(h, d, fit); n > fit {
				beyond = append(beyond, hostLoad{h, load{d, n - fit}})
			}
		}
	}
	return planned, beyond
}

// correct adjusts the plan if the scheduler has placed pods elsewhere. Pods that are pending or have to move keep their
// places as far as there is room. The others get new places.
func correct(p *placement) {
	planned, _ := placeSurveyed(p)
	slices.SortStableFunc(planned, func(a, b hostLoad) int { return byDemand(a.load, b.load) })
	for _, e := range planned {
		d := e.demand
		p.place(e.host, d, max(0, min(e.pods-e.host.podsOf(d), p.missing(d), p.room(e.host, d, forRunningPods))))
	}
}

// placeRunning gives pods that run but have no place the one that the survey shows. Any other could keep a machine from being reclaimed.
func placeRunning(p *placer, d *demand) {
	for i := 0; i < len(p.hosts) && len(p.in.Standing) > 0 && p.missing(d) > d.Pending+d.Headroom && !d.unit.gang(); i++ {
		if h := p.hosts[i]; h.active() && !h.leaving {
			p.place(h, d, max(0, min(h.machine.running[d.ID]-h.podsOf(d), p.missing(d)-d.Pending, p.room(h, d, forRunningPods))))
		}
	}
}

// markBusy marks the hosts that launches, drains and pending pods touch. The plan has to follow the survey.
func markBusy(p *placement) {
	// underway has the demands with open places. It is true if these may not be where their pods end up: they have rules, or were refused.
	underway := map[*demand]bool{}
	for _, h := range p.hosts {
		assign(p, &h.busy, !h.active() || h.leaving)
		for _, l := range h.loads {
			if d := l.demand; p.open(h, d) > 0 && (d.Headroom == 0 || d.Pending > 0) && !h.onTrial() {
				assign(p, &h.busy, true)
				underway[d] = d.ruled() || len(d.counted) > 0
			}
		}
	}
	for _, h := range p.hosts {
		for _, d := range h.full {
			if _, open := underway[d]; open {
				underway[d] = true
			}
		}
	}
	for _, h := range p.hosts {
		assign(p, &h.tied, h.has(func(d *demand) bool { return underway[d] }))
	}
}

// emptyMachines returns, for each shape, the dearest Active machine without pods in the survey for which is returns true.
func emptyMachines(p *placement, is func(*host) bool) map[*shape]*host {
	empty := map[*shape]*host{}
	for _, h := range p.hosts {
		if !h.active() || h.onTrial() || !is(h) {
			continue
		}
		if pods, known := h.machine.running, h.machine.surveyed; known && len(pods) == 0 && (empty[h.shape] == nil || empty[h.shape].cost < h.cost) {
			empty[h.shape] = h
		}
	}
	return empty
}

// mayMoveTo reports whether the scheduler could move a pod of h to one of the empty machines that is no cheaper. That one has to go first.
func mayMoveTo(p *placement, h *host, empty map[*shape]*host) bool {
	for sh, to := range empty {
		for id := range h.machine.running {
			if d := p.byID[id]; d != nil && to.cost >= h.cost && p.roomOnNew(sh, d, forEmptyNode) > 0 {
				return true
			}
		}
	}
	return false
}
