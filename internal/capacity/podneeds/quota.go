package podneeds

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/quantities"
)

const (
	// MaxQuotas bounds the quotas of a cluster.
	MaxQuotas = 256
	// maxQuotaLimits is what the schema of CapacityQuota allows.
	maxQuotaLimits = 20
	// maxQuotaProblem is in bytes.
	maxQuotaProblem = 512
)

// QuotaOf returns a quota with nothing used yet, or a *FieldError.
func QuotaOf(name string, selector *metav1.LabelSelector, limits corev1.ResourceList) (Quota, error) {
	q := Quota{Name: name, Limits: capacity.Resources{}}
	if _, err := metav1.LabelSelectorAsSelector(selector); err != nil {
		return q, &FieldError{Field: "selector", Problem: err.Error()}
	}
	if selector != nil {
		for key, value := range selector.MatchLabels {
			q.Requirements = append(q.Requirements, capacity.Requirement{Key: key, Operator: capacity.OperatorIn, Values: []string{value}})
		}
		for _, e := range selector.MatchExpressions {
			q.Requirements = append(q.Requirements, capacity.Requirement{Key: e.Key, Operator: capacity.Operator(e.Operator), Values: e.Values})
		}
		slices.SortFunc(q.Requirements, compareRequirements)
	}
	for name, limit := range limits {
		if limit.Sign() < 0 {
			return q, invalid("limits.resources", "%s: %s: must not be negative", name, limit.String())
		}
		q.Limits[name] = quantities.Amount(name, limit)
	}
	return q, q.Check()
}

// UnreadableQuota stands for a quota whose limits are unknown. It allows no new node that the selector selects, or none at all if the selector
// is nil or invalid.
func UnreadableQuota(name string, selector *metav1.LabelSelector, problem string) Quota {
	q, err := QuotaOf(name, selector, nil)
	if err != nil {
		q.Requirements = nil
	}
	q.Limits[capacity.ResourceNodes] = 0
	q.Problem = problem
	return q
}

// Check returns a *FieldError if the quota is invalid or exceeds a limit.
func (q *Quota) Check() error {
	return cmp.Or(checkName("name", q.Name), checkRequirements(q.Requirements, false), checkLength("limits.resources", len(q.Limits), maxQuotaLimits),
		checkText("problem", q.Problem, maxQuotaProblem))
}

// Count sets Used, and returns the capacity of all nodes that the quota selects.
func (q *Quota) Count(nodes []corev1.Node) (used corev1.ResourceList) {
	used = corev1.ResourceList{}
	q.Used = capacity.Resources{}
	managed := capacity.Resources{}
	for name := range q.Limits {
		used[name] = resource.Quantity{}
	}
	for i := range nodes {
		node := &nodes[i]
		if !capacity.MatchesAll(q.Requirements, node.Labels) {
			continue
		}
		for name := range q.Limits {
			has := node.Status.Capacity[name]
			usable := node.Status.Allocatable[name]
			if name == capacity.ResourceNodes {
				has = *resource.NewQuantity(1, resource.DecimalSI)
				usable = has
			}
			sum := used[name]
			sum.Add(has)
			used[name] = sum
			if IsManaged(node.Labels) {
				managed[name] = quantities.AddCapped(managed[name], quantities.Amount(name, usable))
			}
		}
	}
	for name, sum := range used {
		if others := quantities.Amount(name, sum) - managed[name]; others > 0 {
			q.Used[name] = others
		}
	}
	return used
}
