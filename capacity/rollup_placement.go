package capacity

import (
	"maps"
	"reflect"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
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
			counted := p.counted.row
			for _, req := range p.owner.requests {
				if counted == nil {
					counted = req.counted.row
				}
			}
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

// budgetBlocks returns a function that reports whether a PodDisruptionBudget never allows the eviction of a pod. As there
// may be a budget for each pod, it finds selectors by one of their labels.
func (r *Rollup) budgetBlocks() func(*pod) bool {
	if len(r.budgets) == 0 {
		return func(*pod) bool { return false }
	}
	type label struct{ namespace, key, value string }
	selectors := map[label][]labels.Selector{}
	for budget, b := range r.budgets {
		selector, err := metav1.LabelSelectorAsSelector(b)
		if err != nil {
			continue
		}
		rarest := label{namespace: budget.Namespace}
		for key, value := range b.MatchLabels {
			if l := (label{budget.Namespace, key, value}); rarest.key == "" || len(selectors[l]) < len(selectors[rarest]) {
				rarest = l
			}
		}
		selectors[rarest] = append(selectors[rarest], selector)
	}
	return func(p *pod) bool {
		selects := func(s labels.Selector) bool { return s.Matches(labels.Set(p.labels)) }
		if slices.ContainsFunc(selectors[label{namespace: p.key.Namespace}], selects) {
			return true
		}
		for key, value := range p.labels {
			if slices.ContainsFunc(selectors[label{p.key.Namespace, key, value}], selects) {
				return true
			}
		}
		return false
	}
}

// listsDomains reports whether the row has to list domains in Need.Elsewhere, so that it depends on nodes. Without pending
// pods, a consolidation needs them to know to which domains the scheduler may move a pod.
func (w *row) listsDomains() bool {
	return (w.pending > 0 || len(w.static) > 0) && len(w.profile.domainKeys()) > 0
}

func (r *Rollup) listsDomains() bool {
	for _, w := range r.rows {
		if w.listsDomains() {
			return true
		}
	}
	return false
}

// maxDomains bounds the domains that a need lists for one topology key. Keys with more domains are left out.
const maxDomains = 256

// elsewhere returns Need.Elsewhere. Like the scheduler, it counts the domains of all nodes that the pod's labels select,
// whatever their taints.
func (r *Rollup) elsewhere(w *row) map[string]map[string]int32 {
	if !w.listsDomains() {
		return nil
	}
	keys := w.profile.domainKeys()
	honor := slices.ContainsFunc(w.profile.Spread, func(s Spread) bool { return s.HonorTaints })
	out, matters := map[string]map[string]int32{}, w.pending > 0
	for _, n := range r.nodes {
		if !n.known || n.managed() || !w.profile.MatchesLabels(n.labels) || honor && !Tolerates(w.profile.Tolerations, n.taints) {
			continue
		}
		for _, key := range keys {
			if domain, ok := n.labels[key]; ok {
				if out[key] == nil {
					out[key] = map[string]int32{}
				}
				out[key][domain] += w.static[n]
				matters = matters || w.static[n] > 0
			}
		}
	}
	if !matters {
		return nil
	}
	for key, domains := range out {
		if len(domains) > maxDomains {
			delete(out, key)
		}
	}
	return out
}
