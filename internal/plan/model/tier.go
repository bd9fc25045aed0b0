package model

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// CoresOf returns the CPU of the resources, in cores.
func CoresOf(r capacity.Resources) float64 { return float64(r[corev1.ResourceCPU]) / 1000 }

// SetTiers numbers the pools from 0 by their weight. Of the same weight, prepaid pools have a higher tier than others. A node is launched
// in the highest tier that has one for the pods, and prices decide only within a tier. It returns the number of tiers, which is at least 1.
func SetTiers(pools []*Pool) int {
	order := func(pl *Pool) int64 {
		if pl.Prepaid {
			return 2*int64(pl.Offering.Weight) + 1
		}
		return 2 * int64(pl.Offering.Weight)
	}
	var orders []int64
	for _, pl := range pools {
		if i, known := slices.BinarySearch(orders, order(pl)); !known {
			orders = slices.Insert(orders, i, order(pl))
		}
	}
	for _, pl := range pools {
		pl.Tier, _ = slices.BinarySearch(orders, order(pl))
	}
	return max(1, len(orders))
}

// TierFor returns the tier of a new node that takes over a load of h: the highest one with a node for such pods, and at least that of h.
func (p *Placement) TierFor(h *Host, l Load) int {
	tier := h.Tier
	d := l.Demand
	if tier == p.Tiers-1 || p.TallyOf(d).Doubts() {
		return tier
	}
	w := d.DomainsOf(h, d.DomainKeys...)
	for pl := range p.LaunchablePools(l) {
		if pl.Tier > tier && pl.Occupied == nil && p.RoomOnNew(pl.Shape, d, ForEmptyNode) > 0 && w.Allows(pl.Shape) {
			tier = pl.Tier
		}
	}
	return tier
}
