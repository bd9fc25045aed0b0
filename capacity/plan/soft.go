package plan

import "slices"

// While a plan saves nodes, pods with a soft spread constraint keep a second node and zone that cost no more than Cluster.PreferenceShare.

// cheapToSpread reports whether two nodes for all pods of d would cost at most PreferenceShare more than one.
func (m *mover) cheapToSpread(d *demand) bool {
	price := func(pods int32) float64 {
		least := maxCost
		for _, pl := range m.pools {
			if m.roomOnNew(pl.shape, d, forEmptyNode) >= pods {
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
