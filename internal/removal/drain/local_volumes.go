package drain

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/removal"
)

// localVolumeReason applies the LocalVolume brake. It returns "" if no claim keeps the node.
func (s *step) localVolumeReason(instruction *Instruction, node *corev1.Node) string {
	if !instruction.Obeys(removal.LocalVolume) {
		return ""
	}
	if claim := s.claims().On(node); claim != "" {
		return "it has the local volume of the claim " + claim
	}
	return ""
}

// claims returns the claims with local volumes. It reads the volumes once in a step.
func (s *step) claims() eviction.LocalClaims {
	if s.localClaims == nil {
		s.localClaims = new(s.workloads.cluster.LocalClaims())
	}
	return *s.localClaims
}

// HasIdleVolume reports whether a machine has the local volume of a claim, while none of its pods uses a local volume. The autoscaler
// plans no further pods on such a machine.
func HasIdleVolume(node *corev1.Node, pods []*corev1.Pod, claims eviction.LocalClaims, cluster eviction.Cluster) bool {
	if machineOf(node) == "" || claims.On(node) == "" {
		return false
	}
	return !slices.ContainsFunc(pods, func(pod *corev1.Pod) bool { return !podneeds.IsTerminal(pod) && cluster.LocalVolumeOf(pod) != nil })
}

// idleVolumeRefusal keeps a saving or a replacement from taking the room of a local volume's pod, which can run nowhere else. At a deadline,
// the autoscaler plans pods there if it has found no other place for them. sourceHost is nil for a pending pod.
func (h *Host) idleVolumeRefusal(sourceHost *simulatedHost) string {
	if !h.IdleVolume || sourceHost == nil || !sourceHost.hasRolloutBrake() {
		return ""
	}
	if _, isTarget := sourceHost.instruction.Targets[h.Machine]; isTarget && sourceHost.instruction.AtDeadline {
		return ""
	}
	return "keep their free capacity for the pod of a local volume"
}
