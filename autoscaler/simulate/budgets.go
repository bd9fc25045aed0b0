package simulate

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/capacity"
)

// budgets is the controller of PodDisruptionBudgets. It counts only the pods of workloads.
type budgets struct {
	byName map[types.NamespacedName]*budget
	// byLabel finds budgets by one of the labels that they require, as there may be a budget for each workload.
	byLabel map[label]sets.Set[*budget]
	// changed has those that the roll-up does not know as they are.
	changed sets.Set[*budget]
}

// label is a label of the pods in a namespace. Every pod has the one with an empty key.
type label struct{ namespace, key, value string }

type budget struct {
	*policyv1.PodDisruptionBudget
	label    label
	selector labels.Selector
	pods     sets.Set[*pod]
	// owners are the workloads of its pods. They stay, so that an evicted pod is expected before its replacement exists.
	owners sets.Set[*workload]
}

func newBudgets() budgets {
	return budgets{map[types.NamespacedName]*budget{}, map[label]sets.Set[*budget]{}, sets.New[*budget]()}
}

// apply creates or changes a budget.
func (bs *budgets) apply(object *policyv1.PodDisruptionBudget, pods map[types.NamespacedName]*pod) {
	key := client.ObjectKeyFromObject(object)
	if old := bs.byName[key]; old != nil {
		bs.byLabel[old.label].Delete(old)
		bs.changed.Delete(old)
		for p := range old.pods {
			p.budgets = slices.DeleteFunc(p.budgets, func(b *budget) bool { return b == old })
		}
	}
	b := &budget{PodDisruptionBudget: object, label: label{namespace: key.Namespace}, pods: sets.New[*pod](), owners: sets.New[*workload]()}
	b.selector, _ = metav1.LabelSelectorAsSelector(object.Spec.Selector) // decode has checked it
	if s := object.Spec.Selector; s != nil && len(s.MatchLabels) > 0 {
		b.label.key = slices.Min(slices.Collect(maps.Keys(s.MatchLabels)))
		b.label.value = s.MatchLabels[b.label.key]
	}
	if bs.byLabel[b.label] == nil {
		bs.byLabel[b.label] = sets.New[*budget]()
	}
	bs.byName[key] = b
	bs.byLabel[b.label].Insert(b)
	bs.changed.Insert(b)
	for _, p := range pods {
		bs.match(b, p)
	}
}

// add finds the budgets of a new pod.
func (bs *budgets) add(p *pod) {
	for b := range bs.byLabel[label{namespace: p.Namespace}] {
		bs.match(b, p)
	}
	for key, value := range p.Labels {
		for b := range bs.byLabel[label{p.Namespace, key, value}] {
			bs.match(b, p)
		}
	}
}

func (bs *budgets) match(b *budget, p *pod) {
	if p.workload != nil && p.Namespace == b.Namespace && b.selector.Matches(labels.Set(p.Labels)) {
		p.budgets = append(p.budgets, b)
		b.pods.Insert(p)
		b.owners.Insert(p.workload)
		bs.changed.Insert(b)
	}
}

// update handles a new phase of a pod.
func (bs *budgets) update(p *pod) {
	for _, b := range p.budgets {
		bs.changed.Insert(b)
		if isGone(p) {
			b.pods.Delete(p)
		}
	}
}

// publish informs the roll-up of the budgets that have changed.
func (bs *budgets) publish(rollup *capacity.Rollup) {
	for b := range bs.changed {
		b.Status = b.status()
		rollup.UpsertBudget(b.PodDisruptionBudget)
	}
	clear(bs.changed)
}

// status returns the status that the disruption controller would set.
func (b *budget) status() policyv1.PodDisruptionBudgetStatus {
	var expected, healthy, least int
	for w := range b.owners {
		expected += w.Replicas
		if j, ok := w.controller.(*job); ok {
			expected -= min(j.succeeded, w.Replicas)
		}
	}
	for p := range b.pods {
		healthy += count(p.phase == ready)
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
	if len(p.budgets) == 0 {
		return nil
	}
	if len(p.budgets) > 1 {
		return apierrors.NewInternalError(errors.New("the pod has more than one PodDisruptionBudget, which the eviction subresource does not support"))
	}
	b := p.budgets[0]
	status := b.status()
	healthy := status.DesiredHealthy > 0 && status.CurrentHealthy >= status.DesiredHealthy
	if status.DisruptionsAllowed > 0 || p.phase != ready && (healthy || ptr.Deref(b.Spec.UnhealthyPodEvictionPolicy, "") == policyv1.AlwaysAllow) {
		return nil
	}
	err := apierrors.NewTooManyRequests("Cannot evict pod as it would violate the pod's disruption budget.", 0)
	err.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: policyv1.DisruptionBudgetCause, Message: fmt.Sprintf(
		"The disruption budget %s needs %d healthy pods and has %d currently", b.Name, status.DesiredHealthy, status.CurrentHealthy)}}
	return err
}
