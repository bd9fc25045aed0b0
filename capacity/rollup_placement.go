package capacity

import (
	"maps"
	"reflect"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity/internal/podset"
)

// UpsertBudget adds or updates a PodDisruptionBudget. Only budgets that require all of their pods are stored, as these never
// allow an eviction. The others allow one as soon as enough pods are healthy.
func (r *Rollup) UpsertBudget(b *policyv1.PodDisruptionBudget) {
	key := types.NamespacedName{Namespace: b.Namespace, Name: b.Name}
	if b.Spec.Selector == nil || b.Status.ExpectedPods == 0 || b.Status.DesiredHealthy < b.Status.ExpectedPods {
		r.DeleteBudget(key)
		return
	}
	if !reflect.DeepEqual(r.budgets[key], b.Spec.Selector) {
		r.budgets[key] = b.Spec.Selector
		r.forgetSurvey()
	}
}

// DeleteBudget removes a PodDisruptionBudget if it is known.
func (r *Rollup) DeleteBudget(key types.NamespacedName) {
	if r.budgets[key] != nil {
		delete(r.budgets, key)
		r.forgetSurvey()
	}
}

// Standing is StandingAt for callers without a clock. Pods that are protected for a time count as movable.
func (r *Rollup) Standing() map[string]map[string]int32 {
	return r.standing(func(time.Time) bool { return false })
}

// StandingAt returns how many pods run on each machine, by machine and need. It counts the pods that the last Snapshot
// included. The need "" counts pods that must not be moved: they or their node forbid it, a PodDisruptionBudget never allows
// their eviction, or the Snapshot did not include them.
func (r *Rollup) StandingAt(now time.Time) map[string]map[string]int32 { return r.standing(now.Before) }

func (r *Rollup) standing(inFuture func(time.Time) bool) map[string]map[string]int32 {
	blocked := r.budgetBlocks()
	out := map[string]map[string]int32{}
	for _, n := range r.nodes {
		machine := n.labels[fleetv1alpha1.LabelMachine]
		if machine == "" {
			continue
		}
		if n.survey != nil {
			out[machine] = maps.Clone(n.survey)
			continue
		}
		pods, timed := map[string]int32{}, false
		for _, p := range n.pods {
			timed = timed || !p.protected.IsZero()
			counted := p.countedIn()
			if counted != nil && counted.omitted {
				counted = nil
			}
			if counted != nil {
				pods[counted.id]++
			}
			if !p.ended && !p.ofNode && (counted == nil || p.doNotEvict || inFuture(p.protected) || n.doNotDrain || blocked(p)) {
				pods[""]++
			}
		}
		if out[machine] = pods; !timed {
			n.survey = maps.Clone(pods)
		}
	}
	return out
}

// forgetSurvey is for a change that may affect the pods of any node.
func (r *Rollup) forgetSurvey() {
	for _, n := range r.nodes {
		n.survey = nil
	}
}

// awaitsReplacement reports whether a terminating pod stands for its replacement, as its StatefulSet creates the next pod only when this one
// is gone. Without it the demand would fall during a drain or a rolling update, and the node that the next pod needs would be reclaimed.
func awaitsReplacement(p *corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(p)
	return p.Spec.NodeName != "" && owner != nil && owner.Kind == "StatefulSet"
}

// budgetBlocks returns a function that reports whether a PodDisruptionBudget never allows the eviction of a pod.
func (r *Rollup) budgetBlocks() func(*pod) bool {
	if len(r.budgets) == 0 {
		return func(*pod) bool { return false }
	}
	index := podset.Index[*podset.Selector]{}
	for budget, b := range r.budgets {
		s := podset.InNamespace(budget.Namespace, b)
		index.Add(&s, s)
	}
	return func(p *pod) bool {
		for s := range index.Candidates(p.key.Namespace, p.labels) {
			if s.Selects(p.key.Namespace, nil, p.labels) {
				return true
			}
		}
		return false
	}
}

// NeedsSurvey reports whether a row has a hard rule between pods. The planner then has to know where pods run, so every roll-up has to
// be sent with StandingAt. Version then also changes if a pod moves to another node.
func (r *Rollup) NeedsSurvey() bool { return r.podsWithRules > 0 }

// UpsertNamespace adds or updates a namespace, whose labels a namespaceSelector may select. Unknown namespaces have only their name.
func (r *Rollup) UpsertNamespace(ns *corev1.Namespace) { r.sets.setNamespace(ns.Name, ns.Labels) }

// DeleteNamespace removes a namespace if it is known.
func (r *Rollup) DeleteNamespace(name string) { r.sets.setNamespace(name, nil) }
