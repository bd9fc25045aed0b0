package capacity

import (
	"reflect"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity/internal/podset"
	"github.com/drover-sh/drover/internal/model/eviction"
)

// This file finds the pods that their workload cannot spare.

// UpsertBudget adds or updates a PodDisruptionBudget.
func (r *Rollup) UpsertBudget(b *policyv1.PodDisruptionBudget) {
	key := types.NamespacedName{Namespace: b.Namespace, Name: b.Name}
	if b.Spec.Selector == nil || b.Status.ExpectedPods == 0 {
		r.DeleteBudget(key)
		return
	}
	kept := &policyv1.PodDisruptionBudget{
		Spec: b.Spec, Status: policyv1.PodDisruptionBudgetStatus{ExpectedPods: b.Status.ExpectedPods, DesiredHealthy: b.Status.DesiredHealthy},
	}
	if before := r.budgets[key]; before == nil || needsAll(before) != needsAll(kept) || !reflect.DeepEqual(before.Spec, kept.Spec) {
		r.forgetSurvey()
	}
	r.budgets[key] = kept
}

// DeleteBudget removes a PodDisruptionBudget if it is known.
func (r *Rollup) DeleteBudget(key types.NamespacedName) {
	if r.budgets[key] != nil {
		r.forgetSurvey()
	}
	delete(r.budgets, key)
}

// needsAll reports whether a budget allows no eviction even if all of its pods are healthy.
func needsAll(b *policyv1.PodDisruptionBudget) bool {
	return b != nil && b.Status.DesiredHealthy >= b.Status.ExpectedPods
}

// budgetIndex finds the budgets of pods, for one survey.
type budgetIndex struct {
	all   map[types.NamespacedName]*policyv1.PodDisruptionBudget
	index podset.Index[*selectingBudget] // nil until it is needed
}

type selectingBudget struct {
	podset.Selector
	budget *policyv1.PodDisruptionBudget
}

// of returns the budget of a pod; nil if it has none. The API server evicts no pod that has several, so for these it returns one that needs all pods.
func (x *budgetIndex) of(p *pod) (found *policyv1.PodDisruptionBudget) {
	if len(x.all) == 0 {
		return nil
	}
	if x.index == nil {
		x.index = podset.Index[*selectingBudget]{}
		for key, b := range x.all {
			s := podset.InNamespace(key.Namespace, b.Spec.Selector)
			x.index.Add(&selectingBudget{Selector: s, budget: b}, s)
		}
	}
	for s := range x.index.Candidates(p.key.Namespace, p.labels) {
		if s.budget == found || !s.Selects(p.key.Namespace, nil, p.labels) {
			continue
		}
		if found != nil {
			return &policyv1.PodDisruptionBudget{}
		}
		found = s.budget
	}
	return found
}

// budgetBlocks reports whether a PodDisruptionBudget never allows the eviction of a pod.
func (r *Rollup) budgetBlocks(budgets *budgetIndex, p *pod) bool {
	b := budgets.of(p)
	if !needsAll(b) {
		return false
	}
	getsSuccessor := p.terms.NoSuccessor(r.evictions.cluster) == ""
	return !eviction.NeedsOnePod(b) || !getsSuccessor
}

func (e *evictions) noteOutage(p *pod, object *corev1.Pod) {
	workload := p.terms.Workload
	at := eviction.BrokenAt(object)
	if at.IsZero() && e.degraded.Has(workload) {
		e.version++
	}
	if at.IsZero() || p.terminal || workload.Kind == "" || p.terms.EndsByItself() {
		return
	}
	if e.down[workload] == nil {
		e.down[workload] = map[*pod]time.Time{}
	}
	e.down[workload][p] = at
}

func (e *evictions) forgetOutage(p *pod) {
	delete(e.down[p.terms.Workload], p)
	if len(e.down[p.terms.Workload]) == 0 {
		delete(e.down, p.terms.Workload)
	}
}

// indispensable returns the pods that have to stay because replicas are broken.
func (e *evictions) indispensable(budgets *budgetIndex, now time.Time) sets.Set[*pod] {
	out := sets.New[*pod]()
	for workload, down := range e.down {
		serving := e.serving[workload]
		if len(serving) == 0 {
			for p, brokenAt := range down { // no successor starts first for a pod that is not Ready
				if !now.Before(brokenAt) && needsAll(budgets.of(p)) {
					out.Insert(p)
				}
			}
			continue
		}
		health := eviction.Health{Rollout: e.cluster.RolloutOf(workload), Budget: budgets.of(serving[0]), Pods: len(serving) + len(down)}
		for p, brokenAt := range down {
			if !now.Before(brokenAt) {
				health.AddBroken(p.nodeName())
			}
		}
		for _, p := range serving {
			draining := p.node != nil && p.node.draining // its drain knows how long to wait for a slow successor
			if !draining && health.Keeps(p.nodeName()) {
				out.Insert(p)
			}
		}
	}
	e.degraded = sets.New[eviction.Workload]()
	for p := range out {
		e.degraded.Insert(p.terms.Workload)
	}
	return out
}

func (p *pod) nodeName() string {
	if p.node == nil {
		return ""
	}
	return p.node.name
}
