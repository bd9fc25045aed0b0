package plan

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Two machines have a pod of web each, and room. The third is full of other pods, which move to the first two.
func TestAPendingPodGetsAPlaceThatItCanTakeDuringADrain(t *testing.T) {
	for name, test := range map[string]struct {
		honorsTaints bool
		state        MachineState
		launches     int
	}{
		"the drained node counts, and has no such pod":   {state: MachineReclaiming, launches: 1},
		"so does one that waits for its turn":            {state: MachineActive, honorsTaints: true, launches: 1},
		"a cordoned node does not count, if pods say so": {state: MachineReclaiming, honorsTaints: true},
	} {
		t.Run(name, func(t *testing.T) {
			web := cpuNeedOf(1, 1)
			other := cpuNeedOf(2, 1)
			web.Profile.Spread = []podneeds.Spread{{TopologyKey: corev1.LabelHostname, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule, HonorTaints: test.honorsTaints}}
			offerings, c := clusterOf([]int64{2, 8}, running{8, "a", pods(web)}, running{8, "a", pods(web)}, running{2, "a", pods(other)})
			c.Consolidate = false
			c.Machines[0].Assignment.Pods[other.ID] = 1
			c.Machines[2].State = test.state
			c.Machines[2].Assignment = Assignment{Leaving: true}
			grow(c, web.ID)
			if got := Make(offerings, c).Launches; len(got) != test.launches {
				t.Errorf("launches %v, want %d", got, test.launches)
			}
		})
	}
}

// The pod of the second machine is to move to the first, which is full then.
func TestADrainEndsOnlyForPodsThatFitBesideThoseThatAreStillThere(t *testing.T) {
	for name, test := range map[string]struct {
		cores    int64
		launches int
	}{
		"it fits":         {cores: 1},
		"it does not fit": {cores: 2, launches: 1},
	} {
		t.Run(name, func(t *testing.T) {
			web := cpuNeedOf(test.cores, int32(4/test.cores))
			moving := cpuNeedOf(3, 1)
			offerings, c := clusterOf([]int64{4, 7}, running{7, "a", pods(web)}, running{4, "a", pods(moving)})
			c.Consolidate = false
			c.Machines[0].Assignment.Pods[moving.ID] = 1
			c.Machines[1].State = MachineReclaiming
			c.Machines[1].Assignment = Assignment{}
			grow(c, web.ID)
			plan := Make(offerings, c)
			if returns := len(plan.Assignments["m1"].Pods) > 0; len(plan.Launches) != test.launches || returns != (test.launches == 0) {
				t.Errorf("launches %v, and the drained machine gets %v; want %d launches", plan.Launches, plan.Assignments["m1"].Pods, test.launches)
			}
		})
	}
}

// grow adds a pending pod to a need.
func grow(c *Cluster, id string) {
	for i := range c.Needs {
		if n := &c.Needs[i]; n.ID == id {
			n.Count++
			n.Pending++
		}
	}
}
