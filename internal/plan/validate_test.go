package plan

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/model"
)

// running is a settled machine with pods, which costs as much as it has cores.
type running struct {
	cores int64
	zone  string
	pods  []podneeds.Need
}

// clusterOf returns a cluster whose machines m0, m1, ... run their pods as planned, and offerings of these sizes in zones a and b.
func clusterOf(sizes []int64, machines ...running) ([]capacity.Offering, *Cluster) {
	var offerings []capacity.Offering
	for _, cores := range sizes {
		o := capacity.Offering{Name: fmt.Sprint("cpu-", cores), Cost: float64(cores), Allocatable: capacity.Resources{corev1.ResourceCPU: cores * 1000}}
		for _, zone := range []string{"a", "b"} {
			o.Domains = append(o.Domains, capacity.Domain{Name: zone, Available: 10, Labels: map[string]string{corev1.LabelTopologyZone: zone}})
		}
		offerings = append(offerings, o)
	}
	c := &Cluster{ID: "main", Consolidate: true, PodsByNode: map[string]map[string]int32{}}
	needs := map[string]podneeds.Need{}
	for i, m := range machines {
		id := fmt.Sprint("m", i)
		pods := map[string]int32{}
		for _, n := range m.pods {
			pods[n.ID] += n.Count
			n.Count += needs[n.ID].Count
			n.Pending = 0
			needs[n.ID] = n
		}
		c.PodsByNode[id] = maps.Clone(pods)
		c.Machines = append(c.Machines, Machine{ID: id, Offering: fmt.Sprint("cpu-", m.cores), Domain: m.zone, State: MachineActive, Settled: true,
			Labels: map[string]string{corev1.LabelTopologyZone: m.zone}, Cost: float64(m.cores),
			Allocatable: capacity.Resources{corev1.ResourceCPU: m.cores * 1000}, Assignment: Assignment{Pods: pods}})
	}
	c.Needs = slices.Collect(maps.Values(needs))
	return offerings, c
}

func pods(needs ...podneeds.Need) []podneeds.Need { return needs }

// surplusOf returns the machines that a plan reclaims.
func surplusOf(plan Plan) (ids []string) {
	for _, set := range plan.Reclaims {
		ids = append(ids, set.Surplus...)
	}
	slices.Sort(ids)
	return ids
}

func TestPodsMoveOnlyIfTheSchedulerCannotMisplaceThem(t *testing.T) {
	for rule, test := range map[string]struct {
		free []int32 // cores on the two machines that stay
		want []string
	}{
		"the small pod could take the room of the large one": {free: []int32{6, 3}},
		"there is room in any order":                         {free: []int32{6, 6}, want: []string{"m0"}},
	} {
		offerings, c := clusterOf([]int64{16}, running{16, "a", pods(cpuNeedOf(6, 1), cpuNeedOf(3, 1))},
			running{16, "a", pods(cpuNeedOf(1, 16-test.free[0]))}, running{16, "a", pods(cpuNeedOf(1, 16-test.free[1]))})
		c.PodsByNode["m1"][""] = 1
		c.PodsByNode["m2"][""] = 1
		plan := Make(offerings, c)
		if got := surplusOf(plan); !slices.Equal(got, test.want) || plan.FoundSavings != (got != nil) {
			t.Errorf("%s: reclaims %v, wasteful %v; want %v", rule, got, plan.FoundSavings, test.want)
		}
		if test.want != nil && len(plan.Reclaims) == 1 && len(plan.Reclaims[0].Targets) != 2 {
			t.Errorf("%s: targets %v, want both machines that stay", rule, plan.Reclaims[0].Targets)
		}
	}
}

// The pods of m0 fit on a new node of eight cores and one of two, but only if the small pod does not take the larger node.
func TestOnlyASchedulerThatReadsPlansGetsNewNodesOfExactSizes(t *testing.T) {
	for ignoresPlans, launches := range map[bool]int{false: 2, true: 0} {
		offerings, c := clusterOf([]int64{2, 8}, running{32, "a", pods(cpuNeedOf(8, 1), cpuNeedOf(2, 1))})
		c.IgnoresPlans = ignoresPlans
		if plan := Make(offerings, c); len(plan.Launches) != launches {
			t.Errorf("IgnoresPlans %v: launches %v, want %d", ignoresPlans, plan.Launches, launches)
		}
	}
}

// All pods run in zone a, as it had the only nodes then. Since there is one in zone b, the scheduler would not put them into a again.
func TestPodsMoveToTheDomainsThatTheirSpreadAllows(t *testing.T) {
	spread := cpuNeedOf(2, 4)
	spread.Profile.Spread = []podneeds.Spread{{TopologyKey: corev1.LabelTopologyZone, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule}}
	spread.ID = spread.Profile.ID()
	offerings, c := clusterOf([]int64{4}, running{32, "a", pods(spread)}, running{4, "b", pods(cpuNeedOf(4, 1))})
	c.NodeCost = new(float64)
	got := map[string]int32{}
	for _, l := range Make(offerings, c).Launches {
		got[l.Domain] += l.Assignment.Pods[spread.ID]
	}
	if want := map[string]int32{"a": 2, "b": 2}; !maps.Equal(got, want) {
		t.Errorf("new nodes get %v, want %v", got, want)
	}
}

// One of 30 equal pods has ended. The waste is too small for a consolidation, and the plan has guessed that it was the pod of m1.
func TestTheMachineThatIsReallyEmptyIsReclaimed(t *testing.T) {
	for _, idle := range []bool{true, false} {
		machines := slices.Repeat([]running{{4, "a", pods(cpuNeedOf(4, 1))}}, 30)
		machines[0].zone = "b"
		offerings, c := clusterOf([]int64{4}, machines...)
		c.Needs[0].Count = 29
		c.FollowRunningPods = idle
		c.Machines[1].Assignment = Assignment{}
		podsByNode := c.PodsByNode
		podsByNode["m0"] = map[string]int32{}
		c.PodsByNode = nil
		if plan := Make(offerings, c); !plan.NeedsPodsByNode || !slices.Equal(surplusOf(plan), []string{"m1"}) {
			t.Errorf("without a survey: reclaims %v, asks for one: %v; want the guess and a survey", surplusOf(plan), plan.NeedsPodsByNode)
		}
		c.PodsByNode = podsByNode
		plan := Make(offerings, c)
		if got := surplusOf(plan); !slices.Equal(got, []string{"m0"}) {
			t.Errorf("scheduler idle: %v: reclaims %v, want m0", idle, got)
		}
		c.Machines = c.Machines[1:]
		for i := range c.Machines {
			c.Machines[i].Assignment = plan.Assignments[c.Machines[i].ID]
		}
		if Make(offerings, c).NeedsPodsByNode {
			t.Error("the survey goes on when the machine is gone")
		}
	}
}

// A consolidation has planned the pod of m0 on m1. Then m2 has become empty, and the scheduler may prefer it.
func TestAnEmptyMachineGoesBeforePodsCouldMoveThere(t *testing.T) {
	for cores, want := range map[int64][]string{16: {"m2"}, 8: {"m0", "m2"}} {
		pod := cpuNeedOf(4, 1)
		offerings, c := clusterOf([]int64{8, 16}, running{16, "a", pods(pod)}, running{16, "a", pods(pod)}, running{cores, "b", nil})
		c.Machines[0].Assignment = Assignment{Leaving: true}
		c.Machines[1].Assignment.Pods[pod.ID] = 2
		if got := surplusOf(Make(offerings, c)); !slices.Equal(got, want) {
			t.Errorf("m2 has %d cores: reclaims %v, want %v", cores, got, want)
		}
	}
}

// A consolidation has planned the pod of m0 on m1. Then the pod of m1 has ended.
func TestATargetThatHasBecomeEmptyIsReclaimedInstead(t *testing.T) {
	pod := cpuNeedOf(4, 1)
	offerings, c := clusterOf([]int64{8}, running{8, "a", pods(pod)}, running{8, "b", nil})
	c.Machines[0].Assignment = Assignment{Leaving: true}
	c.Machines[1].Assignment = Assignment{Pods: map[string]int32{pod.ID: 2}, TargetUsage: 500}
	if got := surplusOf(Make(offerings, c)); !slices.Equal(got, []string{"m1"}) {
		t.Errorf("reclaims %v, want m1", got)
	}
}

// Nodes for single pods would cost more than m0, as a DaemonSet takes half of each.
func TestSpreadPodsThatStayInTheirDomainShareANewNode(t *testing.T) {
	spread := cpuNeedOf(1, 14)
	spread.Profile.Spread = []podneeds.Spread{{TopologyKey: corev1.LabelTopologyZone, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule}}
	spread.ID = spread.Profile.ID()
	offerings, c := clusterOf([]int64{2, 16}, running{24, "a", pods(spread)}, running{16, "b", pods(spread)})
	c.NodeCost = new(float64)
	c.Daemons = []podneeds.Daemon{{Resources: capacity.Resources{corev1.ResourceCPU: 1000}}}
	c.PodsByNode["m1"][""] = 1
	plan := Make(offerings, c)
	if len(plan.Launches) != 1 || plan.Launches[0].at() != (model.PoolName{OfferingName: "cpu-16", Domain: "a"}) {
		t.Errorf("launches %v, want one cpu-16 in a", plan.Launches)
	}
}

// A consolidation has planned the pod of m0 on m1. It waits for m2, which is in the same pool and has become empty.
func TestAnEmptyMachineIsSurplusWhileAConsolidationWaits(t *testing.T) {
	pod := cpuNeedOf(4, 1)
	offerings, c := clusterOf([]int64{16}, running{16, "a", pods(pod)}, running{16, "a", pods(pod)}, running{16, "a", nil})
	c.Machines[0].Assignment = Assignment{Leaving: true}
	c.Machines[1].Assignment.Pods[pod.ID] = 2
	sets := Make(offerings, c).Reclaims
	if len(sets) != 1 || !slices.Equal(sets[0].Candidates, []string{"m2"}) || sets[0].Cause != capacity.RemovalSurplus {
		t.Errorf("reclaims %+v, want m2 as surplus", sets)
	}
}

// The validation places each pod 192 times, and every plan of a cluster that could save repeats it.
func TestAValidationDoesNotListTheDomainsForEachPod(t *testing.T) {
	allocations := func(spread ...podneeds.Spread) float64 {
		pod := cpuNeedOf(1, 6)
		pod.Profile.Spread = spread
		full := pod
		full.Count = 10
		machines := append(slices.Repeat([]running{{16, "a", pods(full)}, {16, "b", pods(full)}}, 10), running{64, "a", pods(pod)}, running{64, "b", pods(pod)})
		offerings, c := clusterOf([]int64{16}, machines...)
		for _, m := range c.Machines[:20] {
			c.PodsByNode[m.ID][""] = 1
		}
		return testing.AllocsPerRun(1, func() {
			if got := surplusOf(Make(offerings, c)); len(got) != 2 {
				t.Errorf("reclaims %v, want the two large machines", got)
			}
		})
	}
	without := allocations()
	with := allocations(podneeds.Spread{TopologyKey: corev1.LabelTopologyZone, MaxSkew: 1})
	if with > 2*without {
		t.Errorf("%v allocations with a spread constraint and %v without, want at most twice as many", with, without)
	}
}
