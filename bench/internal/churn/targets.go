package churn

import (
	"fmt"
	"slices"
)

// The names of the sides that the targets compare.
const (
	Karpenter         = "karpenter"
	KarpenterBalanced = "karpenter-balanced"
	Drover            = "drover"
	DroverNodePool    = "drover-nodepool"
)

// Target compares a figure of a side with a reference.
type Target struct {
	// Metric is the name of the ratio.
	Side, Metric     string
	value, reference float64
	// limits is nil if the ratio is only reported.
	limits *limits
}

type limits struct{ least, most float64 }

// Targets returns those of one of Drover's sides that can be checked with the sides that have run. predicted is the simulator's bill for
// that side. Only the side Drover has limits in the comparison with Karpenter.
func (l Load) Targets(side string, results map[string]Figures, predicted float64) []Target {
	own := results[side]
	simulated := Target{Side: side, Metric: "simulated-bill-ratio", value: predicted, reference: own.Bill, limits: &limits{least: 0.95, most: 1.05}}
	var peerBills, peerEvictions []float64
	for _, name := range []string{Karpenter, KarpenterBalanced} {
		if peer, ran := results[name]; ran {
			peerBills = append(peerBills, peer.Bill)
			peerEvictions = append(peerEvictions, float64(peer.Evictions))
		}
	}
	if len(peerBills) == 0 {
		return []Target{simulated}
	}
	bill := Target{Side: side, Metric: "bill-ratio", value: own.Bill, reference: slices.Min(peerBills)}
	evictions := Target{Side: side, Metric: "evictions-ratio", value: float64(own.Evictions), reference: slices.Min(peerEvictions)}
	if side == Drover {
		bill.limits = &limits{most: l.maxBillRatio}
		evictions.limits = &limits{most: 1.0 / 3}
	}
	return []Target{bill, evictions, simulated}
}

// Ratio returns the figure divided by its reference. No evictions beside no evictions are a ratio of 0.
func (t Target) Ratio() float64 {
	if t.value == 0 {
		return 0
	}
	return t.value / t.reference
}

// Met reports whether the ratio is within its limits, if it has any.
func (t Target) Met() bool {
	if t.limits == nil {
		return true
	}
	return t.limits.least <= t.Ratio() && t.Ratio() <= t.limits.most
}

func (t Target) String() string {
	ratio := fmt.Sprintf("%s, %s: %.4g / %.4g = %.3f", t.Side, t.Metric, t.value, t.reference, t.Ratio())
	if t.limits == nil {
		return ratio
	}
	return fmt.Sprintf("%s, want %.3g to %.3g", ratio, t.limits.least, t.limits.most)
}
