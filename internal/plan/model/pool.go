package model

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/capacity"
)

// Pool is an offering in one of its domains, from which nodes can be launched. A plan may have 250,000 of them, so its size matters.
type Pool struct {
	PoolName
	// Unpaused is true if Backoffs.Paused applies to the pool only once the need has a back-off for it.
	Unpaused     bool
	Index        int // in Problem.AllPools
	Offering     *capacity.Offering
	DomainLabels map[string]string
	Zone         int // in Problem.Zones
	Shape        *Shape
	// Price is what a node is billed. Cost compares new nodes: it includes Problem.NodePrice, and is higher if the pool is avoided or occupied.
	Price, Cost      float64
	Avoided, Prepaid bool
	// Failing is true if the pool's machines have not become Ready lately.
	Failing bool
	// Closed is true if the cluster may launch no nodes in the pool now.
	Closed bool
	// LastResort is true if the pool is failing, or if other clusters have to give up its machines. It then comes last, even for pods that rank it highest.
	LastResort bool
	// HasOfferingLabel is true if the pool's nodes have the label offeringKey.
	HasOfferingLabel bool
	// Available is the stock before the plan.
	Available int32
	// Tier is set by SetTiers. A failing pool has the tier 0, but its machines keep MachineTier.
	Tier, MachineTier int
	// covers has the pools that the shortlist leaves out because this one is as good.
	covers []*Pool
	// LabelOptions has the offering's Choices; nil if there are none. Choice is set in a copy of the pool whose nodes get other labels.
	LabelOptions *LabelOptions
	Choice       *LabelChoice
	// LimitUses is how much of each of the cluster's limits a node uses. Pools share the slice.
	LimitUses []float64
	// Occupied is set if the nodes belong to other clusters, which have to give them up first.
	Occupied *Occupants
}

// Occupants are the pods of other clusters on the nodes of a pool. Only pods above their priority may get the nodes.
type Occupants struct {
	Priority int32
	// Idle is true if the machines have no pods.
	Idle bool
}

// AppendLabels appends the layers of a node's labels. Later ones override earlier ones.
func (pool *Pool) AppendLabels(layers []map[string]string) []map[string]string {
	layers = append(layers, newHostname, pool.Offering.Labels, pool.DomainLabels)
	if pool.HasOfferingLabel {
		layers = append(layers, map[string]string{offeringKey: pool.OfferingName})
	}
	if pool.Choice != nil {
		layers = append(layers, pool.Choice.Labels)
	}
	return layers
}

// layerWith returns the layer of labels that decides the value of a key other than offeringKey. If the nodes lack the label, so does the layer.
func (pool *Pool) layerWith(key string) map[string]string {
	var chosen map[string]string
	if pool.Choice != nil {
		chosen = pool.Choice.Labels
	}
	for _, labels := range [...]map[string]string{chosen, pool.DomainLabels, pool.Offering.Labels} {
		if _, has := labels[key]; has {
			return labels
		}
	}
	return newHostname
}

// Label returns a label of the pool's nodes.
func (pool *Pool) Label(key string) (value string, has bool) {
	value, has = pool.layerWith(key)[key]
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

// PoolByName returns the pool with a name that is not occupied; nil if there is none. Of several, it returns the last.
func (p *Problem) PoolByName(name PoolName) (found *Pool) {
	i, _ := slices.BinarySearchFunc(p.AllPools, name, (*Pool).Compare)
	for ; i < len(p.AllPools) && p.AllPools[i].PoolName == name && p.AllPools[i].Occupied == nil; i++ {
		found = p.AllPools[i]
	}
	return found
}

// PoolsOfOffering returns the pools of a pool's offering in all its domains. The caller must not modify the result.
func (p *Problem) PoolsOfOffering(of *Pool) []*Pool {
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
	for i, pool := range p.AllPools {
		if i == 0 || pool.Offering != p.AllPools[i-1].Offering {
			size = capacityOf(pool.Offering)
		}
		layers = pool.AppendLabels(layers[:0])
		pool.Shape = shapes.Of(pool.Offering.Taints, size, layers...)
	}
}

// Fails reports whether the pool's nodes do not meet the requirement.
func (pool *Pool) Fails(r capacity.Requirement) bool { return !r.Matches(pool.layerWith(r.Key)) }

// AllowsPriority reports whether pods of a priority may get nodes of the pool.
func (pool *Pool) AllowsPriority(priority int32) bool {
	return pool.Occupied == nil || pool.Occupied.Priority < priority
}
