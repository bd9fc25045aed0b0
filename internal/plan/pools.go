package plan

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/nodelabels"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/pricing"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// The functions in this file translate offerings to the pools of the model.

// occupiedFactor makes nodes of other clusters cost more than any free ones. The cost also grows with the priority of their pods.
const occupiedFactor = 1000

// avoidedFactor is how many times its price a node of a pool in Cluster.Avoided counts.
const avoidedFactor = 2

// failingFactor is how many times its price a node counts for each failure in Cluster.Failing.
const failingFactor = 100

// endsSoonerShare is how much more a node counts for each rank in Cluster.EndsSooner. It only breaks ties: it is just large enough for mathutil.CompareCosts.
const endsSoonerShare = 1e-8

func (c *Cluster) failures(pool *model.Pool) int { return c.Failing[pool.OfferingName][pool.Domain] }

// capacityOf returns the resources of an offering's nodes in the cluster.
func (p preparation) capacityOf(o *capacity.Offering) model.Vector {
	if allocatable, differs := p.in.Allocatable[o.Name]; differs {
		return p.Space.Capacity(allocatable)
	}
	return p.Space.Capacity(o.Allocatable)
}

// addPools adds the pools without their shapes, and returns the most that any node has of each resource.
func (p preparation) addPools(offerings []capacity.Offering) (largest model.Vector) {
	largest = make(model.Vector, len(p.Space.Names))
	p.TopologyKeys = map[string]bool{corev1.LabelTopologyZone: true}
	mostExpensive := 0.0
	named := slices.ContainsFunc(p.in.Needs, func(n podneeds.Need) bool { return len(n.Profile.Exclusions) > 0 })
	for i := range offerings {
		o := &offerings[i]
		closed := p.in.Closed[o.Name]
		avoided := p.in.Avoided[o.Name]
		for j, v := range p.capacityOf(o) {
			largest[j] = max(largest[j], v)
		}
		for _, d := range o.Domains {
			pool := &model.Pool{PoolName: model.PoolName{OfferingName: o.Name, Domain: d.Name}, Offering: o, DomainLabels: d.Labels,
				HasOfferingLabel: named, Avoided: slices.Contains(avoided, d.Name)}
			setCost(pool, cmp.Or(d.Cost, o.Cost), p.NodePrice)
			pool.Cost *= 1 + endsSoonerShare*float64(p.in.EndsSooner[o.Name])
			mostExpensive = max(mostExpensive, pool.Cost)
			for key := range nodelabels.OfDomain(d) {
				p.TopologyKeys[key] = true
			}
			pool.Zone = p.ZoneOf(o.Labels, d.Labels)
			pool.Unpaused = slices.Contains(p.in.Unpaused[o.Name], d.Name)
			pool.Closed = slices.Contains(closed, d.Name)
			if !pool.Closed {
				pool.Available = max(0, p.available(offerings, o, d))
			}
			pool.LimitUses = p.LimitUses.Of(pool)
			p.AllPools = append(p.AllPools, pool)
		}
	}
	p.Tiers = model.SetTiers(p.AllPools)
	for _, pool := range p.AllPools {
		pool.MachineTier = pool.Tier
		if failures := p.in.failures(pool); failures > 0 {
			pool.Cost *= failingFactor * float64(failures)
			pool.Failing = true
			pool.LastResort = true
			pool.Tier = 0
		}
	}
	byName := func(a, b *model.Pool) int { return a.Compare(b.PoolName) }
	slices.SortStableFunc(p.AllPools, byName)
	if occupied := p.occupiedPools(mostExpensive); len(occupied) > 0 {
		p.AllPools = append(p.AllPools, occupied...)
		slices.SortStableFunc(p.AllPools, byName)
	}
	for i, pool := range p.AllPools {
		pool.Index = i
	}
	p.linkStocks()
	return largest
}

// available returns the stock of an offering in a domain.
func (p preparation) available(offerings []capacity.Offering, o *capacity.Offering, in capacity.Domain) int32 {
	name, shares := p.in.SameStock[o.Name]
	if !shares {
		return in.Available
	}
	for i := range offerings {
		for _, d := range offerings[i].Domains {
			if offerings[i].Name == name && d.Name == in.Name {
				return d.Available
			}
		}
	}
	return 0
}

// linkStocks sets Problem.SameStock.
func (p preparation) linkStocks() {
	if len(p.in.SameStock) == 0 {
		return
	}
	p.SameStock = map[int][]int{}
	for _, pool := range p.AllPools {
		if pool.Closed || p.in.SameStock[pool.OfferingName] == "" {
			continue
		}
		at := p.in.stockOf(pool.PoolName)
		for _, other := range p.AllPools {
			if other == pool || other.Closed || p.in.stockOf(other.PoolName) != at || !ptr.Equal(other.Occupied, pool.Occupied) {
				continue
			}
			p.SameStock[pool.Index] = append(p.SameStock[pool.Index], other.Index)
			if other.PoolName == at { // the outer loop skips it
				p.SameStock[other.Index] = append(p.SameStock[other.Index], pool.Index)
			}
		}
	}
}

// withSameStock returns the entries, and a copy of each for every offering that shares its stock.
func (c *Cluster) withSameStock(own []Occupied) []Occupied {
	rows := slices.Clone(own)
	for _, name := range mathutil.SortedKeys(c.SameStock) {
		for _, o := range own {
			if o.Offering == c.SameStock[name] {
				o.Offering = name
				rows = append(rows, o)
			}
		}
	}
	return rows
}

// occupiedPools returns a pool for each entry of Cluster.Idle and Cluster.Occupied. mostExpensive is the highest cost of a free node.
func (p preparation) occupiedPools(mostExpensive float64) (pools []*model.Pool) {
	idle := p.in.withSameStock(p.in.Idle)
	occupied := slices.Concat(idle, slices.SortedFunc(slices.Values(p.in.withSameStock(p.in.Occupied)), func(a, b Occupied) int {
		return cmp.Or(cmp.Compare(a.Priority, b.Priority), cmp.Compare(a.Machines, b.Machines))
	}))
	priorities := 0 // how many different ones there were so far
	for i, o := range occupied {
		if i == 0 || o.Priority != occupied[i-1].Priority {
			priorities++
		}
		if free := p.PoolByName(model.PoolName{OfferingName: o.Offering, Domain: o.Domain}); free != nil && !free.Closed {
			pool := *free
			pool.Occupied = &model.Occupants{Priority: o.Priority, Idle: i < len(idle)}
			pool.Available = o.Machines
			pool.Cost += mostExpensive * occupiedFactor * float64(priorities)
			if !pool.Occupied.Idle || !pool.Prepaid {
				pool.LastResort = true
				pool.Tier = 0
			}
			pools = append(pools, &pool)
		}
	}
	return pools
}

func setCost(pool *model.Pool, cost, nodePrice float64) {
	pool.Price = mathutil.Price(cost)
	pool.Prepaid = pricing.IsToken(cost, pool.Offering.Allocatable)
	if pool.Prepaid {
		pool.Price = cost // mathutil.Price would make all sizes cost the same
	}
	pool.Cost = pool.Price + nodePrice
	if pool.Avoided {
		pool.Cost = avoidedFactor*pool.Price + nodePrice
	}
}

// usedBy returns how much of the limit a node of the pool uses.
func (l *Limit) usedBy(pool *model.Pool) float64 {
	switch {
	case l.Offering != "" && l.Offering != pool.Offering.Name:
		return 0
	case slices.ContainsFunc(l.Requirements, pool.Fails):
		return 0
	case l.Unit == UnitCapacity && pool.Offering.Capacity[l.Resource] > 0:
		return float64(pool.Offering.Capacity[l.Resource])
	case l.Unit == UnitResource, l.Unit == UnitCapacity:
		return float64(pool.Offering.Allocatable[l.Resource])
	case l.Unit == UnitCost:
		return pool.Price
	}
	return 1
}
