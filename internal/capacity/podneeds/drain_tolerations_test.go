package podneeds_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// The pod's successor does not have these tolerations.
func TestTheTolerationsForADrainDoNotChangeWhatAPodNeeds(t *testing.T) {
	closed := corev1.Toleration{Key: fleetv1alpha1.TaintClosed, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule}
	gpu := corev1.Toleration{Key: "gpu", Operator: corev1.TolerationOpExists}
	for name, c := range map[string]struct{ before, after []corev1.Toleration }{
		"without own tolerations":          {},
		"with one for the same taint":      {before: []corev1.Toleration{closed}},
		"with one that is added afterward": {after: []corev1.Toleration{gpu}},
	} {
		want := builders.Pod("ns", "p").Node("a").Obj()
		want.Spec.Tolerations = c.before
		got := want.DeepCopy()
		eviction.AddDrainTolerations(got)
		got.Spec.Tolerations = append(got.Spec.Tolerations, c.after...)
		want.Spec.Tolerations = append(want.Spec.Tolerations, c.after...)
		if diff := cmp.Diff(podneeds.ProfileOfPod(want).Tolerations, podneeds.ProfileOfPod(got).Tolerations); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestTheTolerationsForADrainAreNoResize(t *testing.T) {
	pod := builders.Pod("ns", "p").Node("a").Obj()
	eviction.AddDrainTolerations(pod)
	for generation, want := range map[int64]bool{2: false, 3: true} {
		pod.Generation = generation
		if got := eviction.MayBeResized(pod); got != want {
			t.Errorf("in generation %d, MayBeResized is %t", generation, got)
		}
	}
}
