package plan

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/model/poollabels"
)

// The functions in this file translate offerings to the pools of the model.

// occupiedFactor makes nodes of other clusters cost more than any free ones. The cost also grows with the priority of their pods.
const occupiedFactor = 1000

// avoidedFactor is how many times its price a node of a pool in Cluster.Avoided counts.
const avoidedFactor = 2

// failingFactor is how many times its price a node counts for each failure in Cluster.Failing.
const failingFactor = 100

func (c *Cluster) failures(pl *pool) int { return c.Failing[pl.offeringName][pl.domain] }

// capacityOf returns the resources of an offering's nodes in the cluster.
func (p preparation) capacityOf(o *capacity.Offering) vector {
	if allocatable, differs := p.in.Allocatable[o.Name]; differs {
		return p.space.capacity(allocatable)
	}
	return p.space.capacity(o.Allocatable)
}

// addPools adds the pools without their shapes, and returns the most that any node has of each resource.
func (p preparation) addPools(offerings []capacity.Offering) (largest vector) {
	largest = make(vector, len(p.space.names))
	p.geographic = map[string]bool{corev1.LabelTopologyZone: true}
	dearest, named := 0.0, slices.ContainsFunc(p.in.Needs, func(n capacity.Need) bool { return len(n.Profile.Exclusions) > 0 })
	for i := range offerings {
		o := &offerings[i]
		closed, avoided := p.in.Closed[o.Name], p.in.Avoided[o.Name]
		for j, v := range p.capacityOf(o) {
			largest[j] = max(largest[j], v)
		}
		for _, d := range o.Domains {
			pl := &pool{poolName: poolName{o.Name, d.Name}, offering: o, domainLabels: d.Labels, named: named, avoided: slices.Contains(avoided, d.Name)}
			setCost(pl, cmp.Or(d.Cost, o.Cost), p.nodePrice)
			dearest = max(dearest, pl.cost)
			for key := range poollabels.OfDomain(d) {
				p.geographic[key] = true
			}
			pl.zone = p.zoneOf(o.Labels, d.Labels)
			pl.closed = slices.Contains(closed, d.Name)
			if !pl.closed {
				pl.available = max(0, d.Available)
			}
			pl.uses = p.limitUses.of(pl)
			p.all = append(p.all, pl)
		}
	}
	p.tiers = setTiers(p.all)
	for _, pl := range p.all {
		pl.machineTier = pl.tier
		if failures := p.in.failures(pl); failures > 0 {
			pl.cost *= failingFactor * float64(failures)
			pl.tier = 0
		}
	}
	byName := func(a, b *pool) int { return a.compare(b.poolName) }
	slices.SortStableFunc(p.all, byName)
	if occupied := p.occupiedPools(dearest); len(occupied) > 0 {
		p.all = append(p.all, occupied...)
		slices.SortStableFunc(p.all, byName)
	}
	for i, pl := range p.all {
		pl.index = i
	}
	return largest
}

// occupiedPools returns a pool for each entry of Cluster.Occupied. dearest is the highest cost of a free node.
func (p preparation) occupiedPools(dearest float64) (pools []*pool) {
	occupied := slices.SortedFunc(slices.Values(p.in.Occupied), func(a, b Occupied) int {
		return cmp.Or(cmp.Compare(a.Priority, b.Priority), cmp.Compare(a.Machines, b.Machines))
	})
	priorities := 0 // how many different ones there were so far
	for i, o := range occupied {
		if i == 0 || o.Priority != occupied[i-1].Priority {
			priorities++
		}
		if free := p.offered(poolName{o.Offering, o.Domain}); free != nil && !free.closed {
			pl := *free
			pl.occupied = &occupants{priority: o.Priority}
			pl.available = o.Machines
			pl.cost += dearest * occupiedFactor * float64(priorities)
			pl.tier = 0
			pools = append(pools, &pl)
		}
	}
	return pools
}

func setCost(pl *pool, cost, nodePrice float64) {
	pl.price, pl.prepaid = price(cost), isPrepaid(cost, pl.offering.Allocatable)
	if pl.prepaid {
		pl.price = cost // price would make all sizes equal
	}
	pl.cost = pl.price + nodePrice
	if pl.avoided {
		pl.cost = avoidedFactor*pl.price + nodePrice
	}
}

// usedBy returns how much of the limit a node of the pool uses.
func (l *Limit) usedBy(pl *pool) float64 {
	switch {
	case l.Offering != "" && l.Offering != pl.offering.Name:
		return 0
	case slices.ContainsFunc(l.Requirements, pl.fails):
		return 0
	case l.Unit == UnitCapacity && pl.offering.Capacity[l.Resource] > 0:
		return float64(pl.offering.Capacity[l.Resource])
	case l.Unit == UnitResource, l.Unit == UnitCapacity:
		return float64(pl.offering.Allocatable[l.Resource])
	case l.Unit == UnitCost:
		return pl.price
	}
	return 1
}
