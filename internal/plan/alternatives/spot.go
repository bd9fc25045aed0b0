package alternatives

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

const (
	// spreadPremium is how much more a spot node may cost in order to be in another pool than most nodes of its pods.
	spreadPremium = 0.15
	// MinSpotExchange is the least part of a spot machine's cost that has to be saved if new machines replace it. It is more than
	// spreadPremium and alternativePremium together add to a price, so a consolidation undoes neither.
	MinSpotExchange = 1.0 / 3
)

// exposure counts the nodes of each demand that one interruption may take. Gangs are left out: they fail with any of their nodes, so more
// pools would only add to their risk.
type exposure []exposed

// exposed has the number of a demand's nodes, and that of its spot nodes by Pool.Index and by zone. A launch counts in each pool that
// it may get.
type exposed struct {
	nodes          int32
	inPool, inZone map[int]int32
}

// half is how many of the nodes may be in one pool.
func (e *exposed) half() int32 { return (e.nodes + 1) / 2 }

// most returns the highest number of nodes in one of the pools.
func (e *exposed) most(pools []*model.Pool) (nodes int32) {
	for _, pl := range pools {
		nodes = max(nodes, e.inPool[pl.Index])
	}
	return nodes
}

// add counts n nodes that may be in any of the pools.
func (e *exposed) add(pools []*model.Pool, n int32) {
	for _, pl := range pools {
		e.inPool[pl.Index] += n
	}
}

func newExposure(p *model.Placement) exposure {
	all := make(exposure, len(p.Demands))
	for _, h := range p.AddedHosts() {
		for _, l := range h.Loads {
			if e := &all[l.Demand.Index]; h.Spot() && e.inPool == nil && l.Demand.Unit.MinCount == 0 {
				e.inPool = map[int]int32{}
				e.inZone = map[int]int32{}
			}
		}
	}
	for _, h := range p.Hosts {
		all.count(p, h, 1)
	}
	return all
}

// of returns the entries of the host's demands that get new spot nodes.
func (all exposure) of(h *model.Host) (list []*exposed) {
	for _, l := range h.Loads {
		if e := &all[l.Demand.Index]; e.inPool != nil {
			list = append(list, e)
		}
	}
	return list
}

func (all exposure) count(p *model.Placement, h *model.Host, n int32) {
	for _, e := range all.of(h) {
		e.nodes += n
		if h.Spot() {
			e.add(possiblePools(p, h, h.Pool), n)
			e.inZone[h.Pool.Zone] += n
		}
	}
}

// crowding is higher the more of the demands would have over half of their nodes in one pool if h were planned in pl. The zone counts, too,
// as the provider may choose the same alternative for all launches in a zone.
func crowding(p *model.Placement, demands []*exposed, h *model.Host, pl *model.Pool) (n int) {
	pools := possiblePools(p, h, pl)
	for _, e := range demands {
		if e.most(pools) > e.nodes/2 {
			n += 2
		}
		if e.inZone[pl.Zone] > e.nodes/2 {
			n++
		}
	}
	return n
}

// SpreadSpot moves added spot nodes out of crowded pools. It reports whether it has moved any.
func SpreadSpot(p *model.Placement) (changed bool) {
	if !slices.ContainsFunc(p.AddedHosts(), mayChangePool) {
		return false
	}
	// A node in a further zone is a new domain for the spread constraints of other pods.
	for _, anyZone := range []bool{true, false} {
		pass := func() bool {
			changed = leaveCrowdedPools(p, anyZone)
			return true
		}
		if p.Improve(model.Revision{Pack: pass, Guards: []model.Guard{p.KeepsRulesBetweenPods()}}) {
			return changed
		}
	}
	return false
}

func mayChangePool(h *model.Host) bool {
	return h.Added() && h.Spot() && !h.Claimed() && !h.Spread && len(h.Trial) == 0 && !h.Has(func(d *model.Demand) bool { return d.Unit.MinCount > 0 })
}

func leaveCrowdedPools(p *model.Placement, anyZone bool) (changed bool) {
	exposure := newExposure(p)
	pools := slices.DeleteFunc(slices.Clone(p.AllPools), func(pl *model.Pool) bool { return !pl.Offering.Spot || pl.Avoided || pl.Occupied != nil })
	for i, h := range p.Hosts {
		if !mayChangePool(h) {
			continue
		}
		exposure.count(p, h, -1)
		if demands := exposure.of(h); crowding(p, demands, h, h.Pool) > 0 {
			worst := (1 + spreadPremium + mathutil.Tiny) * priceWithMinValues(p, h.Pool, h)
			choose := func() *model.Pool { return leastCrowded(p, h, demands, pools, anyZone, worst) }
			changed = p.Improve(p.ChangingPool(i, choose)) || changed
		}
		model.Assign(p, &p.Hosts[i].Spread, true)
		exposure.count(p, p.Hosts[i], 1)
	}
	return changed
}

// leastCrowded returns the least crowded pool for h within the premium, and of these the cheapest; nil if none is less crowded than its own.
// demands do not count h. worst is the most that the node may cost because of MinValues.
func leastCrowded(p *model.Placement, h *model.Host, demands []*exposed, pools []*model.Pool, anyZone bool, worst float64) (best *model.Pool) {
	least := crowding(p, demands, h, h.Pool)
	needed := h.Needed()
	limit := (1 + spreadPremium + mathutil.Tiny) * h.Pool.Price
	if h.MaxPrice > 0 {
		limit = min(limit, h.MaxPrice)
	}
	for _, pl := range pools {
		if pl.Price > limit || pl.Tier != h.Tier || (!anyZone && pl.Zone != h.Zone) || !needed.Within(pl.Shape.Capacity) {
			continue
		}
		n := crowding(p, demands, h, pl)
		if n > least || (n == least && (best == nil || pl.Price >= best.Price)) {
			continue
		}
		pl = h.Pool.Choice.Apply(pl)
		if p.Launchable(pl) > 0 && MayReplace(p, pl, h) && priceWithMinValues(p, pl, h) <= worst {
			best = pl
			least = n
		}
	}
	return best
}

// KeepsSpotApart guards that no load that leaves a spot machine is then on several machines that are all in one other spot pool.
func KeepsSpotApart(p *model.Placement, from *model.Host, loads []model.Load) model.Guard {
	gathered := func(l model.Load) bool {
		var only *model.Pool
		nodes := 0
		for h := range p.PlacesOf(l.Demand) {
			if h.Added() || !h.Spot() || h.Pool == from.Pool || (only != nil && h.Pool != only) {
				return false
			}
			only = h.Pool
			nodes++
		}
		return nodes > 1
	}
	return func(model.Outcome) bool { return !from.Spot() || !slices.ContainsFunc(loads, gathered) }
}
