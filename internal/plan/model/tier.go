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

// standing has what decides the tier of a pool.
type standing struct {
	weight         int32
	prepaid        bool
	specialization int32
}

func standingOf(pl *Pool) standing {
	if pl.Prepaid {
		return standing{weight: pl.Offering.Weight, prepaid: true}
	}
	return standing{weight: pl.Offering.Weight, specialization: pl.Offering.Specialization}
}

// compare sorts the lowest tier first.
func (a standing) compare(b standing) int {
	return cmp.Or(cmp.Compare(a.weight, b.weight), mathutil.TrueFirst(b.prepaid, a.prepaid), cmp.Compare(b.specialization, a.specialization))
}

// SetTiers numbers the pools from 0 by their weight. Of the same weight, prepaid pools have the highest tier, and the others follow, the
// least specialized first. A node is launched in the highest tier that has one for the pods, and prices decide only within a tier. It returns the number of
// tiers, which is at least 1.
func SetTiers(pools []*Pool) int {
	var tiers []standing
	for _, pl := range pools {
		if i, known := slices.BinarySearchFunc(tiers, standingOf(pl), standing.compare); !known {
			tiers = slices.Insert(tiers, i, standingOf(pl))
		}
	}
	for _, pl := range pools {
		pl.Tier, _ = slices.BinarySearchFunc(tiers, standingOf(pl), standing.compare)
	}
	return max(1, len(tiers))
}

// TierFor returns the tier of a new node that takes over a load of h: the highest one with a node that suits such pods as MatchFor says,
// and at least that of h.
func (p *Placement) TierFor(h *Host, l Load) int {
	tier := h.Tier
	d := l.Demand
	if tier == p.Tiers-1 || p.TallyOf(d).Doubts() {
		return tier
	}
	w := d.DomainsOf(h, d.DomainKeys...)
	match := p.MatchFor(h, l)
	for pl := range p.LaunchablePools(l) {
		if pl.Tier > tier && pl.Occupied == nil && pl.Shape.Match(d) >= match && p.RoomOnNew(pl.Shape, d, ForEmptyNode) > 0 && w.Allows(pl.Shape) {
			tier = pl.Tier
		}
	}
	return tier
}
