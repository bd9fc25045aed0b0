package engine

import (
	"slices"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/plan"
)

// amountOf returns how much of a limit a new machine uses, if the limit applies to it.
func amountOf(l *plan.Limit, o *provider.Offering, cost float64) float64 {
	switch l.Unit {
	case plan.UnitResource:
		return float64(o.Allocatable[l.Resource])
	case plan.UnitCapacity:
		return float64(inventory.CapacityOf(o, l.Resource))
	case plan.UnitCost:
		return cost
	default:
		return 1
	}
}

// coverage says which new nodes of a pool a limit counts.
type coverage int

const (
	noNode coverage = iota
	// someNodes: it depends on a label that is chosen at the launch.
	someNodes
	everyNode
)

func coverageOf(l *plan.Limit, o *provider.Offering, d *capacity.Domain) coverage {
	if l.Offering != "" && l.Offering != o.Name {
		return noNode
	}
	covered := everyNode
	for _, r := range l.Requirements {
		covered = min(covered, nodesThatMeet(r, o, d))
	}
	return covered
}

// nodesThatMeet returns which new nodes of a pool meet a requirement.
func nodesThatMeet(r capacity.Requirement, o *provider.Offering, d *capacity.Domain) coverage {
	if i := slices.IndexFunc(o.Choices, func(choice capacity.Requirement) bool { return choice.Key == r.Key }); i >= 0 {
		return choicesThatMeet(r, o.Choices[i])
	}
	labels := o.Labels
	if _, ofDomain := d.Labels[r.Key]; ofDomain {
		labels = d.Labels
	}
	if r.Matches(labels) {
		return everyNode
	}
	return noNode
}

func choicesThatMeet(r, choice capacity.Requirement) coverage {
	if choice.Operator != capacity.OperatorIn {
		return someNodes
	}
	meets := func(value string) bool { return r.Matches(map[string]string{r.Key: value}) }
	switch len(slices.DeleteFunc(slices.Clone(choice.Values), meets)) {
	case 0:
		return everyNode
	case len(choice.Values):
		return noNode
	}
	return someNodes
}
