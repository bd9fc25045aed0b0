package plan

import "slices"

// While a plan saves nodes, pods with a soft spread constraint keep a second node and zone that cost no more than Cluster.PreferenceShare.

// cheapToSpread reports whether two nodes for all pods of d would cost at most PreferenceShare more than one.
func cheapToSpread(p *placement, d *demand) bool {
	price := func(pods int32) float64 {
		least := maxCost
		for _, pl := range p.pools {
			if p.roomOnNew(pl.shape, d, forEmptyNode) >= pods {
				least = min(least, pl.cost-p.nodePrice)
			}
		}
		return least
	}
	p.spend(len(p.pools))
	return d.Count > 1 && price(d.Count/2)+price(d.Count-d.Count/2) <= (1+p.in.PreferenceShare)*price(d.Count)+tiny
}

// keepsCheapSpreads guards that pods of the loads do not lose a second zone or node that they can have cheaply.
func keepsCheapSpreads(p *placement, loads []load) guard {
	before := map[*demand]int{}
	for _, l := range loads {
		if d := l.demand; len(d.soft) > 0 {
			zones, hosts := p.reach(d)
			before[d] = zones + hosts
		}
	}
	narrowed := func(l load) bool {
		if before[l.demand] <= 2 {
			return false
		}
		zones, hosts := p.reach(l.demand)
		return zones+hosts < before[l.demand] && cheapToSpread(p, l.demand)
	}
	return func(outcome) bool { return !slices.ContainsFunc(loads, narrowed) }
}
