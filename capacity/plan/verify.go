package plan

import "slices"

// verify removes the open places that a rule between pods forbids, and reports whether there were any. A place may have been right when it
// was made: later pods and nodes change what the rules count, and so does a scheduler that departs from the plan. Gangs keep their places.
func (p *placement) verify() (changed bool) {
	return p.ruled && p.surveyed() && removeForbidden(p, func(d *demand) bool { return d.unit.minCount == 0 })
}

// breaksNoRule guards that verify finds no forbidden place after pods have moved.
func (p *placement) breaksNoRule() guard {
	return func(o outcome) bool { return !o.movesPods() || !p.verify() }
}

// keepsAllowedPlaces guards that the rules forbid no more places of any demand than before. As it only compares, it needs no survey.
func (p *placement) keepsAllowedPlaces() guard {
	before := p.allowedPlaces()
	return func(outcome) bool {
		for i, places := range p.allowedPlaces() {
			if places < before[i] {
				return false
			}
		}
		return p.visits > 0 // or else the check is incomplete
	}
}

// allowedPlaces returns how many places the rules allow, by demand.index.
func (p *placement) allowedPlaces() (places []int32) {
	p.suppose(func() {
		removeForbidden(p, func(*demand) bool { return true })
		for _, d := range p.demands {
			places = append(places, p.of(d).placed)
		}
	})
	return places
}

// removeForbidden is verify for the demands for which checks returns true. On a machine without a survey, all places count as open.
func removeForbidden(p *placement, checks func(*demand) bool) (changed bool) {
	places := map[*demand][]*host{} // the least useful first
	for _, h := range slices.Backward(p.hosts) {
		for _, l := range h.loads {
			if d := l.demand; d.ruled() && checks(d) && h.state() != stateReclaiming && p.open(h, d) > 0 {
				places[d] = append(places[d], h)
			}
		}
	}
	for again := len(places) > 0; again && p.visits > 0; changed = changed || again {
		again = false
		for _, d := range slices.Backward(p.demands) {
			if hosts := places[d]; len(hosts) > 0 {
				placed := p.of(d).placed
				verifyTerms(p, d, hosts)
				verifySpreads(p, d, hosts)
				again = again || p.of(d).placed < placed
			}
		}
	}
	return changed
}

// verifyTerms removes the open places of d, and adds those again that affinity and anti-affinity allow.
func verifyTerms(p *placement, d *demand, hosts []*host) {
	if len(d.avoids)+len(d.joins) == 0 {
		return
	}
	open := make([]int32, len(hosts))
	for i, h := range hosts {
		open[i] = p.open(h, d)
		p.place(h, d, -open[i])
	}
	for i, h := range slices.Backward(hosts) {
		p.place(h, d, min(open[i], p.room(h, d, betweenPods)))
	}
}

// verifySpreads removes the pods that exceed a skew when all places are taken. With several constraints, each place may also wait for
// another one to be taken first: if no pod can start, it removes them all.
func verifySpreads(p *placement, d *demand, hosts []*host) {
	if !d.spreadHard() {
		return
	}
	p.visits -= len(p.hosts)
	skews := p.newSkews(d)
	for _, h := range hosts {
		if n := min(p.open(h, d), -slackOn(h, skews)); n > 0 {
			p.place(h, d, -n)
			follow(skews, hostLoad{h, load{d, -n}})
		}
	}
	if len(skews) < 2 || slices.ContainsFunc(skews, waitsForOthers) {
		return
	}
	p.try(func() bool {
		hosts = slices.DeleteFunc(slices.Clone(hosts), func(h *host) bool { return p.open(h, d) == 0 })
		for _, h := range hosts {
			p.place(h, d, -p.open(h, d))
		}
		skews = p.newSkews(d)
		return !slices.ContainsFunc(hosts, func(h *host) bool { return slackOn(h, skews) > 0 })
	})
}

// waitsForOthers reports whether the constraint counts pending pods of other needs, which may have to start first.
func waitsForOthers(k *skew) bool {
	for d := range k.demands {
		if d != k.owner && d.Pending > 0 {
			return true
		}
	}
	return false
}
