package workloads

import (
	"iter"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/podsets"
	"github.com/drover-sh/drover/internal/kueue/reservationmark"
)

// Kueue's labels or annotations in which a pod names its Workload before that has the pod as an owner.
const (
	keyPrebuilt = "kueue.x-k8s.io/prebuilt-workload-name"
	keyPodGroup = "kueue.x-k8s.io/pod-group-name"
)

// Owners finds the workloads of pods.
type Owners struct {
	// byKey has the workloads by their namespace and each result of KeysOf.
	byKey map[types.NamespacedName]*kueue.Workload
	// limited: one of the workloads has a time limit.
	limited bool
}

// OwnersOf indexes the admitted workloads.
func OwnersOf(all []kueue.Workload) *Owners {
	var admitted []*kueue.Workload
	for i := range all {
		conditions := all[i].Status.Conditions
		if apimeta.IsStatusConditionTrue(conditions, kueue.WorkloadAdmitted) && !apimeta.IsStatusConditionTrue(conditions, kueue.WorkloadFinished) {
			admitted = append(admitted, &all[i])
		}
	}
	return NewOwners(admitted)
}

// NewOwners indexes some workloads, whatever their state is.
func NewOwners(some []*kueue.Workload) *Owners {
	o := &Owners{byKey: map[types.NamespacedName]*kueue.Workload{}}
	for _, wl := range some {
		o.limited = o.limited || wl.Spec.MaximumExecutionTimeSeconds != nil
		for _, key := range KeysOf(wl) {
			at := types.NamespacedName{Namespace: wl.Namespace, Name: key}
			if o.byKey[at] == nil || key == wl.Name || key == string(wl.UID) { // a variant also has the keys of its parent
				o.byKey[at] = wl
			}
		}
	}
	return o
}

// Of returns the workload of a pod; nil if it has none.
func (o *Owners) Of(pod *corev1.Pod) *kueue.Workload {
	for key := range KeysOfPod(pod) {
		if wl := o.byKey[types.NamespacedName{Namespace: pod.Namespace, Name: key}]; wl != nil && !IsOfOtherJob(pod, wl) {
			return wl
		}
	}
	return nil
}

// KeysOf returns the names and UIDs by which pods refer to a workload.
func KeysOf(wl *kueue.Workload) []string {
	keys := []string{string(wl.UID), wl.Name, podsets.JobOf(wl).Name}
	for _, owner := range wl.OwnerReferences {
		keys = append(keys, string(owner.UID))
	}
	if _, request := ConsumedBy(wl); request != "" {
		keys = append(keys, request)
	}
	if parent := flavors.Parent(wl); parent != nil {
		keys = append(keys, parent.Name)
	}
	return keys
}

// KeysOfPod returns the keys that the pod's workload may have in KeysOf, the most exact first. A workload with such a key is the pod's,
// unless IsOfOtherJob is true.
func KeysOfPod(pod *corev1.Pod) iter.Seq[string] {
	return func(yield func(string) bool) {
		var controller types.UID
		if owner := metav1.GetControllerOfNoCopy(pod); owner != nil {
			controller = owner.UID
		}
		for _, key := range []string{
			pod.Annotations[kueue.WorkloadSliceNameAnnotation], pod.Annotations[kueue.WorkloadAnnotation], string(pod.UID), string(controller),
			pod.Annotations[keyPrebuilt], pod.Labels[keyPrebuilt], pod.Annotations[keyPodGroup], pod.Labels[keyPodGroup],
			pod.Annotations[autoscalingv1.ProvisioningRequestPodAnnotationKey],
		} {
			if key != "" && !yield(key) {
				return
			}
		}
		for _, mark := range reservationmark.OfPod(pod) { // last, as decoding is costly
			if mark.Workload != "" && !yield(string(mark.Workload)) {
				return
			}
		}
	}
}

// IsOfOtherJob reports whether a pod shows that it does not belong to a workload. The pods of a copied job have the annotations of the
// original, so a reservation alone does not prove that they do.
func IsOfOtherJob(pod *corev1.Pod, wl *kueue.Workload) bool {
	if pod.Namespace != wl.Namespace {
		return true
	}
	job := metav1.GetControllerOfNoCopy(wl)
	controller := metav1.GetControllerOfNoCopy(pod)
	if job != nil && controller != nil && job.Kind == "Job" && controller.Kind == "Job" {
		return job.UID != controller.UID
	}
	name := pod.Annotations[kueue.WorkloadAnnotation]
	if parent := flavors.Parent(wl); parent != nil {
		return name != "" && name != parent.Name
	}
	return name != "" && name != wl.Name && !podsets.IsElastic(wl) // the pods of an elastic job keep the name of an earlier workload
}

// IsService reports whether a pod belongs to a service.
func (o *Owners) IsService(pod *corev1.Pod) bool { return isService(&pod.Spec, o.Of(pod)) }

// IsServiceWorkload reports whether a workload is a service.
func IsServiceWorkload(wl *kueue.Workload) bool {
	return len(wl.Spec.PodSets) > 0 && isService(&wl.Spec.PodSets[0].Template.Spec, wl)
}

// isService reports whether a pod runs until somebody stops it, so that no workload should wait for its end. The restart policy alone does not
// show that: the pods of a RayJob may be restarted until the job ends, and the pods of a RayService may be replaced instead. wl may be nil.
func isService(spec *corev1.PodSpec, wl *kueue.Workload) bool {
	ownedBy := func(suffixes ...string) bool {
		return slices.ContainsFunc(wl.OwnerReferences, func(owner metav1.OwnerReference) bool {
			return slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(owner.Kind, suffix) })
		})
	}
	switch {
	case wl == nil:
	case wl.Spec.MaximumExecutionTimeSeconds != nil, ownedBy("Job"):
		return false
	case ownedBy("Service", "Cluster"):
		return true
	}
	return spec.RestartPolicy == corev1.RestartPolicyAlways
}
