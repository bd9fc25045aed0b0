package podsets

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/simulated"
)

func TestPodsGetNoTolerationForSimulatedNodes(t *testing.T) {
	fake := corev1.Taint{Key: simulated.TaintKey, Value: "true", Effect: corev1.TaintEffectNoSchedule}
	team := corev1.Taint{Key: "team", Effect: corev1.TaintEffectNoSchedule}
	asks := []corev1.Toleration{{Key: simulated.TaintKey, Operator: corev1.TolerationOpExists}}
	forTeam := []corev1.Toleration{{Key: "team", Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule}}
	for name, test := range map[string]struct {
		profile podneeds.Profile
		kinds   [][]corev1.Taint
		want    []corev1.Toleration
	}{
		"a flavor selects simulated nodes":    {kinds: [][]corev1.Taint{{team, fake}}},
		"it also selects real ones":           {kinds: [][]corev1.Taint{{fake}, {team}}, want: forTeam},
		"a resource has the key of the taint": {profile: podneeds.Profile{Resources: capacity.Resources{simulated.TaintKey: 1}}, kinds: [][]corev1.Taint{{fake}}},
		"the pods ask for simulated nodes":    {profile: podneeds.Profile{Tolerations: asks}, kinds: [][]corev1.Taint{{team, fake}}, want: forTeam},
	} {
		if got := NeededTolerations(&test.profile, test.kinds, true); !slices.Equal(got, test.want) {
			t.Errorf("%s: the pods get %v, want %v", name, got, test.want)
		}
	}
	if got := Missing(nil, []corev1.Taint{fake, team}); !slices.Equal(got, forTeam) {
		t.Errorf("for the taints of a node, the pods get %v, want %v", got, forTeam)
	}
}
