package provider

import (
	"time"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/capacity"
)

// NodeGroup has rules for a set of machines in each cluster, such as those of a NodePool of Karpenter. The autoscaler's policy applies, too.
type NodeGroup struct {
	// Name is text for users, such as "NodePool general".
	Name string
	// Requirements select the group's machines and offerings by their labels.
	Requirements []capacity.Requirement
	// Limits bound the sum of the machines' Capacity. The resource capacity.ResourceNodes counts the machines.
	Limits capacity.Resources
	// OnlyEmpty: no pods are moved off a machine to save cost.
	OnlyEmpty bool
	// ConsolidateAfter is how long a machine has to be surplus before it is reclaimed, if that is longer than in the policy.
	ConsolidateAfter time.Duration
	// NeverConsolidate: no machine is reclaimed to save cost, not even an empty one.
	NeverConsolidate bool
	// Budgets limit how many machines of the group are removed at the same time. A percentage is that of the group's machines.
	Budgets []Budget
	// RepairBudgets limit the termination of machines whose Nodes are not Ready, to which Budgets do not apply. All machines that are being
	// removed count against them.
	RepairBudgets []configv1alpha1.DisruptionBudget
}

// Budget is a disruption budget of a NodeGroup.
type Budget struct {
	configv1alpha1.DisruptionBudget
	// Causes are the removals that it limits. Without any, it limits all that the policy's budgets do.
	Causes []capacity.RemovalCause
}
