package kwok

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
)

func TestTheManagersTaintsAreNotPartOfARequest(t *testing.T) {
	own := []corev1.Taint{{Key: "dedicated", Effect: corev1.TaintEffectNoSchedule}}
	n := node(provider.Request{Ref: provider.Ref{Cluster: "east", ID: "m-1"}, Taints: slices.Clone(own)})
	n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: fleetv1alpha1.TaintRetiring, Effect: corev1.TaintEffectPreferNoSchedule},
		corev1.Taint{Key: fleetv1alpha1.TaintReclaiming, Effect: corev1.TaintEffectNoSchedule})
	if got := requestOf("east", n).Taints; !slices.Equal(got, own) {
		t.Errorf("the taints are %v, want %v", got, own)
	}
}
