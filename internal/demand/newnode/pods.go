package newnode

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand/pending"
)

// systemClassPrefix begins the names of Kubernetes' own PriorityClasses. No other class may have it.
const systemClassPrefix = "system-"

// MayWait reports whether the pod is one that can wait for a new node.
func MayWait(preemptor *corev1.Pod) bool {
	return !podneeds.IsDaemonPod(preemptor) && !strings.HasPrefix(preemptor.Spec.PriorityClassName, systemClassPrefix)
}

// LosesWork reports whether a preemption would end the work of a running Job or gang. podsIn lists the pods of a namespace.
//
// Kubernetes prefers the victims that have started last. A victim that is still starting has done no work itself, but its gang fails with it,
// and so may its Job.
func LosesWork(victim *corev1.Pod, cluster eviction.Cluster, podsIn func(namespace string) []*corev1.Pod) bool {
	if victim.DeletionTimestamp != nil || podneeds.IsTerminal(victim) {
		return false
	}
	terms := eviction.Of(victim).WithGang(mayBeInBatchGang(victim))
	if !terms.HasWorkToLose(cluster) {
		return false
	}
	if isRunning(victim) || terms.IsGangMember() {
		return true
	}
	return terms.Workload.Kind == "Job" && hasRunningSibling(victim, podsIn(victim.Namespace))
}

func isRunning(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodRunning && pod.DeletionTimestamp == nil
}

// hasRunningSibling reports whether one of the other pods runs, and has the pod's controller. The pod must have a controller.
func hasRunningSibling(pod *corev1.Pod, others []*corev1.Pod) bool {
	controller := metav1.GetControllerOfNoCopy(pod).UID
	return slices.ContainsFunc(others, func(other *corev1.Pod) bool {
		owner := metav1.GetControllerOfNoCopy(other)
		return owner != nil && owner.UID == controller && isRunning(other)
	})
}

// mayBeInBatchGang guesses whether the pod is in a gang of Volcano or KAI, whose PodGroups the scheduler cannot read. Both also create a
// PodGroup for the pods of a ReplicaSet, which are no gang.
func mayBeInBatchGang(pod *corev1.Pod) bool {
	volcano, kai := pending.BatchGroupNames(pod)
	hasGroup := volcano != "" || kai != ""
	return hasGroup && !podneeds.IsDaemonPod(pod) && !eviction.WorkloadOf(pod).Replicated()
}
