package model

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/capacity"
)

// Pool is an offering in one of its domains, from which nodes can be launched. A plan may have 250,000 of them, so its size matters.
type Pool struct {
	PoolName
	// Unpaused: Setbacks.Paused applies to it only after it has had a setback.
	Unpaused     bool
	Index        int // in Problem.AllPools
	Offering     *capacity.Offering
	DomainLabels map[string]string
	Zone         int // in Problem.Zones
	Shape        *Shape
	// Price is what a node is billed. Cost compares new nodes: it includes Problem.NodePrice, and is higher if the pool is avoided or occupied.
	Price, Cost      float64
	Avoided, Prepaid bool
	// Failing: its machines have not become Ready lately.
	Failing bool
	// Closed: the cluster may launch no nodes there now.
	Closed bool
	// LastResort: the pool is failing, or other clusters have to give up its machines. Pods that rank it higher than others do not get it first.
	LastResort bool
	// Named: its nodes have the label offeringKey.
	Named bool
	// Available is the stock before the plan.
	Available int32
	// Tier: see SetTiers. That of a failing pool is 0, but its machines keep MachineTier.
	Tier, MachineTier int
	// covers are the pools that are not in the shortlist because of this one.
	covers []*Pool
	// Menu has the offering's Choices; nil if there are none. Choice is set in a copy of the pool whose nodes get other labels.
	Menu   *Menu
	Choice *Choice
	// Uses is how much of each of the cluster's limits a node uses. Pools share it.
	Uses []float64
	// Occupied is set if the nodes belong to other clusters, which have to give them up first.
	Occupied *Occupants
}

// Occupants are the pods of other clusters on the nodes of a pool. Only pods above their priority may get the nodes.
type Occupants struct {
	Priority int32
	// Idle: the machines have no pods.
	Idle bool
}

// AppendLabels appends the layers of a node's labels. Later ones override earlier ones.
func (pl *Pool) AppendLabels(layers []map[string]string) []map[string]string {
	layers = append(layers, newHostname, pl.Offering.Labels, pl.DomainLabels)
	if pl.Named {
		layers = append(layers, map[string]string{offeringKey: pl.OfferingName})
	}
	if pl.Choice != nil {
		layers = append(layers, pl.Choice.Labels)
	}
	return layers
}

// layerWith returns the layer that decides a label other than offeringKey. It lacks the label if the nodes do.
func (pl *Pool) layerWith(key string) map[string]string {
	var chosen map[string]string
	if pl.Choice != nil {
		chosen = pl.Choice.Labels
	}
	for _, labels := range [...]map[string]string{chosen, pl.DomainLabels, pl.Offering.Labels} {
		if _, has := labels[key]; has {
			return labels
		}
	}
	return newHostname
}

// Label returns a label of the pool's nodes.
func (pl *Pool) Label(key string) (value string, has bool) {
	value, has = pl.layerWith(key)[key]
	return value, has
}

// PoolName identifies a pool for the caller of Make.
type PoolName struct{ OfferingName, Domain string }

// Compare sorts by offering, then by domain.
func (a PoolName) Compare(b PoolName) int {
	return cmp.Or(cmp.Compare(a.OfferingName, b.OfferingName), cmp.Compare(a.Domain, b.Domain))
}

// newHostname is the host name label of nodes that do not exist yet. No existing node has this name.
var newHostname = map[string]string{HostnameKey: "~new"}

// offeringKey is the label with the name of a node's offering, for Profile.Exclusions. It is no valid label key, so no pod selects it.
const offeringKey = "~offering"

// Offered returns the pool with a name that is not occupied; nil if there is none. Of several, it returns the last.
func (p *Problem) Offered(name PoolName) (found *Pool) {
	i, _ := slices.BinarySearchFunc(p.AllPools, name, (*Pool).Compare)
	for ; i < len(p.AllPools) && p.AllPools[i].PoolName == name && p.AllPools[i].Occupied == nil; i++ {
		found = p.AllPools[i]
	}
	return found
}

// Siblings returns the pools of a pool's offering in all its domains. The caller must not modify the result.
func (p *Problem) Siblings(of *Pool) []*Pool {
	first := of.Index
	for first > 0 && p.AllPools[first-1].Offering == of.Offering {
		first--
	}
	end := of.Index + 1
	for end < len(p.AllPools) && p.AllPools[end].Offering == of.Offering {
		end++
	}
	return p.AllPools[first:end]
}

// setShapes sets the shapes of all pools.
func (p *Problem) setShapes(shapes *Shapes, capacityOf func(*capacity.Offering) Vector) {
	var layers []map[string]string
	var size Vector
	for i, pl := range p.AllPools {
		if i == 0 || pl.Offering != p.AllPools[i-1].Offering {
			size = capacityOf(pl.Offering)
		}
		layers = pl.AppendLabels(layers[:0])
		pl.Shape = shapes.Of(pl.Offering.Taints, size, layers...)
	}
}

// Fails reports whether the pool's nodes do not meet the requirement.
func (pl *Pool) Fails(r capacity.Requirement) bool { return !r.Matches(pl.layerWith(r.Key)) }

// Open reports whether pods of a priority may get nodes of the pool.
func (pl *Pool) Open(priority int32) bool {
	return pl.Occupied == nil || pl.Occupied.Priority < priority
}
