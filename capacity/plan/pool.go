package plan

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/capacity"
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
	// closed: the cluster may launch no nodes there now.
	closed bool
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
	occupied *occupants
}

// occupants are the pods of other clusters on the nodes of a pool. Only pods above their priority may get the nodes.
type occupants struct{ priority int32 }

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

// offered returns the pool with a name that is not occupied; nil if there is none. Of several, it returns the last.
func (p *problem) offered(name poolName) (found *pool) {
	i, _ := slices.BinarySearchFunc(p.all, name, (*pool).compare)
	for ; i < len(p.all) && p.all[i].poolName == name && p.all[i].occupied == nil; i++ {
		found = p.all[i]
	}
	return found
}

// setShapes sets the shapes of all pools.
func (p *problem) setShapes(shapes *shapes, capacityOf func(*capacity.Offering) vector) {
	var layers []map[string]string
	var size vector
	for i, pl := range p.all {
		if i == 0 || pl.offering != p.all[i-1].offering {
			size = capacityOf(pl.offering)
		}
		layers = pl.appendLabels(layers[:0])
		pl.shape = shapes.of(pl.offering.Taints, size, layers...)
	}
}

// fails reports whether the pool's nodes do not meet the requirement.
func (pl *pool) fails(r capacity.Requirement) bool { return !r.Matches(pl.layerWith(r.Key)) }

// open reports whether pods of a priority may get nodes of the pool.
func (pl *pool) open(priority int32) bool {
	return pl.occupied == nil || pl.occupied.priority < priority
}
