package kubectl

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/duration"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand/clusterstate"
)

// labelAllowEviction is the label of kube-system that the admission policy drover-manager-evictions asks for.
const labelAllowEviction = "fleet.lucy.sh/allow-eviction"

// podRule returns why a pod is not evicted to save money, as a phrase that follows its name, and what the user can do about that. why
// is empty if the rule allows the eviction.
type podRule func(*corev1.Pod) (why, remedy string)

// podRules has the methods of type podRule.
type podRules struct {
	now     time.Time
	cluster eviction.Cluster
	budgets func(namespace string) []*policyv1.PodDisruptionBudget
	// serving counts the Ready pods of each workload.
	serving map[eviction.Workload]int
	// pods has the pods of each workload that have not terminated.
	pods map[eviction.Workload][]*corev1.Pod
	// bound has the pods that have a node, and have not terminated.
	bound  []*corev1.Pod
	claims sharedClaims
}

func newPodRules(o *objects, now time.Time) *podRules {
	r := &podRules{now: now, serving: map[eviction.Workload]int{}}
	r.budgets = func(namespace string) []*policyv1.PodDisruptionBudget {
		return allIn[*policyv1.PodDisruptionBudget](o, namespace)
	}
	r.pods = map[eviction.Workload][]*corev1.Pod{}
	r.claims = sharedClaimsOf(all[*corev1.Pod](o))
	r.cluster = o.forEvictions()
	for _, pod := range all[*corev1.Pod](o) {
		p := eviction.Of(pod)
		if p.Serves() {
			r.serving[p.Workload]++
		}
		if !podneeds.IsTerminal(pod) {
			r.pods[p.Workload] = append(r.pods[p.Workload], pod)
		}
		if !podneeds.IsTerminal(pod) && pod.Spec.NodeName != "" {
			r.bound = append(r.bound, pod)
		}
	}
	return r
}

// find returns an object, or nil if it does not exist or was not read.
func find[T client.Object](o *objects, namespace, name string) T {
	object, _ := o.found[reflect.TypeFor[T]()][client.ObjectKey{Namespace: namespace, Name: name}].(T)
	return object
}

func (r *podRules) protection(pod *corev1.Pod) (why, remedy string) {
	why = eviction.ProtectionOf(pod)
	switch until := podneeds.ProtectedUntil(pod); {
	case metav1.GetControllerOfNoCopy(pod) == nil:
		return why, "Delete a pod without a controller yourself, or run it from a Deployment."
	case why != "":
		return why, "Remove the annotation that protects the pod."
	case until.After(r.now):
		return fmt.Sprintf("is protected by %s for another %s", eviction.AnnotationDoNotDisrupt, duration.HumanDuration(until.Sub(r.now))),
			"Wait for the end of the protection, or remove the annotation."
	}
	return "", ""
}

const movesAtDeadline = "Drover evicts it only at a deadline, such as policy.replacement.expireAfter."

const allowDowntime = "allow an outage with the pod annotation " + fleetv1alpha1.AnnotationAllowDowntime + "=true."

func (r *podRules) workload(pod *corev1.Pod) (why, remedy string) {
	p := r.cluster.Of(pod)
	if p.Workload.Kind == "" {
		return "", "" // see protection
	}
	p.Protection = "" // otherwise it would hide the other reasons
	if p.Ready && eviction.FollowsJobs(pod, slices.Values(r.bound)) {
		return eviction.FollowsJobsReason, "Make the affinity a preferred one."
	}
	why = p.HeldByKueue(r.cluster)
	if why != "" {
		return why, "Delete the pod yourself when its queue has unused quota. " + movesAtDeadline
	}
	why = p.HeldByVolume(r.cluster)
	if why != "" {
		return why, "Give the workload a ReadWriteMany volume, or " + allowDowntime
	}
	why = p.Stays(r.cluster, false)
	if why != "" && p.DependsOnKueue() {
		return why, "Wait for the end of the pod. " + movesAtDeadline
	}
	if why != "" {
		return why, "Wait for the end of the Job or gang. If it may be restarted, annotate its pods or their namespace with " +
			fleetv1alpha1.AnnotationEvictionWeight + "=1."
	}
	return p.Stays(r.cluster, r.hasOneReplica(p.Workload)),
		"Run a second replica of the workload, or " + allowDowntime
}

// shortage returns why the workload of a Ready pod has no pod to spare. It is empty if the workload has one.
func (r *podRules) shortage(pod *corev1.Pod) (eviction.Workload, eviction.Shortage) {
	p := eviction.Of(pod)
	if !p.Serves() {
		return p.Workload, ""
	}
	return p.Workload, r.cluster.HealthOf(pod, r.pods[p.Workload], r.now).Shortage(eviction.ReplicaOf(pod))
}

// hasOneReplica is also true for a StatefulSet that is being scaled down to one pod.
func (r *podRules) hasOneReplica(w eviction.Workload) bool {
	if replicas := r.cluster.RolloutOf(w).Replicas; !w.Replicated() && replicas != nil && *replicas == 1 {
		return true
	}
	return r.serving[w] == 1
}

func (r *podRules) localVolume(pod *corev1.Pod) (why, remedy string) {
	if v := r.cluster.LocalVolumeOf(pod); v != nil {
		return "has the local volume " + v.Name, "Move the data of the local volume, and then delete its claim and its pod."
	}
	return "", ""
}

func (r *podRules) budget(pod *corev1.Pod) (why, remedy string) {
	var selecting []*policyv1.PodDisruptionBudget
	for _, b := range r.budgets(pod.Namespace) {
		if selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector); err == nil && selector.Matches(labels.Set(pod.Labels)) {
			selecting = append(selecting, b)
		}
	}
	switch {
	case pod.Status.Phase == corev1.PodPending: // the API server ignores the budgets of such a pod
	case len(selecting) > 1:
		return fmt.Sprintf("has the PodDisruptionBudgets %s and %s, and the API server evicts no pod with two", selecting[0].Name, selecting[1].Name),
			"Let only one PodDisruptionBudget select the pod."
	case len(selecting) == 0 || selecting[0].Status.DisruptionsAllowed > 0:
	case eviction.IsReady(pod):
		return fmt.Sprintf("has the PodDisruptionBudget %s, which allows no eviction now", selecting[0].Name),
			"Relax the PodDisruptionBudget, or get more of its pods Ready."
	case !eviction.AllowsUnreadyPods(selecting[0].Spec, selecting[0].Status):
		return fmt.Sprintf("is not Ready, and has the PodDisruptionBudget %s, which allows no eviction now", selecting[0].Name),
			"Set unhealthyPodEvictionPolicy: AlwaysAllow in the PodDisruptionBudget, or get more of its pods Ready."
	}
	return "", ""
}

func (r *podRules) admission(pod *corev1.Pod) (why, remedy string) {
	if ns := r.cluster.Namespace(pod.Namespace); pod.Namespace != metav1.NamespaceSystem || ns == nil || ns.Labels[labelAllowEviction] == "true" {
		return "", ""
	}
	return "is in kube-system, where Drover's admission policy forbids evictions", "Run kubectl label namespace kube-system " + labelAllowEviction + "=true."
}

// values returns shallow copies of the objects of a kind.
func values[T any, P interface {
	*T
	client.Object
}](o *objects) (out []T) {
	for _, object := range all[P](o) {
		out = append(out, *object)
	}
	return out
}

// forEvictions ignores the errors of kinds that were not read. The output names the forbidden kinds.
func (o *objects) forEvictions() eviction.Cluster {
	cluster := clusterstate.ForEvictions(context.Background(), o, o.gangs.InGang, func(error) {})
	if o.unread[reflect.TypeFor[*corev1.PersistentVolumeClaim]()] != nil { // do not blame a claim that may be shared
		cluster.Claim = func(_, _ string) *corev1.PersistentVolumeClaim {
			return &corev1.PersistentVolumeClaim{Spec: corev1.PersistentVolumeClaimSpec{AccessModes: []corev1.PersistentVolumeAccessMode{corev1.ReadWriteMany}}}
		}
	}
	return cluster
}
