package simulate

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// budgets is the controller of PodDisruptionBudgets. It counts only the pods of workloads.
type budgets struct {
	byName map[types.NamespacedName]*budget
	// byNamespace has the objects of the budgets, sorted by name.
	byNamespace map[string][]*policyv1.PodDisruptionBudget
	// version counts the calls of apply.
	version int
}

type budget struct {
	*policyv1.PodDisruptionBudget
	selector labels.Selector
	// owners are the workloads of its pods. They stay, so that an evicted pod is expected before its replacement exists.
	owners sets.Set[*workload]
}

// apply creates or changes a budget, and returns it.
func (bs *budgets) apply(object *policyv1.PodDisruptionBudget, pods map[types.NamespacedName]*pod) *budget {
	key := client.ObjectKeyFromObject(object)
	b := cmp.Or(bs.byName[key], &budget{})
	b.PodDisruptionBudget = object
	b.owners = sets.New[*workload]()
	b.selector, _ = metav1.LabelSelectorAsSelector(object.Spec.Selector) // decode has checked it
	bs.byName[key] = b
	bs.index(object)
	bs.version++
	for _, p := range pods {
		b.add(p)
	}
	return b
}

// index adds an object to byNamespace, or replaces its previous version.
func (bs *budgets) index(object *policyv1.PodDisruptionBudget) {
	sorted := bs.byNamespace[object.Namespace]
	at, found := slices.BinarySearchFunc(sorted, object, func(a, b *policyv1.PodDisruptionBudget) int { return compareNames(a, b) })
	if found {
		sorted[at] = object
	} else {
		bs.byNamespace[object.Namespace] = slices.Insert(sorted, at, object)
	}
}

// add finds the budgets of a new pod. There may be a budget for each workload, so it looks only once for the equal pods of a revision.
func (bs *budgets) add(p *pod) {
	if p.revision.budgetsVersion != bs.version {
		p.revision.budgetsVersion = bs.version
		for _, b := range bs.byName {
			b.add(p)
		}
	}
}

func (b *budget) add(p *pod) {
	if b.selects(p) {
		b.owners.Insert(p.workload)
		p.workload.budgets.Insert(b)
	}
}

func (b *budget) selects(p *pod) bool {
	return p.workload != nil && p.Namespace == b.Namespace && b.selector.Matches(labels.Set(p.Labels))
}

// publish informs the roll-up of the budget's status.
func (b *budget) publish(rollup *podneeds.Rollup) {
	b.Status = b.status()
	rollup.UpsertBudget(b.PodDisruptionBudget)
}

// status returns the status that the disruption controller would set.
func (b *budget) status() policyv1.PodDisruptionBudgetStatus {
	var expected, healthy, least int
	for w := range b.owners {
		expected += w.Replicas
		if j, ok := w.controller.(*job); ok {
			expected -= min(j.succeeded, w.Replicas)
		}
		for _, p := range w.pods {
			healthy += count(p.phase == ready && b.selects(p))
		}
	}
	if most := b.Spec.MaxUnavailable; most != nil {
		n, _ := intstr.GetScaledValueFromIntOrPercent(most, expected, true)
		least = max(0, expected-n)
	} else if b.Spec.MinAvailable != nil {
		least, _ = intstr.GetScaledValueFromIntOrPercent(b.Spec.MinAvailable, expected, true)
	}
	return policyv1.PodDisruptionBudgetStatus{ExpectedPods: int32(expected), CurrentHealthy: int32(healthy), DesiredHealthy: int32(least),
		DisruptionsAllowed: int32(max(0, healthy-least))}
}

// allowEviction returns the error of the API server if the pod's budget forbids its eviction.
func allowEviction(p *pod) error {
	if p.workload == nil {
		return nil
	}
	selecting := slices.DeleteFunc(p.workload.budgets.UnsortedList(), func(b *budget) bool { return !b.selects(p) })
	if len(selecting) == 0 {
		return nil
	}
	if len(selecting) > 1 {
		return apierrors.NewInternalError(errors.New("the pod has more than one PodDisruptionBudget, which the eviction subresource does not support"))
	}
	b := selecting[0]
	status := b.status()
	if status.DisruptionsAllowed > 0 || (p.phase != ready && eviction.AllowsUnreadyPods(b.Spec, status)) {
		return nil
	}
	err := apierrors.NewTooManyRequests("Cannot evict pod as it would violate the pod's disruption budget.", 0)
	err.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: policyv1.DisruptionBudgetCause, Message: fmt.Sprintf(
		"The disruption budget %s needs %d healthy pods and has %d currently", b.Name, status.DesiredHealthy, status.CurrentHealthy)}}
	return err
}
