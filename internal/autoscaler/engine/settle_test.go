package engine

import (
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// While the survey has a drained node, the planner lets pods with a spread constraint wait for its end.
func TestPendingPodsDoNotWaitForADrainedNodeThatLingers(t *testing.T) {
	c := New(scope.Policy{SettleTime: 30 * time.Second}, nil, nil).cluster("east", epoch)
	c.machines.Add(&machine.Machine{Request: provider.Request{Ref: provider.Ref{ID: "m"}}, State: machine.Reclaiming, Since: epoch})
	c.demand.Restore(epoch, &rollups.RollUp{Needs: []podneeds.Need{{ID: "n", Count: 1, Pending: 1}}, Standing: map[string]map[string]int32{"m": {}}})
	for after, want := range map[time.Duration]bool{59 * time.Second: true, time.Minute: false} {
		if _, got := c.demand.Standing(epoch.Add(after), &c.machines.Index)["m"]; got != want {
			t.Errorf("after %s, the survey has the node: %v, want %v", after, got, want)
		}
	}
}
