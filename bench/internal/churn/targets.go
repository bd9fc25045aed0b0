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
)

// Target limits the ratio of a figure to a reference.
type Target struct {
	// Metric is the name of the ratio.
	Metric                        string
	value, reference, least, most float64
}

// Targets returns those that can be checked with the sides that have run. predicted is the simulator's bill for Drover.
func Targets(results map[string]Figures, predicted float64) []Target {
	own, ran := results[Drover]
	if !ran {
		return nil
	}
	targets := []Target{{Metric: "simulated-bill-ratio", value: predicted, reference: own.Bill, least: 0.95, most: 1.05}}
	var bills, evictions []float64
	for _, name := range []string{Karpenter, KarpenterBalanced} {
		if peer, ran := results[name]; ran {
			bills, evictions = append(bills, peer.Bill), append(evictions, float64(peer.Evictions))
		}
	}
	if len(bills) == 0 {
		return targets
	}
	return append(targets,
		Target{Metric: "bill-ratio", value: own.Bill, reference: slices.Min(bills), most: 0.92},
		Target{Metric: "evictions-ratio", value: float64(own.Evictions), reference: slices.Min(evictions), most: 1.0 / 3})
}

// Ratio returns the figure divided by its reference. No evictions beside no evictions are a ratio of 0.
func (t Target) Ratio() float64 {
	if t.value == 0 {
		return 0
	}
	return t.value / t.reference
}

// Met reports whether the ratio is within its limits.
func (t Target) Met() bool { return t.least <= t.Ratio() && t.Ratio() <= t.most }

func (t Target) String() string {
	return fmt.Sprintf("%s: %.4g / %.4g = %.3f, want %.3g to %.3g", t.Metric, t.value, t.reference, t.Ratio(), t.least, t.most)
}
