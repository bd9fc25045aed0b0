package drain

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/removal"
)

// localVolumeReason applies the LocalVolume brake. It returns "" if no claim keeps the node.
func (s *step) localVolumeReason(instruction *Instruction, node *corev1.Node) string {
	if !instruction.Obeys(removal.LocalVolume) {
		return ""
	}
	if s.localClaims == nil {
		s.localClaims = new(s.workloads.cluster.LocalClaims())
	}
	if claim := s.localClaims.On(node); claim != "" {
		return "it has the local volume of the claim " + claim
	}
	return ""
}
