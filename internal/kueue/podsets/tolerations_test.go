package podsets

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/simulated"
)

func TestPodsGetTolerationsOnlyForTheirOwnDevices(t *testing.T) {
	profile := podneeds.Profile{Resources: capacity.Resources{"cpu": 1, "nvidia.com/gpu": 1, simulated.TaintKey: 1}}
	var taints []corev1.Taint
	for _, key := range []string{"team", "cpu", "amd.com/gpu", simulated.TaintKey, "nvidia.com/gpu", "nvidia.com/gpu"} {
		taints = append(taints, corev1.Taint{Key: key, Effect: corev1.TaintEffectNoSchedule})
	}
	want := []corev1.Toleration{{Key: "nvidia.com/gpu", Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule}}
	if got := DeviceTolerations(&profile, taints); !slices.Equal(got, want) {
		t.Errorf("the pods get %v, want %v", got, want)
	}
	profile.Tolerations = want
	if got := DeviceTolerations(&profile, taints); len(got) > 0 {
		t.Errorf("pods that have the toleration get %v", got)
	}
}
