package kubectl

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/providers/karpenter/ec2"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
)

// This file has the differences in which nodes Drover and Karpenter choose. docs/karpenter.md has a row for each.

// choiceDifference is such a difference. It is shown for the NodePools to which it applies.
type choiceDifference struct {
	reason, message string
	applies         func(*takeover) bool
}

var choiceDifferences = []choiceDifference{
	{
		reason:  "NodeSizes",
		message: "Drover chooses the cheapest set of nodes, often more and smaller ones. Raise policy.nodeCostPerHour for larger ones.",
		applies: func(*takeover) bool { return true },
	},
	{
		reason: "SpotLaunches",
		message: "A spot launch offers the 15 cheapest types that fit, and Karpenter's up to 60. " +
			"If the NodePool allows on-demand, both leave out types that cost more than that. " +
			"After an interruption, Drover avoids that type in that zone for 30 minutes, not 3.",
		applies: func(t *takeover) bool { return t.onAWS() && t.pool.AllowsCapacityType("spot") },
	},
	{
		reason:  "SpotConsolidation",
		message: "Drover merges spot nodes, and replaces one if 15 types are cheaper. Karpenter does so only with the feature gate SpotToSpotConsolidation.",
		applies: func(t *takeover) bool { return t.pool.AllowsCapacityType("spot") && !t.group.OnlyEmpty },
	},
	{
		reason: "CapacityTypes",
		message: "Karpenter takes spot whenever there is any. Drover takes on-demand if that is cheaper, " +
			"or less than twice the price of a type that was interrupted in that zone.",
		applies: func(t *takeover) bool {
			return t.pool.AllowsCapacityType("spot") && t.pool.AllowsCapacityType("on-demand")
		},
	},
	{
		reason:  "OnDemandLaunches",
		message: "A launch on demand offers one type in one zone. If that is sold out, Drover tries the next, while Karpenter offers up to 60 types at once.",
		applies: func(t *takeover) bool { return t.onAWS() && t.pool.AllowsCapacityType("on-demand") },
	},
	{
		reason:  "EqualWeights",
		message: "Among NodePools of the same weight, Karpenter chooses by name, and Drover by price. Give them different weights to fix the order.",
		applies: func(t *takeover) bool { return t.sharesWeight },
	},
	{
		reason:  "MinValues",
		message: "If too few types fit for minValues, Drover launches the node anyway. Bare metal and accelerators come last also with minValues.",
		applies: func(t *takeover) bool { return t.pool.HasMinValues() },
	},
	{
		reason: "Preferences",
		message: "Karpenter follows preferred affinities and soft spreads at any price. Drover does so only for on-demand, and otherwise within " +
			"policy.preferenceShare. It launches no preferred node for a pod that fits on a starting one. Make a constraint required if it has to hold.",
		applies: func(t *takeover) bool { return t.hasPod(hasSoftRule) },
	},
}

func (t *takeover) onAWS() bool { return t.pool.Class.Group == ec2.Group }

// hasPod reports whether one of the pods on the NodePool's nodes matches, or a pending pod.
func (t *takeover) hasPod(matches func(*corev1.Pod) bool) bool {
	onNode := func(node *corev1.Node) bool { return slices.ContainsFunc(t.search.pods[node.Name], matches) }
	return slices.ContainsFunc(t.pending, matches) || slices.ContainsFunc(t.nodes, onNode)
}

func hasSoftRule(pod *corev1.Pod) bool {
	isSoft := func(c corev1.TopologySpreadConstraint) bool { return c.WhenUnsatisfiable == corev1.ScheduleAnyway }
	affinity := pod.Spec.Affinity
	switch {
	case slices.ContainsFunc(pod.Spec.TopologySpreadConstraints, isSoft):
		return true
	case affinity == nil:
		return false
	case affinity.NodeAffinity != nil && len(affinity.NodeAffinity.PreferredDuringSchedulingIgnoredDuringExecution) > 0:
		return true
	case affinity.PodAffinity != nil && len(affinity.PodAffinity.PreferredDuringSchedulingIgnoredDuringExecution) > 0:
		return true
	}
	return affinity.PodAntiAffinity != nil && len(affinity.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution) > 0
}

// sharesWeight reports whether another of the NodePools has the weight of this one.
func sharesWeight(pool *nodepool.Pool, pools map[string]*nodepool.Pool) bool {
	for _, other := range pools {
		if other != pool && other.Weight() == pool.Weight() {
			return true
		}
	}
	return false
}
