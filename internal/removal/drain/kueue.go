package drain

import (
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/removal"
)

// This file is the Admission brake. Kueue admits each pod of a Deployment on its own, so the quota of an evicted pod may go to another
// workload. A drain therefore releases such a pod from its ReplicaSet, and evicts it when Kueue has let the successor run.

// ErrMayPreempt means that a Release action has not detached a pod, because Kueue might preempt another workload for the successor.
var ErrMayPreempt = errors.New("its ClusterQueue has no unused quota for a further pod, and may preempt other workloads")

// kueueKeepReason returns why Kueue's rules forbid to evict one of a node's pods, whatever the state of its queue. Otherwise it returns "".
func (w *workloads) kueueKeepReason(instruction *Instruction, pod *corev1.Pod, podInfo *eviction.Pod) string {
	if !instruction.Obeys(removal.Admission) || instruction.AtDeadline {
		return ""
	}
	if reason := podInfo.HeldByKueue(w.cluster); reason != "" {
		return fmt.Sprintf("pod %s %s", nameOf(pod), reason)
	}
	if eviction.NeedsAdmission(pod) && !instruction.Obeys(removal.Successor) {
		return notAdmittedReason(pod, "its node has to end before the next one is launched")
	}
	return ""
}

func notAdmittedReason(pod *corev1.Pod, cause string) string {
	return fmt.Sprintf("pod %s %s%s", nameOf(pod), eviction.NotAdmittedReason, cause)
}

// waitsForAdmission reports whether the pod has to stay because Kueue has not let its successor run yet.
func (b *batchBuilder) waitsForAdmission(pod *corev1.Pod, podInfo *eviction.Pod) bool {
	if !eviction.NeedsAdmission(pod) || !podInfo.IsReplica() {
		return false
	}
	if b.awaitAdmittedSuccessor(pod, podInfo) {
		return true
	}
	// The next successor may need this pod's quota. So the eviction does not wait for the other workloads on the node.
	b.waitingWorkloads[podInfo.Workload] = true
	return false
}

// awaitAdmittedSuccessor requests the pod's successor when it is the pod's turn, and reports whether the pod has to wait. If no successor
// can start first, it gives up the drain. At a deadline, it leaves the pod to the other rules instead.
func (b *batchBuilder) awaitAdmittedSuccessor(pod *corev1.Pod, podInfo *eviction.Pod) (waits bool) {
	w := b.workloads
	siblings := w.siblingsOf(pod, podInfo)
	if reason := b.narrowedWidthReason(pod, siblings); reason != "" {
		b.batch.refusal = reason
		return true
	}
	if Released(pod) && b.hasSuccessor(pod, siblings) {
		return false
	}
	if w.movesAtDeadline(b.drain.instruction, pod, podInfo.Workload) {
		return false
	}
	if obstacle := b.admissionObstacle(pod, siblings); obstacle != "" {
		if b.drain.instruction.AtDeadline {
			return false
		}
		b.batch.refusal = notAdmittedReason(pod, obstacle)
		return true
	}
	if b.needsSuccessorRequest(pod, siblings) {
		b.requestSuccessor(pod)
	}
	return true
}

// hasSuccessor reports whether the workload has all its replicas without the pod. They have to be available if the pod is Ready. A replica
// that was broken before the drain only has to have a node, as it holds its quota, too.
func (b *batchBuilder) hasSuccessor(pod *corev1.Pod, siblings []*corev1.Pod) bool {
	w := b.workloads
	rollout := w.cluster.RolloutOf(eviction.WorkloadOf(pod))
	running := filter(siblings, func(other *corev1.Pod) bool {
		isLeaving := isTerminating(other) || b.selectedPods[other.UID] || w.step.evictions.wasAttempted(other, w.step.now)
		if other.Spec.NodeName == "" || isLeaving {
			return false
		}
		wasBroken := w.isBroken(other) && other.CreationTimestamp.Time.Before(b.drain.startedAt)
		return wasBroken || !eviction.IsReady(pod) || w.isAvailable(other, rollout)
	})
	return rollout.Replicas != nil && len(running) >= int(*rollout.Replicas)
}

// admissionObstacle returns why the drain expects no successor to run before the pod is evicted. It returns "" if one may.
func (b *batchBuilder) admissionObstacle(pod *corev1.Pod, siblings []*corev1.Pod) string {
	if i := slices.IndexFunc(siblings, b.workloads.isDeniedByKueue); i >= 0 {
		return fmt.Sprintf("Kueue has not admitted pod %s within %s", siblings[i].Name, b.workloads.admissionTimeout())
	}
	return b.noSuccessorReason(pod)
}

// isDeniedByKueue reports whether the pod has waited for Kueue for so long that a drain does not wait any further.
func (w *workloads) isDeniedByKueue(pod *corev1.Pod) bool {
	if !eviction.IsGatedByKueue(pod) || isTerminating(pod) {
		return false
	}
	return w.step.reachedOrRequeue(pod.CreationTimestamp.Add(w.admissionTimeout()))
}

// admissionTimeout is how long a drain waits for Kueue. The wait is short, because the successor may block other workloads in its queue.
func (w *workloads) admissionTimeout() time.Duration {
	return min(successorBindTimeout, w.step.config.DrainDeadline.Duration/2)
}

// needsSuccessorRequest reports whether the pod is to be released now, or was released and its ReplicaSet has created no successor yet.
//
// A node and a workload each have one successor at a time, so that a queue needs unused quota for only one pod.
func (b *batchBuilder) needsSuccessorRequest(pod *corev1.Pod, siblings []*corev1.Pod) bool {
	w := b.workloads
	replicas := w.cluster.RolloutOf(eviction.WorkloadOf(pod)).Replicas
	if replicas == nil || *replicas == 0 {
		return false
	}
	if b.hasRequestedSuccessor(pod) {
		return len(slices.DeleteFunc(slices.Clone(siblings), isTerminating)) < int(*replicas)
	}
	if slices.ContainsFunc(siblings, eviction.IsGatedByKueue) {
		return false
	}
	return !slices.ContainsFunc(siblings, b.holdsExtraQuota) && !slices.ContainsFunc(b.drain.pods, b.holdsExtraQuota)
}

// hasRequestedSuccessor reports whether the pod is released, or was restored while the drain still waits for its ReplicaSet.
func (b *batchBuilder) hasRequestedSuccessor(pod *corev1.Pod) bool {
	_, isWaiting := b.previousAwaitingSiblingSince[pod.UID]
	return isWaiting || Released(pod)
}

// holdsExtraQuota reports whether both the pod and its successor may hold quota. A pod that does not end in its grace period is ignored.
func (b *batchBuilder) holdsExtraQuota(pod *corev1.Pod) bool {
	if !eviction.NeedsAdmission(pod) {
		return false
	}
	if isTerminating(pod) {
		return b.workloads.step.now.Before(pod.DeletionTimestamp.Add(podCreationTimeout))
	}
	return b.hasRequestedSuccessor(pod)
}

// mayLoseLastReadyPod reports whether a deadline has passed, and the only pods that could take over from the last Ready pod of a workload
// are ones that Kueue does not admit.
func (b *batchBuilder) mayLoseLastReadyPod(pod *corev1.Pod, siblings []*corev1.Pod) bool {
	if !b.drain.instruction.AtDeadline || !eviction.NeedsAdmission(pod) || len(siblings) == 0 {
		return false
	}
	return len(filter(siblings, b.workloads.isDeniedByKueue)) == len(siblings)
}

// selectReleases returns the pods to detach from their ReplicaSets now. Of those that Kueue manages, that is the first one that has a place.
// They get the same check and the same steering taints as a pod that is evicted, as their successors are scheduled before the eviction.
func (s *step) selectReleases(dr *nodeDrain, candidates []*corev1.Pod) []*corev1.Pod {
	selected := slices.DeleteFunc(slices.Clone(candidates), eviction.NeedsAdmission)
	for _, pod := range filter(candidates, eviction.NeedsAdmission) {
		if len(s.podsThatFit(dr, []*corev1.Pod{pod})) > 0 {
			return append(selected, pod)
		}
	}
	return selected
}
