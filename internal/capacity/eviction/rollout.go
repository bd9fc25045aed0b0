package eviction

import (
	"cmp"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/capacity/conditions"
)

// Rollout is what a workload's own object says about replacing its pods.
type Rollout struct {
	// Replicas is nil if the object is unknown.
	Replicas *int32
	// MinReady is how long a pod has to be Ready to count as available.
	MinReady time.Duration
	// Template is nil if the object is unknown.
	Template *corev1.PodSpec
	// Ordered: a pod is created only while all pods with lower ordinals are available.
	Ordered bool

	maxUnavailable intstr.IntOrString
}

// Precedes reports whether one pod has to be available before another is created. Their names differ only in the ordinal.
func (r Rollout) Precedes(first, second *corev1.Pod) bool { return r.precedes(first.Name, second.Name) }

func (r Rollout) precedes(first, second string) bool {
	return r.Ordered && cmp.Or(cmp.Compare(len(first), len(second)), cmp.Compare(first, second)) < 0
}

// ReadyLongEnough reports whether a Ready pod has been so for MinReady.
func (r Rollout) ReadyLongEnough(pod *corev1.Pod, now time.Time) bool {
	return r.MinReady == 0 || now.Sub(ReadySince(pod)) >= r.MinReady
}

// MaxUnavailable returns how many of so many replicas may be unavailable. It is at least one.
func (r Rollout) MaxUnavailable(replicas int) int {
	n, _ := intstr.GetScaledValueFromIntOrPercent(&r.maxUnavailable, replicas, false) // 0 with an error
	return max(n, 1)
}

// RolloutOf reads a workload. A Deployment with the strategy Recreate gets the default of a rolling update. Other kinds spare one pod.
func (c Cluster) RolloutOf(w Workload) (r Rollout) {
	if w.Kind == kindDeployment {
		r.maxUnavailable = maxUnavailableOf(nil)
	}
	switch {
	case w.Kind == kindDeployment && c.Deployment != nil:
		if d := c.Deployment(w.Namespace, w.Name); d != nil {
			r.read(d.Spec.Replicas, d.Spec.MinReadySeconds, &d.Spec.Template)
			r.maxUnavailable = maxUnavailableOf(d)
		}
	case w.Kind == kindStatefulSet && c.StatefulSet != nil:
		if s := c.StatefulSet(w.Namespace, w.Name); s != nil {
			r.read(s.Spec.Replicas, s.Spec.MinReadySeconds, &s.Spec.Template)
			r.Ordered = s.Spec.PodManagementPolicy != appsv1.ParallelPodManagement
		}
	case w.Kind == kindReplicaSet && c.ReplicaSet != nil:
		if s := c.ReplicaSet(w.Namespace, w.Name); s != nil {
			r.read(s.Spec.Replicas, s.Spec.MinReadySeconds, &s.Spec.Template)
		}
	}
	return r
}

// maxUnavailableOf returns the default if the Deployment is nil.
func maxUnavailableOf(d *appsv1.Deployment) intstr.IntOrString {
	if d == nil || d.Spec.Strategy.RollingUpdate == nil || d.Spec.Strategy.RollingUpdate.MaxUnavailable == nil {
		return intstr.FromString("25%")
	}
	return *d.Spec.Strategy.RollingUpdate.MaxUnavailable
}

func (r *Rollout) read(replicas *int32, minReadySeconds int32, template *corev1.PodTemplateSpec) {
	r.Replicas = replicas
	r.MinReady = time.Duration(minReadySeconds) * time.Second
	r.Template = &template.Spec
}

// HasBudget reports whether a PodDisruptionBudget selects the pod. The API server then limits its eviction.
func (c Cluster) HasBudget(pod *corev1.Pod) bool { return c.BudgetOf(pod) != nil }

// BudgetsAllow reports whether the PodDisruptionBudgets of the pods allow to evict all of them now.
func (c Cluster) BudgetsAllow(pods []*corev1.Pod) bool {
	used := map[types.NamespacedName]int32{}
	for _, pod := range pods {
		if b := c.BudgetOf(pod); b != nil && IsReady(pod) {
			key := types.NamespacedName{Namespace: b.Namespace, Name: b.Name}
			used[key]++
			if used[key] > b.Status.DisruptionsAllowed {
				return false
			}
		}
	}
	return true
}

// AllowsUnreadyPods reports whether the API server evicts a running pod that is not Ready, although its budget allows no disruption.
func AllowsUnreadyPods(spec policyv1.PodDisruptionBudgetSpec, status policyv1.PodDisruptionBudgetStatus) bool {
	isHealthy := status.DesiredHealthy > 0 && status.CurrentHealthy >= status.DesiredHealthy
	return isHealthy || ptr.Deref(spec.UnhealthyPodEvictionPolicy, "") == policyv1.AlwaysAllow
}

// BudgetNeedsScale reports whether the pod's PodDisruptionBudget is relative to the replicas of its controller. Such a budget allows no
// eviction at all while the controller of one of its pods has no scale subresource.
func (c Cluster) BudgetNeedsScale(pod *corev1.Pod) bool { return needsScale(c.BudgetOf(pod)) }

func needsScale(b *policyv1.PodDisruptionBudget) bool {
	return b != nil && (b.Spec.MaxUnavailable != nil || (b.Spec.MinAvailable != nil && b.Spec.MinAvailable.Type == intstr.String))
}

// BudgetOf returns the first budget that selects the pod. The API server evicts no pod that has several.
func (c Cluster) BudgetOf(pod *corev1.Pod) *policyv1.PodDisruptionBudget {
	if c.Budgets == nil {
		return nil
	}
	for _, b := range c.Budgets(pod.Namespace) {
		if Selects(b, pod) {
			return b
		}
	}
	return nil
}

// Selects reports whether a budget selects a pod of its namespace.
func Selects(b *policyv1.PodDisruptionBudget, pod *corev1.Pod) bool {
	// A namespace may have a budget for each workload, and to parse a selector takes a hundred times as long as this check.
	if s := b.Spec.Selector; s != nil && !labels.ValidatedSetSelector(s.MatchLabels).Matches(labels.Set(pod.Labels)) {
		return false
	}
	selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
	return err == nil && selector.Matches(labels.Set(pod.Labels))
}

// ReadySince returns when the pod's condition Ready last changed.
func ReadySince(pod *corev1.Pod) time.Time {
	if ready := conditions.OfPod(pod, corev1.PodReady); ready != nil {
		return ready.LastTransitionTime.Time
	}
	return time.Time{}
}

// NeedsOnePod reports whether a budget asks for one Ready pod. An only replica meets it if its successor starts first. A percentage or a
// maxUnavailable of 0 is taken to forbid the eviction.
func NeedsOnePod(b *policyv1.PodDisruptionBudget) bool {
	return b != nil && b.Spec.MinAvailable != nil && *b.Spec.MinAvailable == intstr.FromInt32(1)
}
