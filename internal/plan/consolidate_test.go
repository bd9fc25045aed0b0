package plan

import (
	"fmt"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// sparseCluster has one kind of pod on nodes of 16 cores. Smaller nodes have the same price for each core.
func sparseCluster(pods ...int32) ([]capacity.Offering, *Cluster) {
	need := cpuNeedOf(2, 0)
	need.Pending = 0
	offer := func(name string, cores int64) capacity.Offering {
		return capacity.Offering{Name: name, Cost: float64(cores), Allocatable: capacity.Resources{corev1.ResourceCPU: cores * 1000},
			Domains: []capacity.Domain{{Name: "a", Available: 10}}}
	}
	c := &Cluster{ID: "main", Consolidate: true, PodsByNode: map[string]map[string]int32{}}
	for i, n := range pods {
		id := fmt.Sprint("m", i)
		c.Machines = append(c.Machines, Machine{ID: id, Offering: "large", Domain: "a", State: MachineActive, Settled: true, Cost: 16,
			Allocatable: capacity.Resources{corev1.ResourceCPU: 16000}, Assignment: Assignment{Pods: map[string]int32{need.ID: n}}})
		c.PodsByNode[id] = map[string]int32{need.ID: n}
		need.Count += n
	}
	c.Needs = []podneeds.Need{need}
	return []capacity.Offering{offer("large", 16), offer("small", 4)}, c
}

func TestConsolidate(t *testing.T) {
	for _, test := range []struct {
		rule       string
		pods       []int32
		change     func(*Cluster)
		launches   int
		surplus    int
		podsByNode bool
		wasteful   bool
	}{
		{rule: "pods move to free room", pods: []int32{6, 2}, surplus: 1, podsByNode: true, wasteful: true},
		{rule: "full machines are left alone", pods: []int32{8, 8}},
		{rule: "a cheaper machine is launched before the other goes", pods: []int32{8, 2}, launches: 1, podsByNode: true, wasteful: true},
		{rule: "nothing moves before the caller allows it", pods: []int32{6, 2}, podsByNode: true, wasteful: true,
			change: func(c *Cluster) { c.Consolidate = false }},
		{rule: "nothing is launched to save in a held cluster", pods: []int32{8, 2}, podsByNode: true, wasteful: true,
			change: func(c *Cluster) { c.Held = true }},
		{rule: "what stands where has to be known", pods: []int32{6, 2}, podsByNode: true,
			change: func(c *Cluster) { c.PodsByNode = nil }},
		{rule: "a pod that must not move keeps its machine", pods: []int32{8, 2}, podsByNode: true,
			change: func(c *Cluster) { c.PodsByNode["m1"][""] = 1 }},
		{rule: "a machine that could not be given back is left alone for a while", pods: []int32{8, 2}, podsByNode: true,
			change: func(c *Cluster) { c.Machines[1].ReclaimRefused = true }},
		{rule: "pods that were moved do not move again", pods: []int32{8, 2}, podsByNode: true,
			change: func(c *Cluster) { c.Machines[1].Assignment.TargetUsage = 250 }},
		{rule: "nor do they if the plan has them elsewhere by now", pods: []int32{7, 1, 0}, podsByNode: true,
			change: func(c *Cluster) {
				c.Machines[0].Assignment.Pods[c.Needs[0].ID] = 8
				c.Machines[0].Assignment.TargetUsage = 875
				c.Machines[1].Assignment = Assignment{TargetUsage: 125}
				c.Machines[2].State = MachineReclaiming // the consolidation is under way
			}},
		{rule: "they may once many of them are gone", pods: []int32{8, 2}, launches: 1, podsByNode: true, wasteful: true,
			change: func(c *Cluster) { c.Machines[1].Assignment.TargetUsage = 400 }},
		{rule: "a consolidation that is under way holds up no other machines", pods: []int32{6, 2, 0},
			change:  func(c *Cluster) { c.Machines[2].Assignment.Leaving = true },
			surplus: 2, podsByNode: true, wasteful: true},
		{rule: "pods do not move while the scheduler has refused others like them", pods: []int32{6, 2}, launches: 1, podsByNode: true,
			change: func(c *Cluster) {
				c.Needs[0].Pending = 1
				c.FollowRunningPods = true
				c.PodsByNode["m1"][c.Needs[0].ID] = 1
			}},
		{rule: "a machine goes once the pods that were moved there are gone", pods: append(slices.Repeat([]int32{8}, 30), 0),
			surplus: 1, podsByNode: true,
			change: func(c *Cluster) { c.Machines[30].Assignment = Assignment{TargetUsage: 125} }},
		{rule: "or most of them", pods: append(slices.Repeat([]int32{8}, 30), 7, 1), surplus: 1, podsByNode: true, wasteful: true,
			change: func(c *Cluster) {
				c.Machines[30].Assignment.Pods[c.Needs[0].ID] = 8
				c.Machines[31].Assignment = Assignment{TargetUsage: 250}
			}},
	} {
		t.Run(test.rule, func(t *testing.T) {
			offerings, c := sparseCluster(test.pods...)
			if test.change != nil {
				test.change(c)
			}
			plan := Make(offerings, c)
			surplus := 0
			for _, r := range plan.Reclaims {
				surplus += int(r.Count)
			}
			if len(plan.Launches) != test.launches || surplus != test.surplus ||
				plan.NeedsPodsByNode != test.podsByNode || plan.FoundSavings != test.wasteful {
				t.Errorf("%d launches, %d surplus, survey %v, wasteful %v", len(plan.Launches), surplus, plan.NeedsPodsByNode, plan.FoundSavings)
			}
		})
	}
}

// The pods have no other place until their new machine is Ready.
func TestMachinesAreGivenBackWhenTheirReplacementIsReady(t *testing.T) {
	offerings, c := sparseCluster(8, 2)
	plan := Make(offerings, c)
	for i := range c.Machines {
		c.Machines[i].Assignment = plan.Assignments[c.Machines[i].ID]
	}
	if len(plan.Launches) != 1 {
		t.Fatalf("launches %v, want one", plan.Launches)
	}
	c.Machines = append(c.Machines, Machine{ID: "new", Offering: "small", Domain: "a", State: MachineInFlight, Cost: 4,
		Allocatable: capacity.Resources{corev1.ResourceCPU: 4000}, Assignment: plan.Launches[0].Assignment})
	for _, want := range []int{0, 1} {
		if plan := Make(offerings, c); len(plan.Reclaims) != want || len(plan.Launches) > 0 {
			t.Errorf("new machine %s: reclaims %v, launches %v, want %d reclaims", c.Machines[2].State, plan.Reclaims, plan.Launches, want)
		} else if want == 1 && (plan.Reclaims[0].Candidates[0] != "m1" || len(plan.Reclaims[0].Candidates) != 1) {
			t.Errorf("candidates are %v, want only the machine that the plan has chosen", plan.Reclaims[0].Candidates)
		}
		c.Machines[2].State = MachineActive
	}
}

// A DaemonSet has grown, so the machines have more pods than the plan has room for. They run and need not move.
func TestPodsBeyondTheRoomStay(t *testing.T) {
	offerings, c := sparseCluster(8, 8)
	c.Daemons = []podneeds.Daemon{{Resources: capacity.Resources{corev1.ResourceCPU: 1000}}}
	launches := 0
	gone := 0
	for range 20 {
		plan := Make(offerings, c)
		for i := range c.Machines {
			c.Machines[i].Assignment = plan.Assignments[c.Machines[i].ID]
		}
		for _, r := range plan.Reclaims {
			for _, id := range r.Surplus {
				if len(c.PodsByNode[id]) > 0 {
					continue // its pods find no other place
				}
				gone++
				c.Machines = slices.DeleteFunc(c.Machines, func(m Machine) bool { return m.ID == id })
			}
		}
		for _, l := range plan.Launches {
			launches++
			id := fmt.Sprint("new", launches)
			cpu := map[string]int64{"large": 16000, "small": 4000}[l.Offering]
			c.Machines = append(c.Machines, Machine{ID: id, Offering: l.Offering, Domain: l.Domain, State: MachineActive, Settled: true,
				Cost: float64(cpu / 1000), Allocatable: capacity.Resources{corev1.ResourceCPU: cpu}, Assignment: l.Assignment})
			c.PodsByNode[id] = map[string]int32{}
		}
	}
	if launches > 2 || gone > 0 {
		t.Errorf("%d machines are launched and %d given back at constant demand", launches, gone)
	}
}

// Most pods end during a consolidation. The others move once more.
func TestPodsEndDuringAConsolidation(t *testing.T) {
	offerings, c := sparseCluster(6, 2, 8)
	plan := Make(offerings, c)
	if len(plan.Reclaims) != 1 || plan.Reclaims[0].Surplus[0] != "m1" {
		t.Fatalf("reclaims %v, want m1", plan.Reclaims)
	}
	for i := range c.Machines {
		c.Machines[i].Assignment = plan.Assignments[c.Machines[i].ID]
	}
	need := c.Needs[0].ID
	c.Machines = []Machine{c.Machines[0], c.Machines[2]} // m1 is drained
	c.Needs[0].Count = 4
	c.PodsByNode = map[string]map[string]int32{"m0": {need: 2}, "m2": {need: 2}}
	if plan := Make(offerings, c); !plan.FoundSavings {
		t.Errorf("4 pods stay on two machines that have room for 8 each")
	}
}

// A consolidation begins while the pods of some machines may not move yet. They move in the next one.
func TestMachinesThatAConsolidationCouldNotConsiderAreGivenBackLater(t *testing.T) {
	for why, hinder := range map[string]func(*Cluster, *Machine){
		"not settled":              func(_ *Cluster, m *Machine) { m.Settled = false },
		"refused":                  func(_ *Cluster, m *Machine) { m.ReclaimRefused = true },
		"a pod that must not move": func(c *Cluster, m *Machine) { c.PodsByNode[m.ID]["not in the demand"] = 1 },
	} {
		t.Run(why, func(t *testing.T) {
			offerings, first := sparseCluster(4, 2, 1, 1)
			for i := range 3 {
				hinder(first, &first.Machines[i])
			}
			plan := Make(offerings[:1], first)
			if len(plan.Reclaims) != 1 || !slices.Equal(plan.Reclaims[0].Surplus, []string{"m3"}) {
				t.Fatalf("reclaims %v, want m3", plan.Reclaims)
			}
			_, later := sparseCluster(5, 2, 1)
			for i := range later.Machines {
				later.Machines[i].Assignment = plan.Assignments[later.Machines[i].ID]
			}
			if later.Machines[0].Assignment.TargetUsage == 0 {
				t.Error("the pod that has moved to m0 may move again")
			}
			plan = Make(offerings[:1], later)
			if len(plan.Reclaims) != 1 || !slices.Equal(plan.Reclaims[0].Surplus, []string{"m1", "m2"}) {
				t.Errorf("later: reclaims %v, want m1 and m2", plan.Reclaims)
			}
		})
	}
}

// A pod stays pending for a reason that the planner does not know. Other machines are still given back.
func TestAPendingPodDoesNotPreventConsolidation(t *testing.T) {
	offerings, c := sparseCluster(8, 5, 2)
	odd := cpuNeedOf(1, 1)
	c.Needs = append(c.Needs, odd)
	c.SchedulingBackoffs = []SchedulingBackoff{{Need: odd.ID, Closed: true}}
	for pass := range 5 {
		plan := Make(offerings, c)
		if len(plan.Launches) > 0 {
			t.Fatalf("pass %d: launches %v", pass, plan.Launches)
		}
		if pass == 0 && len(plan.Reclaims) != 1 {
			t.Fatalf("reclaims %v, want one machine", plan.Reclaims)
		}
		for i := range c.Machines {
			c.Machines[i].Assignment = plan.Assignments[c.Machines[i].ID]
		}
	}
}

func TestPodsOfSeveralKindsMoveToOneNewMachine(t *testing.T) {
	offerings, c := sparseCluster(8, 1)
	other := cpuNeedOf(1, 1)
	other.Pending = 0
	c.Needs = append(c.Needs, other)
	c.Machines[1].Assignment.Pods[other.ID] = 1
	c.PodsByNode["m1"][other.ID] = 1
	if plan := Make(offerings, c); len(plan.Launches) != 1 || len(plan.Launches[0].Assignment.Pods) != 2 {
		t.Errorf("launches %v, want one machine for both", plan.Launches)
	}
}
