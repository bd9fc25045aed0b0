// Package lowerbound computes the least that a cluster's need can cost, for the metrics and for kubectl drover. It counts pods as the
// simulator does. No decision depends on the result. Start reading at Prices.PerHour.
package lowerbound

import (
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// Prices are the offerings on which a bound can depend.
type Prices struct{ offerings []capacity.Offering }

// NewPrices leaves out an offering if another one gives at least as much of every resource for the same money. That changes no bound, and makes it
// cheap to compute the bounds of thousands of clusters.
func NewPrices(offerings []capacity.Offering) (p Prices) {
	for _, o := range offerings {
		if !slices.ContainsFunc(p.offerings, func(kept capacity.Offering) bool { return outdoes(&kept, &o) }) {
			p.offerings = append(slices.DeleteFunc(p.offerings, func(kept capacity.Offering) bool { return outdoes(&o, &kept) }), o)
		}
	}
	return p
}

func outdoes(a, b *capacity.Offering) bool {
	for name, amount := range b.Allocatable {
		if float64(a.Allocatable[name])*b.Cost < float64(amount)*a.Cost || (amount > 0 && a.Allocatable[name] == 0) {
			return false
		}
	}
	return true
}

// PerHour returns plan.LowerBound for the pods of the needs, with or without a node. Headroom does not count.
func (p Prices) PerHour(needs []podneeds.Need) float64 {
	sums := map[corev1.ResourceName]float64{}
	for i := range needs {
		pods := float64(needs[i].Count - needs[i].Headroom)
		sums[corev1.ResourcePods] += pods
		for name, amount := range needs[i].Profile.Resources {
			sums[name] += pods * float64(amount)
		}
	}
	total := capacity.Resources{}
	for name, sum := range sums {
		total[name] = int64(min(sum, math.MaxInt64/2))
	}
	return plan.LowerBound(p.offerings, total)
}
