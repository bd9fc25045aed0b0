package kubectl

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/pricing"
	"github.com/drover-sh/drover/internal/plan"
)

// This file bounds the prepaid entries of a price list. Without a bound, all pods could move to these entries, and would cost nothing.

// labelPrepaid exists only within a plan. Prepaid offerings have it, with their instance type as the value.
const labelPrepaid = "prepaid-instance-type"

func (t *instanceType) isPrepaid() bool { return pricing.IsToken(t.Cost, t.Allocatable) }

// withPrepaidLabel returns the labels for an offering of the type.
func (t *instanceType) withPrepaidLabel(labels map[string]string) map[string]string {
	if !t.isPrepaid() {
		return labels
	}
	return with(labels, labelPrepaid, t.name)
}

// zonesAmong returns the zones in which the type can be launched. A prepaid type has only its own, if the list uses the cluster's names.
func (t *instanceType) zonesAmong(zones []capacity.Domain) []capacity.Domain {
	own := slices.DeleteFunc(slices.Clone(zones), func(zone capacity.Domain) bool {
		return !slices.ContainsFunc(t.Domains, func(d capacity.Domain) bool { return d.Name == zone.Name && d.Available > 0 })
	})
	if t.isPrepaid() && len(own) > 0 {
		return own
	}
	return zones
}

// prepaidLimits returns what some running nodes leave of the prepaid stock of each instance type.
func (pb *planBuilder) prepaidLimits(running []*corev1.Node) (limits []plan.Limit) {
	stocks := pb.prepaidStocks()
	for _, name := range slices.Sorted(maps.Keys(stocks)) {
		limit := plan.Limit{Text: "the prepaid stock of " + name, Unit: plan.UnitMachines, Left: stocks[name],
			Requirements: []capacity.Requirement{{Key: labelPrepaid, Operator: capacity.OperatorIn, Values: []string{name}}}}
		for _, node := range running {
			if instanceTypeOf(node.Labels) == name && pb.isPrepaid(node) {
				limit.Left--
			}
		}
		limits = append(limits, limit)
	}
	return limits
}

// prepaidStocks returns the number of prepaid machines in the list, by instance type. An entry that has ended has none.
func (pb *planBuilder) prepaidStocks() map[string]float64 {
	stocks := map[string]float64{}
	for i := range pb.prices.offerings {
		o := &pb.prices.offerings[i]
		if !pricing.IsToken(o.Cost, o.Allocatable) {
			continue
		}
		machines := 0.0
		if o.EndsAt.IsZero() || pb.now.Before(o.EndsAt) {
			for _, d := range o.Domains {
				machines += float64(d.Available)
			}
		}
		stocks[o.InstanceType] += machines
	}
	return stocks
}

// isPrepaid reports whether a planned or present node is a prepaid machine. A planned one has no name.
func (pb *planBuilder) isPrepaid(node *corev1.Node) bool {
	if node.Name == "" {
		return node.Labels[labelPrepaid] != ""
	}
	t := pb.prices.find(node)
	return t != nil && t.isPrepaid()
}
