package engine

import (
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

func TestOnlyADrainOfRunningPodsStartsFlappingAndOnlyInItsPool(t *testing.T) {
	for name, c := range map[string]struct {
		survey   map[string]map[string]int32
		launched string
		flaps    bool
	}{
		"pods were evicted":        {map[string]map[string]int32{"m": {"n": 1}}, "small", true},
		"there is no survey":       {nil, "small", true},
		"the pods had ended":       {map[string]map[string]int32{"m": {}}, "small", false},
		"a launch in another pool": {map[string]map[string]int32{"m": {"n": 1}}, "large", false},
	} {
		t.Run(name, func(t *testing.T) {
			e := newEngine(testPolicy())
			e.send(epoch, &rollups.RollUp{Cluster: "east", Needs: []podneeds.Need{{ID: "n", Count: 2}}, Standing: c.survey})
			cluster := e.clusters["east"]
			u := cluster.flapping
			u.Remember(epoch, nil)
			m := &machine.Machine{Request: provider.Request{Ref: provider.Ref{ID: "m"}, Offering: "small", Domain: "a"},
				Departure: machine.Departure{Cause: capacity.RemovalSurplus}, ReadyAt: epoch.Add(-time.Hour)}
			m.RanEmpty = cluster.demand.RanEmpty(m)
			u.Removed(epoch, m)
			u.Launched(epoch.Add(time.Second), plan.Launch{Offering: c.launched, Domain: "a", Assignment: plan.Assignment{Pods: map[string]int32{"n": 1}}})
			if got := u.Delay(m.Pool()); got > e.shared.Policy.ConsolidationDelay != c.flaps {
				t.Errorf("the delay of the pool is %s, want it to be longer: %v", got, c.flaps)
			}
			if got := u.Delay(inventory.Pool{Offering: "large", Domain: "a"}); got != e.shared.Policy.ConsolidationDelay {
				t.Errorf("the delay of another pool is %s", got)
			}
		})
	}
}
