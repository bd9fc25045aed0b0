package plan

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// prepaidCorePrice: a lower price of a core is only a token, which says that the nodes are paid for already.
const prepaidCorePrice = 1e-6

func isPrepaid(cost float64, allocatable capacity.Resources) bool {
	return cost > 0 && cost < prepaidCorePrice*coresOf(allocatable)
}

func coresOf(r capacity.Resources) float64 { return float64(r[corev1.ResourceCPU]) / 1000 }

// setTiers numbers the pools from 0 by their weight. Of the same weight, prepaid pools have a higher tier than others. A node is launched
// in the highest tier that has one for the pods, and prices decide only within a tier. It returns the number of tiers, which is at least 1.
func setTiers(pools []*pool) int {
	order := func(pl *pool) int64 {
		if pl.prepaid {
			return 2*int64(pl.offering.Weight) + 1
		}
		return 2 * int64(pl.offering.Weight)
	}
	var orders []int64
	for _, pl := range pools {
		if i, known := slices.BinarySearch(orders, order(pl)); !known {
			orders = slices.Insert(orders, i, order(pl))
		}
	}
	for _, pl := range pools {
		pl.tier, _ = slices.BinarySearch(orders, order(pl))
	}
	return max(1, len(orders))
}

// tierFor returns the tier of a new node that takes over a load of h: the highest one with a node for such pods, and at least that of h.
func (p *placement) tierFor(h *host, l load) int {
	tier, d := h.tier, l.demand
	if tier == p.tiers-1 || p.of(d).doubts() {
		return tier
	}
	w := d.domainsOf(h, d.domainKeys...)
	for pl := range p.launchablePools(l) {
		if pl.tier > tier && p.roomOnNew(pl.shape, d, forEmptyNode) > 0 && w.allows(pl.shape) {
			tier = pl.tier
		}
	}
	return tier
}
