package kubectl

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
)

const labelReservation = "karpenter.k8s.aws/capacity-reservation-id"

// nodePoolOfferings returns the offerings of the NodePools.
func (pb *planBuilder) nodePoolOfferings() (out []capacity.Offering) {
	kind := func(labels map[string]string) [2]string {
		return [2]string{labels[nodepool.LabelNodePool], labels[corev1.LabelInstanceTypeStable]}
	}
	running := map[[2]string][]*corev1.Node{}
	for _, node := range pb.nodes {
		running[kind(node.Labels)] = append(running[kind(node.Labels)], node)
	}
	for i := range pb.prices.types {
		o := pb.prices.types[i].Offering
		if pb.prices.nodePools[o.Labels[nodepool.LabelNodePool]] == nil {
			continue
		}
		if nodes := running[kind(o.Labels)]; len(nodes) > 1 && !pb.prices.editedClasses {
			correct(&o, nodes)
		}
		o.Labels = pb.prices.types[i].withPrepaidLabel(o.Labels)
		if o.Labels[labelReservation] != "" {
			o.Domains = slices.Clone(o.Domains)
			o.Domains[0].Available = stock
		}
		out = append(out, o)
	}
	return out
}

// limits returns what some running nodes leave of prepaid stock, of the reservations, and of the limits of the NodePools.
func (pb *planBuilder) limits(running []*corev1.Node) (limits []plan.Limit) {
	limits = pb.prepaidLimits(running)
	for i := range pb.prices.types {
		o := &pb.prices.types[i].Offering
		if pb.prices.nodePools[o.Labels[nodepool.LabelNodePool]] != nil && o.Labels[labelReservation] != "" {
			limits = append(limits, pb.reservationLimit(o, running))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(pb.prices.nodePools)) {
		limits = append(limits, pb.nodePoolLimits(name, running)...)
	}
	return limits
}

// correct gives an offering the resources and the labels of hardware that all its running nodes have. An installation learns them, too,
// from two nodes on.
func correct(o *capacity.Offering, nodes []*corev1.Node) {
	labels := maps.Clone(nodes[0].Labels)
	least := capacity.ResourcesOf(nodes[0].Status.Allocatable)
	for _, node := range nodes {
		maps.DeleteFunc(labels, func(key, value string) bool { return node.Labels[key] != value || !hasPrefix(hardwareLabels)(key) })
		has := capacity.ResourcesOf(node.Status.Allocatable)
		for name, amount := range least {
			least[name] = min(amount, has[name])
		}
	}
	maps.Copy(labels, o.Labels)
	o.Labels = labels
	o.Allocatable = o.Allocatable.Clone()
	for name, amount := range least {
		if amount > 0 {
			o.Allocatable[name] = amount
		}
	}
}

// reservationLimit is what is left of a reservation. It is known to hold its present nodes, and one more unless it is full.
func (pb *planBuilder) reservationLimit(o *capacity.Offering, running []*corev1.Node) plan.Limit {
	id := o.Labels[labelReservation]
	limit := plan.Limit{Text: "the known size of the reservation " + id, Unit: plan.UnitMachines, Left: float64(min(o.Domains[0].Available, 1)),
		Requirements: []capacity.Requirement{{Key: labelReservation, Operator: capacity.OperatorIn, Values: []string{id}}}}
	for _, node := range pb.nodes {
		if node.Labels[labelReservation] == id {
			limit.Left++
		}
	}
	for _, node := range running {
		if node.Labels[labelReservation] == id {
			limit.Left--
		}
	}
	return limit
}

func (pb *planBuilder) nodePoolLimits(name string, running []*corev1.Node) (limits []plan.Limit) {
	group := pb.prices.nodePools[name]
	used := capacity.Resources{}
	for _, node := range running {
		if node.Labels[nodepool.LabelNodePool] == name {
			used = used.Add(countedInLimits(node))
		}
	}
	for _, resource := range slices.Sorted(maps.Keys(group.Limits)) {
		amount := group.Limits.List()[resource]
		limit := plan.Limit{Text: fmt.Sprintf("%s %s of %s", resource, &amount, group.Name), Requirements: group.Requirements,
			Unit: plan.UnitCapacity, Resource: resource, Left: float64(max(group.Limits[resource]-used[resource], 0))}
		if resource == capacity.ResourceNodes {
			limit.Unit = plan.UnitMachines
			limit.Resource = ""
		}
		limits = append(limits, limit)
	}
	return limits
}

// countedInLimits returns what a node takes of its NodePool's limits.
func countedInLimits(node *corev1.Node) capacity.Resources {
	return capacity.ResourcesOf(node.Status.Capacity).Add(capacity.Resources{capacity.ResourceNodes: 1})
}

// keptByNodePool returns why an installation would not replace a node, or "" if it may.
func (pb *planBuilder) keptByNodePool(node *corev1.Node) string {
	group := pb.prices.nodePools[node.Labels[nodepool.LabelNodePool]]
	cause := capacity.RemovalSurplus
	if slices.ContainsFunc(pb.pods[node.Name], func(pod *corev1.Pod) bool { return !isPerNode(pod) }) {
		cause = capacity.RemovalConsolidated
	}
	switch {
	case group == nil || pb.prices.replacesAll || pb.drifts(node):
		return ""
	case group.NeverConsolidate:
		return "its NodePool never consolidates"
	case group.OnlyEmpty && cause != capacity.RemovalSurplus:
		return "its NodePool removes only empty nodes"
	case slices.ContainsFunc(group.Budgets, func(b provider.Budget) bool { return neverAllows(b, cause) }):
		return "its NodePool has a budget of 0"
	}
	return ""
}

// drifts reports whether a node does not meet the requirements of its NodePool, and the budgets allow its replacement.
func (pb *planBuilder) drifts(node *corev1.Node) bool {
	name := node.Labels[nodepool.LabelNodePool]
	pool := pb.prices.parsed[name]
	if pool == nil {
		return false
	}
	if slices.ContainsFunc(pb.prices.nodePools[name].Budgets, func(b provider.Budget) bool { return neverAllows(b, capacity.RemovalReplaced) }) {
		return false
	}
	t := pb.prices.find(node)
	return t != nil && pool.Forbids(with(node.Labels, nodepool.LabelCapacityType, capacityTypeOf(node)), t.Labels)
}

// neverAllows reports whether a budget forbids removals with this cause at all times. A budget with a schedule only delays them.
func neverAllows(b provider.Budget, cause capacity.RemovalCause) bool {
	nodes, _ := intstr.GetScaledValueFromIntOrPercent(&b.Nodes, 1, true) // an invalid number is 0, as for the autoscaler
	return nodes <= 0 && alwaysApplies(b, cause)
}

func alwaysApplies(b provider.Budget, cause capacity.RemovalCause) bool {
	return b.Schedule == "" && (len(b.Causes) == 0 || slices.Contains(b.Causes, cause))
}
