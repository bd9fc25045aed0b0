package plan

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/model/poollabels"
)

// pool is an offering in one of its domains, from which nodes can be launched. A plan may have 250,000 of them, so its size matters.
type pool struct {
	poolName
	index        int // in problem.all
	offering     *capacity.Offering
	domainLabels map[string]string
	zone         int // in problem.zones
	shape        *shape
	// price is what a node is billed. cost compares new nodes: it includes problem.nodePrice, and is higher if the pool is avoided or occupied.
	price, cost      float64
	avoided, prepaid bool
	// named: its nodes have the label offeringKey.
	named bool
	// available is the stock before the plan.
	available int32
	// tier: see setTiers. That of a failing pool is 0, but its machines keep machineTier.
	tier, machineTier int
	// covers are the pools that are not in the shortlist because of this one.
	covers []*pool
	// menu has the offering's Choices; nil if there are none. choice is set in a copy of the pool whose nodes get other labels.
	menu   *menu
	choice *choice
	// uses is how much of each of the cluster's limits a node uses. Pools share it.
	uses []float64
	// occupied is set if the nodes belong to other clusters, which have to give them up first.
	occupied *Occupied
}

// appendLabels appends the layers of a node's labels. Later ones override earlier ones.
func (pl *pool) appendLabels(layers []map[string]string) []map[string]string {
	layers = append(layers, newHostname, pl.offering.Labels, pl.domainLabels)
	if pl.named {
		layers = append(layers, map[string]string{offeringKey: pl.offeringName})
	}
	if pl.choice != nil {
		layers = append(layers, pl.choice.labels)
	}
	return layers
}

// layerWith returns the layer that decides a label other than offeringKey. It lacks the label if the nodes do.
func (pl *pool) layerWith(key string) map[string]string {
	var chosen map[string]string
	if pl.choice != nil {
		chosen = pl.choice.labels
	}
	for _, labels := range [...]map[string]string{chosen, pl.domainLabels, pl.offering.Labels} {
		if _, has := labels[key]; has {
			return labels
		}
	}
	return newHostname
}

func (pl *pool) label(key string) (value string, has bool) {
	value, has = pl.layerWith(key)[key]
	return value, has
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

// capacityOf returns the resources of an offering's nodes in the cluster.
func (p *problem) capacityOf(o *capacity.Offering) vector {
	if allocatable, differs := p.in.Allocatable[o.Name]; differs {
		return p.space.capacity(allocatable)
	}
	return p.space.capacity(o.Allocatable)
}

// offered returns the pool with a name that is not occupied; nil if there is none. Of several, it returns the last.
func (p *problem) offered(name poolName) (found *pool) {
	i, _ := slices.BinarySearchFunc(p.all, name, (*pool).compare)
	for ; i < len(p.all) && p.all[i].poolName == name && p.all[i].occupied == nil; i++ {
		found = p.all[i]
	}
	return found
}

// addPools adds the pools without their shapes, and returns the most that any node has of each resource.
func (p *problem) addPools(offerings []capacity.Offering) (largest vector) {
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
			pl.setCost(cmp.Or(d.Cost, o.Cost), p.nodePrice)
			dearest = max(dearest, pl.cost)
			for key := range poollabels.OfDomain(d) {
				p.geographic[key] = true
			}
			pl.zone = p.zoneOf(o.Labels, d.Labels)
			if !slices.Contains(closed, d.Name) {
				pl.available = max(0, d.Available)
			}
			pl.uses = p.limitUses.of(pl)
			p.all = append(p.all, pl)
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

// setShapes sets the shapes of all pools.
func (p *problem) setShapes(shapes *shapes) {
	var layers []map[string]string
	var size vector
	for i, pl := range p.all {
		if i == 0 || pl.offering != p.all[i-1].offering {
			size = p.capacityOf(pl.offering)
		}
		layers = pl.appendLabels(layers[:0])
		pl.shape = shapes.of(pl.offering.Taints, size, layers...)
	}
}

// occupiedPools returns a pool for each entry of Cluster.Occupied. dearest is the highest cost of a free node.
func (p *problem) occupiedPools(dearest float64) (pools []*pool) {
	occupied := slices.SortedFunc(slices.Values(p.in.Occupied), func(a, b Occupied) int {
		return cmp.Or(cmp.Compare(a.Priority, b.Priority), cmp.Compare(a.Machines, b.Machines))
	})
	priorities := 0 // how many different ones there were so far
	for i, o := range occupied {
		if i == 0 || o.Priority != occupied[i-1].Priority {
			priorities++
		}
		if free := p.offered(poolName{o.Offering, o.Domain}); free != nil && !slices.Contains(p.in.Closed[o.Offering], o.Domain) {
			pl := *free
			pl.occupied, pl.available, pl.cost = &o, o.Machines, pl.cost+dearest*occupiedFactor*float64(priorities)
			pl.tier = 0
			pools = append(pools, &pl)
		}
	}
	return pools
}

func (pl *pool) setCost(cost, nodePrice float64) {
	if pl.price, pl.prepaid = price(cost), isPrepaid(cost, pl.offering.Allocatable); pl.prepaid {
		pl.price = cost // price would make all sizes equal
	}
	if pl.cost = pl.price + nodePrice; pl.avoided {
		pl.cost = avoidedFactor*pl.price + nodePrice
	}
}

// fails reports whether the pool's nodes do not meet the requirement.
func (pl *pool) fails(r capacity.Requirement) bool { return !r.Matches(pl.layerWith(r.Key)) }

// open reports whether pods of a priority may get nodes of the pool.
func (pl *pool) open(priority int32) bool {
	return pl.occupied == nil || pl.occupied.Priority < priority
}
