package failures

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func TestOnlyFailuresWherePodsMayRunExplainTheirVerdict(t *testing.T) {
	zone := func(name string) map[string]string { return map[string]string{corev1.LabelTopologyZone: name} }
	zones := []capacity.Domain{{Name: "a", Labels: zone("a")}, {Name: "b", Labels: zone("b")}}
	offerings := map[string]*provider.Offering{
		"plain":   {Offering: capacity.Offering{Name: "plain", Domains: zones}},
		"tainted": {Offering: capacity.Offering{Name: "tainted", Domains: zones, Taints: []corev1.Taint{{Key: "gpu", Effect: corev1.TaintEffectNoSchedule}}}},
	}
	need := &podneeds.Need{Profile: podneeds.ProfileOfPod(&corev1.Pod{Spec: corev1.PodSpec{NodeSelector: zone("a")}})}
	for a, want := range map[Area]bool{
		{zone: "a"}: true,
		{zone: "b"}: false,
		{Pool: inventory.Pool{Offering: "plain"}}:              true,
		{Pool: inventory.Pool{Offering: "plain", Domain: "a"}}: true,
		{Pool: inventory.Pool{Offering: "plain", Domain: "b"}}: false,
		{Pool: inventory.Pool{Offering: "tainted"}}:            false,
		{Pool: inventory.Pool{Offering: "removed"}}:            false,
	} {
		if got := MayRunIn(a, need, offerings); got != want {
			t.Errorf("%+v: got %t, want %t", a, got, want)
		}
	}
}
