package plan

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// pool is an offering in one of its domains, from which nodes can be launched.
type pool struct {
	poolName
	index    int // in problem.all
	offering *capacity.Offering
	labels   []map[string]string // later ones override earlier ones
	zone     int                 // in problem.zones
	capacity vector
	shape    *shape
	// price is what a node is billed. cost compares new nodes: it includes problem.nodePrice, and is higher if the pool is avoided or occupied.
	price, cost      float64
	avoided, prepaid bool
	// tier: see setTiers. That of a failing pool is 0, but its machines keep machineTier.
	tier, machineTier int
	// covers are the pools that are not in the shortlist because of this one.
	covers []*pool
	// menu has the offering's Choices; nil if there are none. choice is set in a copy of the pool whose nodes get other labels.
	menu   *menu
	choice *choice
	// available is the stock before the plan.
	available int32
	// uses is how much of each of the cluster's limits a node uses.
	uses []float64
	// occupied is set if the nodes belong to other clusters, which have to give them up first.
	occupied *Occupied
}

type poolName struct{ offeringName, domain string }

func (a poolName) compare(b poolName) int {
	return cmp.Or(cmp.Compare(a.offeringName, b.offeringName), cmp.Compare(a.domain, b.domain))
}

// newHostname is the host name label of nodes that do not exist yet. No existing node has this name.
var newHostname = map[string]string{hostnameKey: "~new"}

// offeringKey is the label with the name of a node's offering, for Profile.Exclusions. It is no valid label key, so no pod selects it.
const offeringKey = "~offering"

// occupiedFactor makes nodes of other clusters cost more than any free ones. The cost also grows with the priority of their pods.
const occupiedFactor = 1000

// avoidedFactor is how many times its price a node of a pool in Cluster.Avoided counts.
const avoidedFactor = 2

// failingFactor is how many times its price a node counts for each failure in Cluster.Failing.
const failingFactor = 100

func (p *problem) failures(pl *pool) int { return p.in.Failing[pl.offeringName][pl.domain] }

// addPools adds the pools without their shapes, and returns the most that any node has of each resource.
func (p *problem) addPools(offerings []capacity.Offering) (largest vector) {
	largest, p.offered = make(vector, len(p.space.names)), make(map[poolName]*pool, 3*len(offerings))
	p.geographic = map[string]bool{corev1.LabelTopologyZone: true}
	dearest, named := 0.0, slices.ContainsFunc(p.in.Needs, func(n capacity.Need) bool { return len(n.Profile.Exclusions) > 0 })
	for i := range offerings {
		o := &offerings[i]
		allocatable, differs := p.in.Allocatable[o.Name]
		if !differs {
			allocatable = o.Allocatable
		}
		capacity, closed, avoided := p.space.capacity(allocatable), p.in.Closed[o.Name], p.in.Avoided[o.Name]
		for j, v := range capacity {
			largest[j] = max(largest[j], v)
		}
		for _, d := range o.Domains {
			pl := &pool{poolName: poolName{o.Name, d.Name}, offering: o, capacity: capacity, avoided: slices.Contains(avoided, d.Name)}
			pl.setCost(cmp.Or(d.Cost, o.Cost), p.nodePrice)
			dearest = max(dearest, pl.cost)
			pl.labels = []map[string]string{newHostname, o.Labels, d.Labels}
			for key := range d.Labels {
				p.geographic[key] = true
			}
			if named {
				pl.labels = append(pl.labels, map[string]string{offeringKey: o.Name})
			}
			pl.zone = p.zoneOf(pl.labels...)
			if !slices.Contains(closed, d.Name) {
				pl.available = max(0, d.Available)
			}
			pl.setUses(p.in.Limits)
			p.all, p.offered[pl.poolName] = append(p.all, pl), pl
		}
	}
	p.tiers = setTiers(p.all)
	for _, pl := range p.all {
		pl.machineTier = pl.tier
		if failures := p.failures(pl); failures > 0 {
			pl.cost *= failingFactor * float64(failures)
			pl.tier = 0
		}
	}
	p.addOccupied(dearest)
	slices.SortStableFunc(p.all, func(a, b *pool) int { return a.compare(b.poolName) })
	for i, pl := range p.all {
		pl.index = i
	}
	return largest
}

// addOccupied adds a pool for each entry of Cluster.Occupied. dearest is the highest cost of a free node.
func (p *problem) addOccupied(dearest float64) {
	occupied := slices.SortedFunc(slices.Values(p.in.Occupied), func(a, b Occupied) int {
		return cmp.Or(cmp.Compare(a.Priority, b.Priority), cmp.Compare(a.Machines, b.Machines))
	})
	priorities := 0 // how many different ones there were so far
	for i, o := range occupied {
		if i == 0 || o.Priority != occupied[i-1].Priority {
			priorities++
		}
		if free := p.offered[poolName{o.Offering, o.Domain}]; free != nil && !slices.Contains(p.in.Closed[o.Offering], o.Domain) {
			pl := *free
			pl.occupied, pl.available, pl.cost = &o, o.Machines, pl.cost+dearest*occupiedFactor*float64(priorities)
			pl.tier = 0
			p.all = append(p.all, &pl)
		}
	}
}

func (pl *pool) setCost(cost, nodePrice float64) {
	if pl.price, pl.prepaid = price(cost), isPrepaid(cost, pl.offering.Allocatable); pl.prepaid {
		pl.price = cost // price would make all sizes equal
	}
	if pl.cost = pl.price + nodePrice; pl.avoided {
		pl.cost = avoidedFactor*pl.price + nodePrice
	}
}

func (pl *pool) setUses(limits []Limit) {
	pl.uses = make([]float64, len(limits))
	for j := range limits {
		pl.uses[j] = limits[j].usedBy(pl)
	}
}

// fails reports whether the pool's nodes do not meet the requirement.
func (pl *pool) fails(r capacity.Requirement) bool {
	for _, labels := range slices.Backward(pl.labels) {
		if _, has := labels[r.Key]; has {
			return !r.Matches(labels)
		}
	}
	return !r.Matches(nil)
}

// open reports whether pods of a priority may get nodes of the pool.
func (pl *pool) open(priority int32) bool {
	return pl.occupied == nil || pl.occupied.Priority < priority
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
