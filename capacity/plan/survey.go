package plan

import "slices"

// Cluster.Standing is the survey: the pods on each machine. The functions in this file bring the plan in line with it.

// mayDiffer reports whether other pods than planned may run on the host: pods that are planned there are pending, or the
// cluster could not reclaim it although the plan has no pods there.
func mayDiffer(h *host) bool {
	return h.active() && (h.pods == 0 && h.machine.ReclaimRefused || h.has(func(d *demand) bool { return d.Pending > 0 }))
}

// surveyed reports whether the pods on each active machine are known.
func surveyed(p *placement) bool {
	return !slices.ContainsFunc(p.machines, func(n node) bool {
		_, known := p.in.Standing[n.machine.ID]
		return !known && n.active()
	})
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
		pods := p.in.Standing[h.machine.ID]
		for _, id := range sorted(pods) {
			d := p.byID[id]
			if d == nil {
				p.set(&h.fixed)
				continue
			}
			n := max(0, pods[id])
			fit := min(n, p.capacity(h, d))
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
		// With a hard spread constraint, serve finds places that respect it.
		if d := e.demand; len(d.hard) == 0 && d.hostSpread == nil {
			p.place(e.host, d, max(0, min(e.pods-e.host.podsOf(d), p.missing(d), p.capacity(e.host, d))))
		}
	}
}
