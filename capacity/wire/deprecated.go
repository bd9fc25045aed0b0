package wire

import (
	"errors"
	"strings"

	corev1 "k8s.io/api/core/v1"

	pb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
)

// RequirementsToProto converts ANDed requirements.
//
// Deprecated: Use NeedToProto or DaemonToProto, which convert the whole message.
func RequirementsToProto(in []capacity.Requirement) []*pb.NodeSelectorRequirement {
	return requirementsToProto(in)
}

// TaintToProto converts a taint without TimeAdded.
//
// Deprecated: Use TaintsToProto.
func TaintToProto(t corev1.Taint) *pb.Taint { return TaintsToProto([]corev1.Taint{t})[0] }

// TaintFromProto is the inverse of TaintToProto. An error names the invalid field and its value.
//
// Deprecated: Use TaintsFromProto.
func TaintFromProto(in *pb.Taint) (corev1.Taint, error) {
	taints, err := TaintsFromProto([]*pb.Taint{in})
	if err != nil {
		return corev1.Taint{}, withoutPrefix(err, "taints[0].")
	}
	return taints[0], nil
}

// withoutPrefix removes the name of a list from an error about its only element.
func withoutPrefix(err error, list string) error {
	if err == nil {
		return nil
	}
	return errors.New(strings.TrimPrefix(err.Error(), list))
}
