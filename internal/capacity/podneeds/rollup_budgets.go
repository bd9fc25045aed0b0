package podneeds

import (
	"reflect"

	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podset"
)

// This file finds the PodDisruptionBudgets of pods.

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
