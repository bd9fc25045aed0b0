package model

import "slices"

// Verify removes the open places that a rule between pods forbids, and reports whether there were any. A place may have been right when it
// was made: later pods and nodes change what the rules count, and so does a scheduler that departs from the plan. Gangs keep their places.
func (p *Placement) Verify() (changed bool) {
	return p.Ruled && p.Surveyed() && removeForbidden(p, func(d *Demand) bool { return d.Unit.MinCount == 0 })
}

// KeepsRulesBetweenPods guards that Verify finds no forbidden place after pods have moved.
func (p *Placement) KeepsRulesBetweenPods() Guard {
	return func(o Outcome) bool { return !o.movesPods() || !p.Verify() }
}

// KeepsAllowedPlaces guards that the rules forbid no more places of any demand than before. As it only compares, it needs no survey.
func (p *Placement) KeepsAllowedPlaces() Guard {
	before := p.allowedPlaces()
	return func(Outcome) bool {
		for i, places := range p.allowedPlaces() {
			if places < before[i] {
				return false
			}
		}
		return p.Visits > 0 // or else the check is incomplete
	}
}

// allowedPlaces returns how many places the rules allow, by Demand.Index.
func (p *Placement) allowedPlaces() (places []int32) {
	p.Suppose(func() {
		removeForbidden(p, func(*Demand) bool { return true })
		for _, d := range p.Demands {
			places = append(places, p.TallyOf(d).Placed)
		}
	})
	return places
}

// removeForbidden is Verify for the demands for which checks returns true. On a machine without a survey, all places count as open.
func removeForbidden(p *Placement, checks func(*Demand) bool) (changed bool) {
	places := map[*Demand][]*Host{} // the least useful first
	for _, h := range slices.Backward(p.Hosts) {
		for _, l := range h.Loads {
			if d := l.Demand; d.Ruled() && checks(d) && h.State() != StateReclaiming && h.OpenOf(l) > 0 {
				places[d] = append(places[d], h)
			}
		}
	}
	for again := len(places) > 0; again && p.Visits > 0; changed = changed || again {
		again = false
		for _, d := range slices.Backward(p.Demands) {
			if hosts := places[d]; len(hosts) > 0 {
				placed := p.TallyOf(d).Placed
				verifyTerms(p, d, hosts)
				verifySpreads(p, d, hosts)
				again = again || p.TallyOf(d).Placed < placed
			}
		}
	}
	return changed
}

// verifyTerms removes the open places of d, and adds those again that affinity and anti-affinity allow.
func verifyTerms(p *Placement, d *Demand, hosts []*Host) {
	if len(d.Avoids)+len(d.Joins) == 0 {
		return
	}
	open := make([]int32, len(hosts))
	for i, h := range hosts {
		open[i] = p.Open(h, d)
		p.Place(h, d, -open[i])
	}
	for i, h := range slices.Backward(hosts) {
		p.Place(h, d, min(open[i], p.Room(h, d, BetweenPods)))
	}
}

// verifySpreads removes the pods that exceed a skew when all places are taken. With several constraints, each place may also wait for
// another one to be taken first: if no pod can start, it removes them all.
func verifySpreads(p *Placement, d *Demand, hosts []*Host) {
	if !d.SpreadHard() {
		return
	}
	p.Visits -= len(p.Hosts)
	skews := p.NewSkews(d)
	for _, h := range hosts {
		if n := min(p.Open(h, d), -slackOn(h, skews)); n > 0 {
			p.Place(h, d, -n)
			Follow(skews, HostLoad{Host: h, Load: Load{Demand: d, Pods: -n}})
		}
	}
	if len(skews) < 2 || slices.ContainsFunc(skews, waitsForOthers) {
		return
	}
	p.Try(func() bool {
		hosts = slices.DeleteFunc(slices.Clone(hosts), func(h *Host) bool { return p.Open(h, d) == 0 })
		for _, h := range hosts {
			p.Place(h, d, -p.Open(h, d))
		}
		skews = p.NewSkews(d)
		return !slices.ContainsFunc(hosts, func(h *Host) bool { return slackOn(h, skews) > 0 })
	})
}

// waitsForOthers reports whether the constraint counts pending pods of other needs, which may have to start first.
func waitsForOthers(k *Skew) bool {
	for d := range k.Demands {
		if d != k.owner && d.Pending > 0 {
			return true
		}
	}
	return false
}
