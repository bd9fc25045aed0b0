package plan

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// Pods with a soft spread constraint get at least two nodes and two zones, if that costs no more than Cluster.PreferenceShare.

// spreadSoftly changes nodes that the plan adds, for pods that would all be in one zone or on one node. It reports whether it changed any.
func spreadSoftly(p *placer) (changed bool) {
	// verify checks no rule without a survey, and never those of a gang.
	unverified := !surveyed(p.placement) || slices.ContainsFunc(p.demands, func(d *demand) bool { return d.unit.minCount > 0 && d.ruled() && d.tiedToDomain })
	fixed := func(d *demand) bool { return d.unit.gang() || len(d.joins) > 0 || d.tiedToDomain && unverified }
	for _, d := range p.demands {
		if len(d.soft) == 0 || p.of(d).placed < 2 || len(p.addedHosts()) == 0 || !p.spend(len(p.hosts)) {
			continue
		}
		zones, hosts := p.reach(d)
		own := slices.DeleteFunc(slices.Clone(p.addedHosts()), func(h *host) bool { return h.podsOf(d) == 0 })
		if zones > 1 || len(own) == 0 {
			continue
		}
		more := 0.0
		for _, h := range own {
			more += (h.cost - p.nodePrice) * p.in.PreferenceShare
		}
		last, better := own[len(own)-1], func() bool { z, h := p.reach(d); return z > zones || h > hosts }
		if !last.claimed() && !last.has(fixed) {
			changed = divide(p, last, d, more, better) || changed
		}
	}
	return changed
}

// divide moves a part of the pods of an added host to another zone, or else to another node, if the price rises by at most more and the result is better.
func divide(p *placer, h *host, d *demand, more float64, better func() bool) bool {
	zone := h.shape.labels[corev1.LabelTopologyZone]
	for _, elsewhere := range []bool{true, false} {
		for _, parts := range []int32{1, 2, 3, 4, h.podsOf(d)} {
			if p.try(func() bool {
				limit := h.cost - p.nodePrice + more
				p.buy(-1, h)
				rest, part := p.empty(h), []load(nil)
				for i, l := range rest {
					if n := l.pods / parts; n > 0 && (l.demand == d || !l.demand.ruled() && !l.demand.tiedToHost || parts == 1) {
						part, rest[i].pods = append(part, load{l.demand, n}), l.pods-n
					}
				}
				limit -= addCheapest(p, part, func(pl *pool) bool {
					return pl.tier >= h.tier && elsewhere == (pl.shape.labels[corev1.LabelTopologyZone] != zone)
				})
				limit -= addCheapest(p, rest, func(pl *pool) bool { return pl.tier >= h.tier && pl.zone == h.zone })
				p.buy(1, h)
				p.dropEmpty()
				return limit >= -tiny && better() && !verify(p.placement)
			}) {
				return true
			}
		}
	}
	return false
}

// addCheapest adds the cheapest node for all loads from the pools for which use returns true. It returns its price; maxCost if there is none.
func addCheapest(p *placer, loads []load, use func(*pool) bool) float64 {
	if loads = slices.DeleteFunc(slices.Clone(loads), func(l load) bool { return l.pods == 0 }); len(loads) == 0 {
		return 0
	}
	var best *pool
	for pl := range launchablePools(p.placement, loads...) {
		if pl.occupied != nil || !use(pl) || !p.spend(1) ||
			best != nil && (pl.cost > best.cost || pl.cost == best.cost && p.inZone[pl.zone] >= p.inZone[best.zone]) {
			continue
		}
		draft := newHost(pl)
		if !slices.ContainsFunc(loads, func(l load) bool {
			pods, _ := p.expectedOf(pl, l.demand)
			fits := min(pods, p.room(draft, l.demand)) >= l.pods
			draft.put(l.demand, l.pods)
			return !fits
		}) {
			best = pl
		}
	}
	if best == nil {
		return maxCost
	}
	h := p.add(best)
	h.chosen = true
	p.placeLoads(h, loads)
	return best.cost - p.nodePrice
}

// cheapToSpread reports whether two nodes for all pods of d would cost at most PreferenceShare more than one.
func (m *mover) cheapToSpread(d *demand) bool {
	price := func(pods int32) float64 {
		least := maxCost
		for _, pl := range m.pools {
			if m.perNode(pl.shape, d, pl.shape.room) >= pods {
				least = min(least, pl.cost-m.nodePrice)
			}
		}
		return least
	}
	m.spend(len(m.pools))
	return d.Count > 1 && price(d.Count/2)+price(d.Count-d.Count/2) <= (1+m.in.PreferenceShare)*price(d.Count)+tiny
}

// keepsSpread calls move, and reports whether it succeeds without taking the second zone or node from pods of the loads that can have it cheaply.
func (m *mover) keepsSpread(loads []load, move func() bool) bool {
	before := map[*demand]int{}
	for _, l := range loads {
		if d := l.demand; len(d.soft) > 0 {
			zones, hosts := m.reach(d)
			before[d] = zones + hosts
		}
	}
	return move() && !slices.ContainsFunc(loads, func(l load) bool {
		if before[l.demand] <= 2 {
			return false
		}
		zones, hosts := m.reach(l.demand)
		return zones+hosts < before[l.demand] && m.cheapToSpread(l.demand)
	})
}
