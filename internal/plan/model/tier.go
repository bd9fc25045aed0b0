package model

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// CoresOf returns the CPU of the resources, in cores.
func CoresOf(r capacity.Resources) float64 { return float64(r[corev1.ResourceCPU]) / 1000 }

// tierKey has what decides the tier of a pool.
type tierKey struct {
	weight         int32
	prepaid        bool
	specialization int32
}

func tierKeyOf(pool *Pool) tierKey {
	if pool.Prepaid {
		return tierKey{weight: pool.Offering.Weight, prepaid: true}
	}
	return tierKey{weight: pool.Offering.Weight, specialization: pool.Offering.Specialization}
}

// compare sorts the lowest tier first.
func (a tierKey) compare(b tierKey) int {
	return cmp.Or(cmp.Compare(a.weight, b.weight), mathutil.TrueFirst(b.prepaid, a.prepaid), cmp.Compare(b.specialization, a.specialization))
}

// SetTiers numbers the pools from 0 by their weight. Of the same weight, prepaid pools have the highest tier, and the others follow, the
// least specialized first. A node is launched in the highest tier that has one for the pods, and prices decide only within a tier. It returns the number of
// tiers, which is at least 1.
func SetTiers(pools []*Pool) int {
	var tiers []tierKey
	for _, pool := range pools {
		if i, known := slices.BinarySearchFunc(tiers, tierKeyOf(pool), tierKey.compare); !known {
			tiers = slices.Insert(tiers, i, tierKeyOf(pool))
		}
	}
	for _, pool := range pools {
		pool.Tier, _ = slices.BinarySearchFunc(tiers, tierKeyOf(pool), tierKey.compare)
	}
	return max(1, len(tiers))
}

// TierFor returns the tier for a new node that takes over some pods of the node. That is the highest tier with a pool that reaches MatchFor, and at
// least the node's own tier.
func (p *Placement) TierFor(node *Node, count PodCount) int {
	tier := node.Tier
	need := count.Need
	if tier == p.Tiers-1 || p.StateOf(need).HasBackoff() {
		return tier
	}
	filter := need.DomainsOf(node, need.DomainKeys...)
	match := p.MatchFor(node, count)
	for pool := range p.LaunchablePools(count) {
		if pool.Tier <= tier || pool.Occupied != nil || pool.Shape.Match(need) < match {
			continue
		}
		if p.PodsThatFitOnNew(pool.Shape, need, ForEmptyNode) > 0 && filter.Allows(pool.Shape) {
			tier = pool.Tier
		}
	}
	return tier
}
