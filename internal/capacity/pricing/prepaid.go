package pricing

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

const (
	// corePrice: a lower price of a core is a token.
	corePrice = 1e-6
	// Discount divides a real price, as in Karpenter. A smaller machine is then still cheaper.
	Discount = 1e7
)

// IsToken reports whether the cost of a node says that it is paid for.
func IsToken(cost float64, allocatable capacity.Resources) bool {
	return cost > 0 && cost < limit(allocatable)
}

func limit(allocatable capacity.Resources) float64 {
	return corePrice * (float64(allocatable[corev1.ResourceCPU]) / 1000)
}

// WithToken returns the offering with tokens in place of its real prices, and whether it had any.
func WithToken(o capacity.Offering) (_ capacity.Offering, changed bool) {
	if !IsToken(o.Cost, o.Allocatable) {
		o.Cost = token(o.Cost, o.Allocatable)
		changed = true
	}
	for i, d := range o.Domains {
		if d.Cost != 0 && !IsToken(d.Cost, o.Allocatable) {
			o.Domains = slices.Clone(o.Domains)
			o.Domains[i].Cost = token(d.Cost, o.Allocatable)
			changed = true
		}
	}
	return o, changed
}

func token(cost float64, allocatable capacity.Resources) float64 {
	if IsToken(cost/Discount, allocatable) {
		return cost / Discount
	}
	return limit(allocatable) / 2 // it has no price, or one in a currency with small units
}
