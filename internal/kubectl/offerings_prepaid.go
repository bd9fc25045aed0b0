package kubectl

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/pricing"
	"github.com/drover-sh/drover/internal/plan"
)

// labelPrepaid exists only within a plan. It has the name of a prepaid entry of the price list, on the entry's offering in each pool.
const labelPrepaid = "prepaid-offering"

func (t *instanceType) isPrepaid() bool { return pricing.IsToken(t.Cost, t.Allocatable) }

// prepaidLimits returns what some running nodes leave of the stock of each prepaid entry. Without a limit, all pods could move to these
// entries, and would cost nothing.
func (p *prices) prepaidLimits(running []*corev1.Node) (limits []plan.Limit) {
	for i := range p.types {
		t := &p.types[i]
		if !t.isPrepaid() {
			continue
		}
		limit := plan.Limit{Text: "the stock of the prepaid offering " + t.Name, Unit: plan.UnitMachines,
			Requirements: []capacity.Requirement{{Key: labelPrepaid, Operator: capacity.OperatorIn, Values: []string{t.Name}}}}
		for _, d := range t.Domains {
			limit.Left += float64(d.Available)
		}
		for _, node := range running {
			if p.isOf(t, node) {
				limit.Left--
			}
		}
		limits = append(limits, limit)
	}
	return limits
}

// isOf reports whether a planned or present node is a machine of a prepaid entry.
func (p *prices) isOf(t *instanceType, node *corev1.Node) bool {
	if name, planned := node.Labels[labelPrepaid]; planned {
		return name == t.Name
	}
	return p.find(node) == t
}
