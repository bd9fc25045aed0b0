package drain

import (
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/removal"
)

const (
	// podCreationTimeout is how long a controller may take to create a pod. If a workload has only one pod for longer, the Drainer assumes
	// that no second pod will come.
	podCreationTimeout = 30 * time.Second
	// noSuccessorTimeout is how long a ReplicaSet has to create a successor for a detached pod. After that, the drain is abandoned.
	//
	// It is longer than podCreationTimeout, after which the pod is given back to its ReplicaSet. A ReplicaSet that was scaled to zero then
	// has time to delete the pod, so that the drain can continue.
	noSuccessorTimeout = 2 * podCreationTimeout
	// successorBindTimeout is the minimum time that a drain waits for an unschedulable successor to get a node.
	successorBindTimeout = 2 * time.Minute
	// terminationReserve is the time that a drain sets aside for the old pod to terminate. The drain stops waiting for an unschedulable
	// successor this long before its deadline.
	terminationReserve = 2 * time.Minute
	// terminationReserveDivisor limits terminationReserve to a quarter of the drain's deadline.
	terminationReserveDivisor = 4
)

// errQuota means that a ResourceQuota has room for the successor of a pod only when that pod is gone.
var errQuota = errors.New("a ResourceQuota allows no further pod")

// isLimitedByQuota reports whether the drain has found that only a quota keeps the pod's successor from starting first.
func (dr *nodeDrain) isLimitedByQuota(pod *corev1.Pod) bool {
	return errors.Is(dr.podErrs[pod.UID], errQuota)
}

// awaitSuccessorOrAcceptDowntime decides what happens to the last Ready pod of a workload. There are three outcomes:
//
//   - If a successor can start first, the pod waits. If no successor exists yet, the batch requests one.
//   - If no successor can start first and downtime is allowed, the pod may be evicted. Only this case returns true.
//   - If no successor can start first and downtime is forbidden, the drain is given up through batch.refusal.
func (b *batchBuilder) awaitSuccessorOrAcceptDowntime(pod *corev1.Pod, siblings []*corev1.Pod) (mayEvict bool) {
	livingSiblings := slices.DeleteFunc(slices.Clone(siblings), isTerminating)
	if spreadMayBlockSuccessor(pod, livingSiblings) {
		if !b.successorBindTimedOut(livingSiblings[0]) {
			return false
		}
		return b.acceptDowntimeOrGiveUp(pod, "its spread constraint leaves no node for a second pod")
	}
	if reason := b.noSuccessorReason(pod); reason != "" {
		// Wait for a sibling to become Ready. A terminating sibling counts too, because a StatefulSet recreates it after it is gone.
		if len(siblings) > 0 {
			return false
		}
		// The controller may be just about to create a sibling.
		waitingSince := b.recordWaitForSibling(pod)
		if !b.workloads.step.reachedOrRequeue(waitingSince.Add(podCreationTimeout)) {
			return false
		}
		return b.acceptDowntimeOrGiveUp(pod, reason)
	}
	if len(livingSiblings) == 0 && !b.workloads.isScaledToZero(pod) {
		b.requestSuccessor(pod)
	}
	return false
}

// noSuccessorReason returns why no successor can start while the pod still runs. It returns "" if a successor can start first.
func (b *batchBuilder) noSuccessorReason(pod *corev1.Pod) string {
	for _, obstacle := range []error{ErrNoSurge, ErrMayPreempt, errQuota} {
		if errors.Is(b.drain.podErrs[pod.UID], obstacle) {
			return obstacle.Error()
		}
	}
	podInfo := eviction.Of(pod)
	return podInfo.NoSuccessor(b.workloads.cluster)
}

// requestSuccessor makes a ReplicaSet create a successor for a pod. The first call adds the pod to the batch's list of pods to
// detach. Later calls wait for the successor to be created, and give up the drain after noSuccessorTimeout.
func (b *batchBuilder) requestSuccessor(pod *corev1.Pod) {
	_, alreadyWaiting := b.previousAwaitingSiblingSince[pod.UID]
	if !Released(pod) && !alreadyWaiting {
		b.batch.toReleaseFromReplicaSet = append(b.batch.toReleaseFromReplicaSet, pod)
		return
	}
	waitingSince := b.recordWaitForSibling(pod)
	if b.workloads.cluster.OnlyQuotaForbidsSurge(eviction.WorkloadOf(pod)) {
		b.drain.addPodError(PodError{Pod: pod.UID, Err: errQuota})
	}
	b.workloads.step.requeueAt(waitingSince.Add(podCreationTimeout)) // at that time, the restorer gives the pod back to its ReplicaSet
	if b.workloads.step.reachedOrRequeue(waitingSince.Add(noSuccessorTimeout)) {
		b.batch.refusal = whyItAwaitsSuccessor(pod) + ", and its ReplicaSet has created no replacement pod: a quota or an admission policy may forbid one"
	}
}

// whyItAwaitsSuccessor says why the successor of a pod has to start first.
func whyItAwaitsSuccessor(pod *corev1.Pod) string {
	if eviction.NeedsAdmission(pod) {
		return fmt.Sprintf("pod %s would lose its quota in Kueue", nameOf(pod))
	}
	return fmt.Sprintf("pod %s is the last Ready pod of its workload", nameOf(pod))
}

// acceptDowntimeOrGiveUp handles a last Ready pod whose successor cannot start first. The reason parameter says what prevents that.
//
// If the Stay brake applies and the pod does not allow downtime, it abandons the drain. It returns true if the pod may be evicted, that is,
// if neither this pod nor an earlier one has caused the drain to be abandoned.
func (b *batchBuilder) acceptDowntimeOrGiveUp(pod *corev1.Pod, reason string) (mayEvict bool) {
	if b.drain.instruction.Obeys(removal.Stay) && !eviction.Of(pod).AllowsDowntime {
		b.batch.refusal = fmt.Sprintf("pod %s is the last Ready pod of its workload, and no replacement pod can start first: %s", nameOf(pod), reason)
	}
	return b.batch.refusal == ""
}

// recordWaitForSibling records that the pod is its workload's only pod, and is waiting for a second one. It returns when that wait began.
func (b *batchBuilder) recordWaitForSibling(pod *corev1.Pod) time.Time {
	since, wasWaiting := b.previousAwaitingSiblingSince[pod.UID]
	if !wasWaiting {
		since = b.workloads.step.now
	}
	b.drain.awaitingSiblingSince[pod.UID] = since
	return since
}

// spreadMayBlockSuccessor reports whether the pod's successor is unschedulable, perhaps because of the pod itself. A pod that is detached
// from its ReplicaSet keeps running, so it still counts towards the skew of a hard spread constraint.
func spreadMayBlockSuccessor(pod *corev1.Pod, livingSiblings []*corev1.Pod) bool {
	if !Released(pod) || !hasHardDomainSpread(pod) {
		return false
	}
	return len(livingSiblings) == 1 && conditions.IsUnschedulable(livingSiblings[0])
}

// successorBindTimedOut reports whether the drain has waited long enough for an unschedulable successor to get a node. The successor may
// only be waiting for a slow launch, so the drain waits until shortly before its deadline.
func (b *batchBuilder) successorBindTimedOut(successor *corev1.Pod) bool {
	s := b.workloads.step
	deadline := s.config.DrainDeadline.Duration
	reserve := min(terminationReserve, deadline/terminationReserveDivisor)
	if !s.reachedOrRequeue(b.drain.lastProgressAt.Add(deadline - reserve)) {
		return false
	}
	return s.reachedOrRequeue(successor.CreationTimestamp.Add(successorBindTimeout))
}

// hasHardDomainSpread reports whether the pod has a hard spread constraint by a key other than the host name. Constraints by host name do not
// count, because any new node satisfies them.
func hasHardDomainSpread(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Spec.TopologySpreadConstraints, func(c corev1.TopologySpreadConstraint) bool {
		return c.WhenUnsatisfiable == corev1.DoNotSchedule && c.TopologyKey != corev1.LabelHostname
	})
}
