package workloads

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/podsets"
	"github.com/drover-sh/drover/internal/kueue/promisemark"
)

// Owners finds the admitted workloads of pods.
type Owners struct {
	// byUID has the workloads by their UIDs, and by those of the jobs or pods that have only this one.
	byUID  map[types.UID]*kueue.Workload
	byName map[types.NamespacedName]*kueue.Workload
	// limited: one of the workloads has a time limit.
	limited bool
}

// OwnersOf indexes the workloads.
func OwnersOf(all []kueue.Workload) *Owners {
	o := &Owners{byUID: map[types.UID]*kueue.Workload{}, byName: map[types.NamespacedName]*kueue.Workload{}}
	for i := range all {
		wl := &all[i]
		if !apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadAdmitted) || apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadFinished) {
			continue
		}
		o.limited = o.limited || wl.Spec.MaximumExecutionTimeSeconds != nil
		o.byUID[wl.UID] = wl
		o.byName[client.ObjectKeyFromObject(wl)] = wl
		o.byName[podsets.JobOf(wl)] = wl
		for _, owner := range wl.OwnerReferences {
			if owner.Kind == "Job" || owner.Kind == "Pod" {
				o.byUID[owner.UID] = wl
			}
		}
	}
	return o
}

// Of returns the workload of a pod; nil if it has none.
func (o *Owners) Of(pod *corev1.Pod) *kueue.Workload {
	name := cmp.Or(pod.Annotations[kueue.WorkloadSliceNameAnnotation], pod.Annotations[kueue.WorkloadAnnotation])
	wl := cmp.Or(o.byName[types.NamespacedName{Namespace: pod.Namespace, Name: name}], o.byUID[pod.UID])
	if owner := metav1.GetControllerOfNoCopy(pod); owner != nil {
		wl = cmp.Or(wl, o.byUID[owner.UID])
	}
	if wl != nil {
		return wl
	}
	for _, m := range promisemark.OfPod(pod) {
		if promised := o.byUID[m.Workload]; promised != nil && !IsOfOtherJob(pod, promised) {
			return promised
		}
	}
	return nil
}

// IsOfOtherJob reports whether a pod shows that it does not belong to a workload. The pods of a copied job have the annotations of the
// original, so a promise alone does not prove that they do.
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

// Serves reports whether a workload is a service.
func Serves(wl *kueue.Workload) bool {
	return len(wl.Spec.PodSets) > 0 && isService(&wl.Spec.PodSets[0].Template.Spec, wl)
}

// isService reports whether a pod runs until somebody stops it, so that no workload should wait for its end. The restart policy alone does
// not show that: the pods of a RayJob may be restarted until the job ends, and those of a RayService may be replaced instead.
// wl may be nil.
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
