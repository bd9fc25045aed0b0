package drain

import (
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/model/conditions"
	"github.com/drover-sh/drover/internal/model/eviction"
	"github.com/drover-sh/drover/internal/removal"
)

const (
	// podCreationTimeout is how long a controller may take to create a pod. If a workload has only one pod for longer, the Drainer assumes
	// that no second pod will come.
	podCreationTimeout = 30 * time.Second
	// releaseTimeout is how long a drain waits in total for the successor of a released pod to be created. The pod is restored after
	// podCreationTimeout. The remaining time lets a ReplicaSet that was scaled to zero delete the pod, so that the drain can continue.
	releaseTimeout = 2 * podCreationTimeout
	// successorBindTimeout is the minimum time that a drain waits for a successor that a spread constraint may keep unschedulable.
	successorBindTimeout = 2 * time.Minute
	// terminationReserve is the time at the end of the drain's deadline that is reserved for a released pod to terminate, if its successor
	// stays unschedulable.
	terminationReserve = 2 * time.Minute
	// terminationReserveDivisor limits terminationReserve to a quarter of the drain's deadline.
	terminationReserveDivisor = 4
)

// mayEvictWithoutSuccessor reports whether the last Ready pod of a workload may be evicted now, although no successor is Ready. That is
// allowed only if no successor can start first. As a side effect, it may add the pod to batch.toRelease or set batch.refusal.
func (b *batchBuilder) mayEvictWithoutSuccessor(pod *corev1.Pod, siblings []*corev1.Pod) bool {
	livingSiblings := slices.DeleteFunc(slices.Clone(siblings), isTerminating)
	if spreadMayBlockSuccessor(pod, livingSiblings) {
		if !b.successorBindTimedOut(livingSiblings[0]) {
			return false
		}
		return b.acceptDowntime(pod, "its spread constraint leaves no node for a second pod")
	}
	if reason := b.noSuccessorReason(pod); reason != "" {
		// Wait even for a terminating sibling, because a StatefulSet creates the sibling's successor only after the sibling is gone.
		if len(siblings) > 0 || !b.hasBeenAloneFor(pod, podCreationTimeout) {
			return false
		}
		return b.acceptDowntime(pod, reason)
	}
	if len(livingSiblings) == 0 && !b.workloads.isScaledToZero(pod) {
		b.requestSuccessor(pod)
	}
	return false
}

// noSuccessorReason returns why no successor can start while the pod still runs. It returns "" if a successor can start first.
func (b *batchBuilder) noSuccessorReason(pod *corev1.Pod) string {
	if errors.Is(b.drain.podErrs[pod.UID], ErrNoSurge) {
		return ErrNoSurge.Error()
	}
	podInfo := eviction.Of(pod)
	return podInfo.NoSuccessor(b.workloads.cluster)
}

// requestSuccessor releases the only pod of a workload, so that its ReplicaSet creates a successor. If the pod has already been released,
// requestSuccessor waits for the successor, and gives up the drain after releaseTimeout.
func (b *batchBuilder) requestSuccessor(pod *corev1.Pod) {
	_, alreadyWaiting := b.previousAloneSince[pod.UID]
	if !Released(pod) && !alreadyWaiting {
		b.batch.toRelease = append(b.batch.toRelease, pod)
		return
	}
	aloneSince := b.recordAlone(pod)
	b.workloads.step.requeueAt(aloneSince.Add(podCreationTimeout)) // at that time, the restorer gives the pod back to its ReplicaSet
	if b.workloads.step.reachedOrRequeue(aloneSince.Add(releaseTimeout)) {
		b.batch.refusal = fmt.Sprintf("pod %s is the last Ready pod of its workload, and its ReplicaSet has created no successor: "+
			"a quota or an admission policy may forbid one", nameOf(pod))
	}
}

// acceptDowntime reports whether the drain may evict a last Ready pod although its workload will be down. If the Stay brake forbids the
// downtime, it gives up the drain. reason says why no successor can start first.
func (b *batchBuilder) acceptDowntime(pod *corev1.Pod, reason string) bool {
	if b.drain.instruction.Obeys(removal.Stay) && !eviction.Of(pod).AllowsDowntime {
		b.batch.refusal = fmt.Sprintf("pod %s is the last Ready pod of its workload, and no successor can start first: %s", nameOf(pod), reason)
	}
	return b.batch.refusal == ""
}

// recordAlone records that the pod is the only pod of its workload in this step. It returns the time since which the pod has been alone.
func (b *batchBuilder) recordAlone(pod *corev1.Pod) time.Time {
	since, wasAlone := b.previousAloneSince[pod.UID]
	if !wasAlone {
		since = b.workloads.step.now
	}
	b.drain.aloneSince[pod.UID] = since
	return since
}

// hasBeenAloneFor records that the pod is the only pod of its workload, and reports whether that has lasted for the given period.
func (b *batchBuilder) hasBeenAloneFor(pod *corev1.Pod, period time.Duration) bool {
	return b.workloads.step.reachedOrRequeue(b.recordAlone(pod).Add(period))
}

// spreadMayBlockSuccessor reports whether the successor of a released pod is unschedulable, and a hard spread constraint may be the cause.
// The scheduler still counts the released pod for that constraint.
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
