package autoscaler

import (
	"maps"
	"slices"
	"testing"
	"time"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

// The manager releases an only replica right after the cordon. So the survey can show the machine as empty before its drain is reported.
func TestAMachineWhosePodWasReleasedBeforeItsFirstReportUsesTheDefaultBudget(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	east := w.operator("east")
	east.surveys = true
	w.setTemplate("old")
	w.active("east", 2)
	east.slow = true
	machines := w.existing()
	east.amend = func(m *fleetpb.ClusterCapacityNeeds) { m.Successors = &fleetpb.Successors{WithReleasedPods: machines} }
	w.demand("east", cpuNeed(10, 1))
	w.advance(5 * time.Minute)
	w.want("east", states{machine.Active: 1, machine.Reclaiming: 1})

	draining := slices.Sorted(maps.Keys(east.drain))
	w.setTemplate("new")
	w.advance(30 * time.Minute)
	if got := slices.Sorted(maps.Keys(east.drain)); len(got) != 1 || !slices.Equal(got, draining) {
		t.Errorf("the drained machines are %v, want only %v", got, draining)
	}
}
