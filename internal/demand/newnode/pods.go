package newnode

import (
	"strings"

	corev1 "k8s.io/api/core/v1"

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

// LosesWork reports whether a preemption would end the work of a running Job or gang.
func LosesWork(victim *corev1.Pod, cluster eviction.Cluster) bool {
	if victim.Status.Phase != corev1.PodRunning || victim.DeletionTimestamp != nil {
		return false
	}
	terms := eviction.Of(victim).WithGang(mayBeInBatchGang(victim))
	return terms.HasWorkToLose(cluster)
}

// mayBeInBatchGang guesses whether the pod is in a gang of Volcano or KAI, whose PodGroups the scheduler cannot read. Both also create a
// PodGroup for the pods of a ReplicaSet, which are no gang.
func mayBeInBatchGang(pod *corev1.Pod) bool {
	volcano, kai := pending.BatchGroupNames(pod)
	hasGroup := volcano != "" || kai != ""
	return hasGroup && !podneeds.IsDaemonPod(pod) && !eviction.WorkloadOf(pod).Replicated()
}
