package drain

import (
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/removal"
)

// giveUpReason returns why the drain must be abandoned. It returns "" if the drain can continue. It also records the pods that were bound
// to the node despite its cordon.
func (s *step) giveUpReason(dr *nodeDrain, batch evictionBatch) string {
	if dr.instruction.Obeys(removal.Protection) {
		// Once the node is reported as drained, a protection comes too late.
		if reason := podneeds.DoNotDrainReason(dr.node); reason != "" && dr.phase != phaseDrained {
			return reason
		}
		if reason := s.protectedPodReason(dr); reason != "" {
			return reason
		}
		if reason := s.expectedPodReason(dr); reason != "" {
			return reason
		}
	}
	if reason := s.workloads.keepReasonAfterCordon(dr.instruction, dr.pods); reason != "" {
		return reason
	}
	// A claim may have been bound since the cordon. Reading all volumes is expensive, so this waits until the drain could end.
	if len(dr.pods) == 0 {
		if reason := s.localVolumeReason(dr.instruction, dr.node); reason != "" {
			return reason
		}
	}
	if dr.phase != phaseEvicting {
		return s.stopReasonFor(dr.instruction, dr.node)
	}
	hasPodsToEvict := len(dr.pods) > 0
	if !hasPodsToEvict || !dr.instruction.Obeys(removal.WholeNode) {
		return ""
	}
	if pod := dr.recordPodsBoundDespiteCordon(); pod != nil {
		return fmt.Sprintf("pods like %s tolerate the cordon, and keep returning to the node", nameOf(pod))
	}
	if apierrors.IsForbidden(dr.evictErr) {
		// The dry run before the cordon succeeded, so the pod or the admission policy must have been added since then.
		return dr.evictErr.Error()
	}
	if s.workloads.isStalled(dr) {
		return s.explainStall(dr, batch)
	}
	return ""
}

// protectedPodReason returns a reason to give up the drain if the node has a pod that must not be evicted. Such a pod was bound or
// annotated after the node was chosen.
func (s *step) protectedPodReason(dr *nodeDrain) string {
	for _, pod := range dr.pods {
		if reason := UnmovableReason(pod, s.now); reason != "" && !isTerminating(pod) {
			return fmt.Sprintf("pod %s %s", nameOf(pod), reason)
		}
	}
	return ""
}

// maxPodsBoundDespiteCordon is how many new pods may be bound to a cordoned node before Drover abandons the drain. A few such pods can
// arrive by chance.
const maxPodsBoundDespiteCordon = 10

// recordPodsBoundDespiteCordon records the node's pods that were created after the evictions began. Such pods tolerate the cordon. It
// returns nil until it has seen more than maxPodsBoundDespiteCordon of them, and then returns one as an example.
func (dr *nodeDrain) recordPodsBoundDespiteCordon() (exampleIfTooMany *corev1.Pod) {
	for _, pod := range dr.pods {
		if !pod.CreationTimestamp.After(dr.startedAt) {
			continue
		}
		dr.podsBoundDespiteCordon.Insert(pod.UID)
		if dr.podsBoundDespiteCordon.Len() > maxPodsBoundDespiteCordon {
			return pod
		}
	}
	return nil
}

// explainStall returns a message that tells users why a drain has made no progress.
func (s *step) explainStall(dr *nodeDrain, batch evictionBatch) string {
	deadline := s.config.DrainDeadline.Duration
	evictionFailed := dr.evictErr != nil
	switch {
	case dr.noFitReason != "":
		return dr.noFitReason
	case errors.Is(dr.evictErr, ErrWebhook):
		return dr.evictErr.Error()
	case !evictionFailed && batch.podAwaitingSuccessor != nil:
		waited := s.now.Sub(dr.lastProgressAt).Truncate(deadline)
		return fmt.Sprintf("%s, and no replacement pod became Ready within %s", whyItAwaitsSuccessor(batch.podAwaitingSuccessor), waited)
	case !evictionFailed && len(batch.pausedPods) > 0:
		return batch.pausedPods[0].String()
	case !evictionFailed && batch.heldBackPod != nil:
		return fmt.Sprintf("the workload of pod %s has had too few available pods for %s", nameOf(batch.heldBackPod), deadline)
	}
	cause := "a PodDisruptionBudget or a finalizer holds them"
	if !podneeds.IsReady(dr.node) && len(dr.runningPods()) == 0 {
		cause = "the node is not Ready"
	}
	return fmt.Sprintf("%d pods did not leave within %s, among them %s: %s", len(dr.pods), deadline, nameOf(dr.pods[0]), cause)
}
