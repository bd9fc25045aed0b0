package plan

import "slices"

const (
	// spreadPremium is how much more a spot node may cost in order to be in another pool than most nodes of its pods.
	spreadPremium = 0.15
	// minSpotExchange is minExchange for a spot machine. It is more than spreadPremium and alternativePremium together add to a price, so
	// a consolidation undoes neither.
	minSpotExchange = 1.0 / 3
)

// exposure counts the nodes of each demand that one interruption may take. Gangs are left out: they fail with any of their nodes, so more
// pools would only add to their risk.
type exposure []exposed

// exposed has the number of a demand's nodes, and that of its spot nodes by pool.index and by zone.
type exposed struct {
	nodes          int32
	inPool, inZone map[int]int32
}

// half is how many of the nodes may be in one pool.
func (e *exposed) half() int32 { return (e.nodes + 1) / 2 }

func newExposure(p *placement) exposure {
	all := make(exposure, len(p.demands))
	for _, h := range p.addedHosts() {
		for _, l := range h.loads {
			if e := &all[l.demand.index]; h.spot() && e.inPool == nil && l.demand.unit.minCount == 0 {
				e.inPool, e.inZone = map[int]int32{}, map[int]int32{}
			}
		}
	}
	for _, h := range p.hosts {
		all.count(h, 1)
	}
	return all
}

// of returns the entries of the host's demands that get new spot nodes.
func (all exposure) of(h *host) (list []*exposed) {
	for _, l := range h.loads {
		if e := &all[l.demand.index]; e.inPool != nil {
			list = append(list, e)
		}
	}
	return list
}

func (all exposure) count(h *host, n int32) {
	for _, e := range all.of(h) {
		if e.nodes += n; h.spot() {
			e.inPool[h.pool.index] += n
			e.inZone[h.pool.zone] += n
		}
	}
}

// crowding is higher the more of the demands would have over half of their nodes in the pool with one more node there. The zone counts, too,
// as the provider may choose the same alternative for all launches in a zone.
func crowding(demands []*exposed, pl *pool) (n int) {
	for _, e := range demands {
		if e.inPool[pl.index] > e.nodes/2 {
			n += 2
		}
		if e.inZone[pl.zone] > e.nodes/2 {
			n++
		}
	}
	return n
}

// spreadSpot moves added spot nodes out of crowded pools. It reports whether it has moved any.
func spreadSpot(p *placement) (changed bool) {
	if !slices.ContainsFunc(p.addedHosts(), mayChangePool) {
		return false
	}
	// A node in a further zone is a new domain for the spread constraints of other pods.
	for _, anyZone := range []bool{true, false} {
		pass := func() bool {
			changed = leaveCrowdedPools(p, anyZone)
			return true
		}
		if p.improve(revision{pack: pass, guards: []guard{p.breaksNoRule()}}) {
			return changed
		}
	}
	return false
}

func mayChangePool(h *host) bool {
	return h.added() && h.spot() && !h.claimed() && !h.spread && len(h.trial) == 0 && !h.has(func(d *demand) bool { return d.unit.minCount > 0 })
}

func leaveCrowdedPools(p *placement, anyZone bool) (changed bool) {
	exposure := newExposure(p)
	pools := slices.DeleteFunc(slices.Clone(p.all), func(pl *pool) bool { return !pl.offering.Spot || pl.avoided || pl.occupied != nil })
	for i, h := range p.hosts {
		if !mayChangePool(h) {
			continue
		}
		exposure.count(h, -1)
		if demands := exposure.of(h); crowding(demands, h.pool) > 0 {
			worst := (1 + spreadPremium + tiny) * priceWithMinValues(p, h.pool, h)
			choose := func() *pool { return leastCrowded(p, h, demands, pools, anyZone, worst) }
			changed = p.improve(p.changingPool(i, choose)) || changed
		}
		assign(p, &p.hosts[i].spread, true)
		exposure.count(p.hosts[i], 1)
	}
	return changed
}

// leastCrowded returns the least crowded pool for h within the premium, and of these the cheapest; nil if none is less crowded than its own.
// demands do not count h. worst is the most that the node may cost because of MinValues.
func leastCrowded(p *placement, h *host, demands []*exposed, pools []*pool, anyZone bool, worst float64) (best *pool) {
	least := crowding(demands, h.pool)
	needed, limit := h.needed(), (1+spreadPremium+tiny)*h.pool.price
	for _, pl := range pools {
		if pl.price > limit || pl.tier != h.tier || !anyZone && pl.zone != h.zone || !needed.within(pl.shape.capacity) {
			continue
		}
		n := crowding(demands, pl)
		if n > least || n == least && (best == nil || pl.price >= best.price) {
			continue
		}
		pl = h.pool.choice.apply(pl)
		if p.launchable(pl) > 0 && mayReplace(p, pl, h) && priceWithMinValues(p, pl, h) <= worst {
			best, least = pl, n
		}
	}
	return best
}

// keepsSpotApart guards that no load that leaves a spot machine is then on several machines that are all in one other spot pool.
func keepsSpotApart(p *placement, from *host, loads []load) guard {
	gathered := func(l load) bool {
		var only *pool
		nodes := 0
		for _, h := range p.hosts {
			if h.podsOf(l.demand) == 0 {
				continue
			}
			if h.added() || !h.spot() || h.pool == from.pool || only != nil && h.pool != only {
				return false
			}
			only, nodes = h.pool, nodes+1
		}
		return nodes > 1
	}
	return func(outcome) bool { return from.added() || !from.spot() || !slices.ContainsFunc(loads, gathered) }
}
