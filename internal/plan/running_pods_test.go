package plan_test

import (
	"fmt"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"pgregory.net/rapid"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// checkedPlan makes a plan, and checks its invariants.
func checkedPlan(t *testing.T, f *fleet) decision {
	t.Helper()
	p := makePlan(f.input())
	if err := checkPlan(f.input(), p); err != nil {
		t.Fatalf("%v\n%s", err, describe(f, p))
	}
	return p
}

// The last plan has no room for the small pods, so the plan adds a machine. Its consolidation then finds them on the other machines.
func TestAConsolidationLeavesNoEmptyLaunch(t *testing.T) {
	f := fleetOf(podsOf("large", 8, 7), cpuOffering("cpu-16", 16, 1, 100)).running("cpu-16", 2, 2, 2, 2).and(podsOf("small", 9, 3))
	c := f.cluster("main")
	c.Needs[0].Count = 5
	c.IgnoresPlans = true
	c.FollowRunningPods = false
	c.Search = nil
	for _, m := range c.Machines[1:] {
		c.PodsByNode[m.ID] = map[string]int32{"large": 1, "small": 3}
	}
	want(t, "launches", len(checkedPlan(t, f).Launches), 0)
}

func TestAConsolidationBeginsBesideALaunchOfTheSameOffering(t *testing.T) {
	whole := podsOf("whole", 1, 16)
	whole.Pending = 1
	f := fleetOf(podsOf("web", 4, 6), cpuOffering("cpu-16", 16, 1, 100)).running("cpu-16", 1, 1, 1, 1).and(whole)
	p := checkedPlan(t, f)
	want(t, "launches", len(p.Launches), 1)
	want(t, "sets to reclaim", len(p.Reclaims), 1)
}

// The last plan had room for a pending pod on the second machine. A consolidation finds that the scheduler has put other pods there.
func TestAConsolidationTakesNoPlaceFromAPendingPod(t *testing.T) {
	for name, test := range map[string]struct {
		running []int32
		place   int
	}{
		"it goes to the machine that has room":       {running: []int32{1, 4, 4, 2}, place: 0},
		"without such room, the consolidation waits": {running: []int32{3, 3, 3, 2}, place: 1},
	} {
		t.Run(name, func(t *testing.T) {
			large := podsOf("large", 1, 10)
			large.Pending = 1
			f := fleetOf(podsOf("small", 11, 4), cpuOffering("cpu-16", 16, 1, 100)).running("cpu-16", 4, 1, 4, 2).and(large)
			c := f.cluster("main")
			c.FollowRunningPods = false
			c.Machines[1].Assignment.Pods["large"] = 1
			c.Machines[1].Settled = false
			for i, m := range c.Machines {
				c.PodsByNode[m.ID] = map[string]int32{"small": test.running[i]}
			}
			p := checkedPlan(t, f)
			want(t, "places of the pending pod", p.Assignments[c.Machines[test.place].ID].Pods["large"], 1)
			want(t, "launches", len(p.Launches), 0)
		})
	}
}

// Other pods have taken half of the room that was planned for the gang, and the first machine has room for one member.
func TestAConsolidationSplitsNoGangOfOneNode(t *testing.T) {
	gang := podsOf("gang", 2, 6)
	gang.Pending = 2
	gang.Profile.Group = &podneeds.Group{Name: "gang", MinCount: 2, TopologyKey: corev1.LabelHostname}
	f := fleetOf(podsOf("small", 8, 4), cpuOffering("cpu-16", 16, 1, 100)).running("cpu-16", 3, 1, 4).and(gang)
	c := f.cluster("main")
	c.FollowRunningPods = false
	c.Machines[1].Assignment.Pods["gang"] = 2
	c.Machines[1].Settled = false
	for i, running := range []int32{2, 2, 4} {
		c.PodsByNode[c.Machines[i].ID] = map[string]int32{"small": running}
	}
	want(t, "places of the gang", checkedPlan(t, f).Assignments[c.Machines[1].ID].Pods["gang"], 2)
}

// The invariants hold wherever the scheduler has put the pods, and whichever it has left pending.
func TestAPlanIsValidForAnyPodsByNode(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f := &fleet{}
		f.offerings = append(f.offerings, cpuOffering("cpu-16", 16, 1, 1000, 1000))
		c := f.cluster("main")
		c.Consolidate = true
		c.IgnoresPlans = rapid.Bool().Draw(t, "ignoresPlans")
		for _, cpu := range rapid.SampledFrom([][]int64{{10, 6}, {10, 6, 1}, {9, 7, 5, 3}, {16, 6, 5}, {8, 4, 2, 1}, {7, 4, 1}}).Draw(t, "sizes") {
			c.Needs = append(c.Needs, cpuNeed(fmt.Sprint("cpu-", cpu), cpu))
		}
		for range 20 { // each plan starts from the allotments and setbacks of the last one
			drawPodsByNode(t, c)
			c.FollowRunningPods = rapid.Bool().Draw(t, "correct")
			p := makePlan(f.input())
			p.Launches = slices.DeleteFunc(p.Launches, isSpareTrial)
			if err := checkPlan(f.input(), p); err != nil {
				t.Fatalf("%v\n%s", err, describe(f, p))
			}
			f.apply(p)
			for _, v := range p.Verdicts {
				setBack := slices.ContainsFunc(c.SchedulingBackoffs, func(backoff plan.SchedulingBackoff) bool { return backoff.Need == v.NeedID })
				if v.Short > 0 && !setBack {
					t.Fatalf("%d pods of %s have no place, although there is stock: %s", v.Short, v.NeedID, v.Reason)
				}
			}
			if rapid.Bool().Draw(t, "settled") {
				f.settle()
			}
			for _, r := range p.Reclaims {
				m := f.machine(rapid.SampledFrom(r.Candidates).Draw(t, "drained"))
				m.State = plan.MachineReclaiming
				m.Settled = false
			}
		}
	})
}

// isSpareTrial reports whether a launch is meant to have no pods, which checkPlan does not allow.
func isSpareTrial(l launch) bool { return len(l.Trial) > 0 && len(l.Assignment.Pods) == 0 }

// drawPodsByNode replaces the demand by some pending pods, and by any pods that fit on the active machines.
func drawPodsByNode(t *rapid.T, c *plan.Cluster) {
	for i := range c.Needs {
		n := &c.Needs[i]
		n.Pending = rapid.SampledFrom([]int32{0, 0, 0, 1, 3, 10}).Draw(t, "pending")
		n.Count = n.Pending
	}
	c.PodsByNode = map[string]map[string]int32{}
	for _, m := range c.Machines {
		c.PodsByNode[m.ID] = map[string]int32{}
		if m.State != plan.MachineActive {
			continue
		}
		free := m.Allocatable
		for _, i := range rapid.SliceOf(rapid.IntRange(0, len(c.Needs)-1)).Draw(t, "pods") {
			if n := &c.Needs[i]; n.Profile.Resources.Fits(free) {
				free = free.Sub(n.Profile.Resources)
				c.PodsByNode[m.ID][n.ID]++
				n.Count++
			}
		}
	}
}
