package engine

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/capacity/simulated"
)

func TestOnlyMachinesThatMayBeRealAwaitTheirProvider(t *testing.T) {
	shapes := []checkpoint.Shape{{}, {Taints: []corev1.Taint{{Key: simulated.TaintKey, Effect: corev1.TaintEffectNoSchedule}}}}
	kwok := checkpoint.Machine{ID: "kwok", State: machine.Active, ProviderID: simulated.ProviderID("east", "kwok")}
	cloud := checkpoint.Machine{ID: "cloud", State: machine.Active, ProviderID: "aws:///a/i-1"}
	requested := checkpoint.Machine{ID: "requested", State: machine.Requested}
	tainted := checkpoint.Machine{ID: "tainted", State: machine.Requested, Shape: 1}
	for name, test := range map[string]struct {
		stored []checkpoint.Machine
		kept   []string
	}{
		"a simulated machine":                {[]checkpoint.Machine{kwok}, nil},
		"a launch with the taint":            {[]checkpoint.Machine{tainted}, nil},
		"a launch beside simulated machines": {[]checkpoint.Machine{kwok, requested}, nil},
		"a launch of an unknown provider":    {[]checkpoint.Machine{requested}, []string{"requested"}},
		"both kinds":                         {[]checkpoint.Machine{cloud, kwok, requested, tainted}, []string{"cloud", "requested"}},
	} {
		t.Run(name, func(t *testing.T) {
			e := newEngine(testPolicy())
			e.RunWithoutProvider()
			e.Restore(epoch, Saved{Records: []*checkpoint.Record{{Cluster: "east", Shapes: shapes, Machines: test.stored}}})
			var kept []string
			for _, m := range e.Record("east").Machines {
				kept = append(kept, m.ID)
			}
			if waits := e.clusters["east"].awaitsProvider(); !slices.Equal(kept, test.kept) || waits != (len(test.kept) > 0) {
				t.Errorf("it keeps %q, want %q; it waits: %t", kept, test.kept, waits)
			}
		})
	}
}
