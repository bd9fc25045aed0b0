package plan

import (
	"strings"
	"testing"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// A single broken node may keep a gang from running. So the gang gets new nodes once more before there is a pause.
func TestAGangIsTriedTwice(t *testing.T) {
	need := cpuNeedOf(8, 2)
	need.Profile.Group = &podneeds.Group{Name: "gang", MinCount: 2}
	offerings := []capacity.Offering{{Name: "cpu", Cost: 1, Allocatable: capacity.Resources{"cpu": 8000},
		Domains: []capacity.Domain{{Name: "a", Available: 50}}}}
	c := &Cluster{ID: "c", Needs: []podneeds.Need{need}, FollowRunningPods: true, PodsByNode: map[string]map[string]int32{}}
	for i, want := range []struct {
		launches int
		closed   bool
	}{{2, false}, {2, false}, {0, true}} {
		plan := Make(offerings, c)
		for _, backoff := range plan.SchedulingBackoffs {
			c.SchedulingBackoffs = []SchedulingBackoff{backoff}
		}
		closed := len(c.SchedulingBackoffs) > 0 && c.SchedulingBackoffs[0].Closed
		if len(plan.Launches) != want.launches || closed != want.closed {
			t.Fatalf("plan %d: %d launches, closed %v, want %+v", i+1, len(plan.Launches), closed, want)
		}
		for j := range c.Machines {
			c.Machines[j].Assignment = plan.Assignments[c.Machines[j].ID]
		}
		for _, l := range plan.Launches {
			id := string(rune('a' + len(c.Machines)))
			c.PodsByNode[id] = map[string]int32{} // the scheduler puts nothing there
			c.Machines = append(c.Machines, Machine{ID: id, Offering: l.Offering, Domain: l.Domain, State: MachineActive, Settled: true, Cost: 1,
				Allocatable: capacity.Resources{"cpu": 8000}, Assignment: l.Assignment})
		}
	}
}

// No member is bound before the last one has a node, so the earlier nodes show nothing until then.
func TestAGangHasTheSettleTimeOfItsLastNode(t *testing.T) {
	need := cpuNeedOf(8, 2)
	need.Profile.Group = &podneeds.Group{Name: "gang", MinCount: 2}
	offerings := []capacity.Offering{{Name: "cpu", Cost: 1, Allocatable: capacity.Resources{"cpu": 8000},
		Domains: []capacity.Domain{{Name: "a", Available: 50}}}}
	machine := func(id string, state MachineState, settled bool) Machine {
		return Machine{ID: id, Offering: "cpu", Domain: "a", State: state, Settled: settled, Cost: 1, Allocatable: capacity.Resources{"cpu": 8000},
			Assignment: Assignment{Pods: map[string]int32{need.ID: 1}}}
	}
	for name, test := range map[string]struct {
		last     Machine
		launches int
	}{
		"it is on its way":         {machine("last", MachineInFlight, false), 0},
		"it has just become Ready": {machine("last", MachineActive, false), 0},
		"it has had its time":      {machine("last", MachineActive, true), 2},
	} {
		plan := Make(offerings, &Cluster{Needs: []podneeds.Need{need}, FollowRunningPods: true, Machines: []Machine{machine("first", MachineActive, true), test.last},
			PodsByNode: map[string]map[string]int32{"first": {}, "last": {}}})
		if len(plan.Launches) != test.launches {
			t.Errorf("%s: %d launches, want %d", name, len(plan.Launches), test.launches)
		}
	}
}

func TestAVerdictSaysWhatPendingPodsWaitFor(t *testing.T) {
	offerings := []capacity.Offering{{Name: "cpu", Cost: 1, Allocatable: capacity.Resources{"cpu": 8000},
		Domains: []capacity.Domain{{Name: "a", Available: 50}}}}
	need := cpuNeedOf(8, 1)
	refused := need
	refused.Profile.Exclusions = []podneeds.Exclusion{{Offerings: []string{"cpu"}}}
	for want, c := range map[string]Cluster{
		"1 of 1 pods wait for the scheduler": {Needs: []podneeds.Need{need}, Machines: []Machine{{ID: "m", Offering: "cpu", Domain: "a", State: MachineActive}}},
		"so these are trials":                {Needs: []podneeds.Need{need}, SchedulingBackoffs: []SchedulingBackoff{{Need: need.ID}}},
		"the scheduler's filters reject new nodes of all offerings that fit, such as cpu in a": {Needs: []podneeds.Need{refused}},
	} {
		if got := Make(offerings, &c).Verdicts[0].Reason; !strings.Contains(got, want) {
			t.Errorf("the reason is %q, want one with %q", got, want)
		}
	}
}
