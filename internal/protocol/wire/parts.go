package wire

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	pb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// each converts each element of a list. It returns nil for an empty list.
func each[A, B any](in []A, translate func(A) B) []B {
	out := slices.Grow([]B(nil), len(in))
	for _, a := range in {
		out = append(out, translate(a))
	}
	return out
}

func requirementsToProto(in []capacity.Requirement) []*pb.NodeSelectorRequirement {
	return each(in, func(r capacity.Requirement) *pb.NodeSelectorRequirement {
		return &pb.NodeSelectorRequirement{Key: r.Key, Operator: string(r.Operator), Values: r.Values}
	})
}

// RequirementsFromProto converts ANDed requirements, including Same.
func RequirementsFromProto(in []*pb.NodeSelectorRequirement) []capacity.Requirement {
	return each(in, func(r *pb.NodeSelectorRequirement) capacity.Requirement {
		return capacity.Requirement{Key: r.GetKey(), Operator: capacity.Operator(r.GetOperator()), Values: r.GetValues()}
	})
}

func setToProto(set []capacity.Requirement) *pb.RequirementSet {
	return &pb.RequirementSet{Requirements: requirementsToProto(set)}
}

func setFromProto(set *pb.RequirementSet) []capacity.Requirement {
	return RequirementsFromProto(set.GetRequirements())
}

// TolerationToProto converts a toleration without TolerationSeconds.
func TolerationToProto(t corev1.Toleration) *pb.Toleration {
	return &pb.Toleration{Key: t.Key, Operator: string(t.Operator), Value: t.Value, Effect: string(t.Effect)}
}

// TolerationFromProto is the inverse of TolerationToProto. An error names the invalid field and its value.
func TolerationFromProto(in *pb.Toleration) (corev1.Toleration, error) {
	t := tolerationFromProto(in)
	return t, withoutPrefix(podneeds.Profile{Tolerations: []corev1.Toleration{t}}.Check(), "tolerations[0].")
}

func tolerationFromProto(t *pb.Toleration) corev1.Toleration {
	return corev1.Toleration{Key: t.GetKey(), Operator: corev1.TolerationOperator(t.GetOperator()), Value: t.GetValue(),
		Effect: corev1.TaintEffect(t.GetEffect())}
}

func antiAffinityToProto(a podneeds.AntiAffinity) *pb.AntiAffinity {
	return &pb.AntiAffinity{TopologyKey: a.TopologyKey, Set: a.Set}
}

func antiAffinityFromProto(a *pb.AntiAffinity) podneeds.AntiAffinity {
	return podneeds.AntiAffinity{TopologyKey: a.GetTopologyKey(), Set: a.GetSet()}
}

func termToProto(t podneeds.PodTerm) *pb.PodTerm {
	return &pb.PodTerm{TopologyKey: t.TopologyKey, Set: t.Set}
}

func termFromProto(t *pb.PodTerm) podneeds.PodTerm {
	return podneeds.PodTerm{TopologyKey: t.GetTopologyKey(), Set: t.GetSet()}
}

func exclusionToProto(r podneeds.Exclusion) *pb.Exclusion {
	return &pb.Exclusion{Offerings: r.Offerings, Requirements: requirementsToProto(r.Requirements)}
}

func exclusionFromProto(r *pb.Exclusion) podneeds.Exclusion {
	return podneeds.Exclusion{Offerings: r.GetOfferings(), Requirements: RequirementsFromProto(r.GetRequirements())}
}

func spreadToProto(s podneeds.Spread) *pb.TopologySpread {
	return &pb.TopologySpread{TopologyKey: s.TopologyKey, MaxSkew: s.MaxSkew, WhenUnsatisfiable: string(s.WhenUnsatisfiable),
		MinDomains: s.MinDomains, HonorTaints: s.HonorTaints, IgnoreAffinity: s.IgnoreAffinity, Set: s.Set}
}

func spreadFromProto(s *pb.TopologySpread) podneeds.Spread {
	return podneeds.Spread{TopologyKey: s.GetTopologyKey(), MaxSkew: s.GetMaxSkew(), MinDomains: s.GetMinDomains(),
		WhenUnsatisfiable: corev1.UnsatisfiableConstraintAction(s.GetWhenUnsatisfiable()), HonorTaints: s.GetHonorTaints(),
		IgnoreAffinity: s.GetIgnoreAffinity(), Set: s.GetSet()}
}

// TaintsToProto converts taints without TimeAdded.
func TaintsToProto(in []corev1.Taint) []*pb.Taint {
	return each(in, func(t corev1.Taint) *pb.Taint { return &pb.Taint{Key: t.Key, Value: t.Value, Effect: string(t.Effect)} })
}

// taint is a taint message of any protocol.
type taint interface {
	GetKey() string
	GetValue() string
	GetEffect() string
}

// TaintsFromProto is the inverse of TaintsToProto. An error names the taint, for example taints[1].effect.
func TaintsFromProto[T taint](in []T) ([]corev1.Taint, error) {
	var out []corev1.Taint
	for i, t := range in {
		taint := corev1.Taint{Key: t.GetKey(), Value: t.GetValue(), Effect: corev1.TaintEffect(t.GetEffect())}
		if taint.Key == "" {
			return nil, fmt.Errorf("taints[%d].key: %q: must not be empty", i, "")
		}
		if !podneeds.KnownEffect(taint.Effect) {
			return nil, fmt.Errorf("taints[%d].effect: %q: must be NoSchedule, PreferNoSchedule or NoExecute", i, taint.Effect)
		}
		out = append(out, taint)
	}
	return out, nil
}

// sum adds non-negative counts and caps the result.
func sum(a, b int32) int32 {
	if a > math.MaxInt32-b {
		return math.MaxInt32
	}
	return a + b
}

// withoutPrefix removes the name of a list from an error about its only element.
func withoutPrefix(err error, list string) error {
	if err == nil {
		return nil
	}
	return errors.New(strings.TrimPrefix(err.Error(), list))
}

func preferenceToProto(p podneeds.Preference) *pb.Preference {
	return &pb.Preference{Weight: p.Weight, Requirements: requirementsToProto(p.Requirements)}
}

func preferenceFromProto(in *pb.Preference) podneeds.Preference {
	return podneeds.Preference{Weight: in.GetWeight(), Requirements: RequirementsFromProto(in.GetRequirements())}
}
