package churn

import "fmt"

// Target compares a figure of a side with a reference.
type Target struct {
	Side Side
	// Metric is the name of the ratio.
	Metric           string
	value, reference float64
	// limits is nil if the ratio is only reported.
	limits *limits
}

type limits struct{ least, most float64 }

// Targets compares one of Drover's sides with the simulator's bill for it, and with the cheapest side of Karpenter that has run with the same
// settings. Only the comparison with the simulator has limits.
func Targets(side Side, results map[Side]Figures, predicted float64) []Target {
	own := results[side]
	simulated := Target{Side: side, Metric: "simulated-bill-ratio", value: predicted, reference: own.Bill, limits: &limits{least: 0.95, most: 1.05}}
	peer, found := cheapestKarpenter(side.Settings, results)
	if !found {
		return []Target{simulated}
	}
	bill := Target{Side: side, Metric: "bill-ratio", value: own.Bill, reference: peer.Bill}
	evictions := Target{Side: side, Metric: "evictions-ratio", value: float64(own.Evictions), reference: float64(peer.Evictions)}
	return []Target{bill, evictions, simulated}
}

func cheapestKarpenter(settings Settings, results map[Side]Figures) (cheapest Figures, found bool) {
	for _, name := range []string{Karpenter, KarpenterBalanced} {
		peer, ran := results[Side{Name: name, Settings: settings}]
		if ran && (!found || peer.Bill < cheapest.Bill) {
			cheapest = peer
			found = true
		}
	}
	return cheapest, found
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
