package plan

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/model"
)

// stepwise is a cluster whose search takes several plans.
type stepwise struct {
	*Cluster
	offerings []capacity.Offering
}

func newStepwise(maxPodCounts int, sizes []int64, machines ...running) stepwise {
	offerings, c := clusterOf(sizes, machines...)
	c.Search = &SearchOptions{EvictionPrice: new(1.0), BatchSize: maxPodCounts}
	c.NodeCost = new(0.0)
	c.setSavingLasts(24 * time.Hour)
	return stepwise{c, offerings}
}

func (c *Cluster) setSavingLasts(d time.Duration) {
	for i := range c.Machines {
		c.Machines[i].SavingsHorizon = d
	}
}

// step makes a plan, and stores its results.
func (s stepwise) step() Plan {
	p := Make(s.offerings, s.Cluster)
	s.Memory = p.Memory
	for i := range s.Machines {
		m := &s.Machines[i]
		m.Assignment = p.Assignments[m.ID]
		m.Retiring = nil
		if at := slices.IndexFunc(p.Retiring, func(r Retiring) bool { return r.Machine == m.ID }); at >= 0 {
			m.Retiring = &p.Retiring[at]
		}
	}
	return p
}

// drain moves the pods to their places, and removes the leaving machines.
func (s stepwise) drain() {
	s.Machines = slices.DeleteFunc(s.Machines, func(m Machine) bool { return m.Assignment.Leaving })
	s.PodsByNode = map[string]map[string]int32{}
	for _, m := range s.Machines {
		s.PodsByNode[m.ID] = maps.Clone(m.Assignment.Pods)
	}
}

// round returns the plans up to the end of the search.
func (s stepwise) round(t *testing.T) (plans []Plan) {
	t.Helper()
	for range 100 {
		p := s.step()
		plans = append(plans, p)
		if !p.SearchContinues {
			return plans
		}
	}
	t.Fatal("the search does not end")
	return nil
}

// thirtyPercentEmpty returns machines of 20 cores with 14 pods of different services. Some of these spread over the zones.
func thirtyPercentEmpty(n int) (machines []running) {
	for i := range n {
		m := running{cores: 20, zone: []string{"a", "b"}[i%2]}
		for j := range 14 {
			need := cpuNeedOf(1, 1)
			need.ID = fmt.Sprint("s", (i/2+j)%(n/2))
			if (i/2+j)%(n/2)%3 == 0 {
				need.Profile.Spread = []podneeds.Spread{{TopologyKey: corev1.LabelTopologyZone, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule}}
			}
			m.pods = append(m.pods, need)
		}
		machines = append(machines, m)
	}
	return machines
}

// behindStuckMachines returns 40 machines whose pods fit nowhere else, and then two fuller ones that one machine could replace.
func behindStuckMachines() stepwise {
	only := func(zone string, n podneeds.Need) podneeds.Need {
		n.Profile.Requirements = []capacity.Requirement{{Key: corev1.LabelTopologyZone, Operator: capacity.OperatorIn, Values: []string{zone}}}
		n.ID = zone
		return n
	}
	stuck := only("a", cpuNeedOf(2, 1))
	stuck.Profile.AntiAffinity = []podneeds.AntiAffinity{{TopologyKey: corev1.LabelHostname, Set: "port/80"}}
	machines := slices.Repeat([]running{{32, "a", pods(stuck)}}, 40)
	machines = append(machines, running{32, "b", pods(only("b", cpuNeedOf(4, 3)))}, running{32, "b", pods(only("b", cpuNeedOf(4, 4)))})
	s := newStepwise(10, []int64{2, 32}, machines...)
	for i := range s.offerings {
		s.offerings[i].Domains[0].Available = 0
		s.offerings[i].Domains[1].Available = 0
	}
	return s
}

func TestASearchInStepsReachesTheLastMachine(t *testing.T) {
	s := behindStuckMachines()
	plans := s.round(t)
	wasteful := slices.IndexFunc(plans, func(p Plan) bool { return p.FoundSavings })
	if got := surplusOf(plans[len(plans)-1]); len(plans) != 5 || wasteful != 4 || !slices.Equal(got, []string{"m40"}) {
		t.Errorf("%d steps, of which number %d finds a saving and reclaims %v; want m40 in the last of 5", len(plans), wasteful+1, got)
	}
}

func TestAPlanWithoutASearchKeepsItsPosition(t *testing.T) {
	s := behindStuckMachines()
	for range 4 {
		s.step()
		s.Search.Skip = true
		s.step()
		s.Search.Skip = false
	}
	if p := s.step(); !p.FoundSavings || p.SearchContinues {
		t.Errorf("the fifth step is wasteful: %t, and continues: %t; want the saving at the end", p.FoundSavings, p.SearchContinues)
	}
}

func TestASavingStaysInTheSearchUntilItsPodsMayMove(t *testing.T) {
	s := behindStuckMachines()
	s.Consolidate = false
	for step := range 12 {
		if p := s.step(); p.FoundSavings != (step >= 4) || !p.SearchContinues {
			t.Fatalf("step %d is wasteful: %t, and continues: %t", step+1, p.FoundSavings, p.SearchContinues)
		}
	}
	s.Consolidate = true
	if got := surplusOf(s.step()); !slices.Equal(got, []string{"m40"}) {
		t.Errorf("reclaims %v, want m40", got)
	}
}

func TestAMachineThatShrinksIsExaminedAgainAtOnce(t *testing.T) {
	// No machine has room for a further large pod.
	s := newStepwise(10, []int64{16}, slices.Repeat([]running{{16, "a", pods(cpuNeedOf(8, 1), cpuNeedOf(1, 1))}}, 40)...)
	large := cpuNeedOf(8, 1).ID
	small := cpuNeedOf(1, 1).ID
	s.step()
	s.PodsByNode["m0"] = map[string]int32{small: 1}
	s.Machines[0].Assignment.Pods = map[string]int32{small: 1}
	s.Needs[slices.IndexFunc(s.Needs, func(n podneeds.Need) bool { return n.ID == large })].Count--
	if got := surplusOf(s.step()); !slices.Equal(got, []string{"m0"}) {
		t.Errorf("reclaims %v, want m0", got)
	}
}

func TestTheEffortOfAStepDoesNotGrowWithTheCluster(t *testing.T) {
	effort := func(machines, maxPodCounts int) int {
		s := newStepwise(maxPodCounts, []int64{20}, thirtyPercentEmpty(machines)...)
		p := plannerFor(s.offerings, s.Cluster)
		p.keepLastPlan()
		c := &consolidation{placer: p.placer}
		c.findBusyNodes()
		c.selectBatch()
		before := p.Effort
		(&searchPass{consolidation: c, moveLimits: noMoveLimits}).vacateSingly()
		return before - p.Effort
	}
	small := effort(100, 140)
	large := effort(1000, 140)
	whole := effort(1000, 0)
	if small == 0 || large > 2*small || whole < 20*large {
		t.Errorf("a step takes an effort of %d for 100 machines and %d for 1,000, and their whole search %d", small, large, whole)
	}
}

// Each step alone would find room for the pods of all its machines.
func TestStepsDoNotCountFreeRoomTwice(t *testing.T) {
	fitting := func(maxPodCounts int) (n int) {
		s := newStepwise(maxPodCounts, []int64{20}, thirtyPercentEmpty(100)...)
		s.setSavingLasts(time.Second)
		plans := slices.Concat(s.round(t), s.round(t))
		for _, r := range plans[len(plans)-1].Retiring {
			if r.Fits {
				n++
			}
		}
		return n
	}
	if inSteps, whole := fitting(140), fitting(0); whole != 30 || inSteps < whole-2 || inSteps > whole+2 {
		t.Errorf("the pods of %d machines fit on others, and of %d in a whole search; want about 30", inSteps, whole)
	}
}

func TestAClusterThatIsThirtyPercentEmptyIsConsolidatedInSteps(t *testing.T) {
	s := newStepwise(140, []int64{20}, thirtyPercentEmpty(100)...)
	for step := range 20 {
		p := s.step()
		if n := leaving(p); n > 10 || (step == 0 && n < 10) || len(p.Launches) > 0 {
			t.Fatalf("step %d vacates %d machines and launches %d; want at most the ten of a step, and no launch", step+1, n, len(p.Launches))
		}
		s.drain()
	}
	// Each machine keeps a twentieth free, so 74 are needed.
	if len(s.Machines) > 76 {
		t.Errorf("%d of 100 machines are left, want at most 76", len(s.Machines))
	}
}

func TestASearchReturnsItsMovesAndLeavesThePlanAsItIs(t *testing.T) {
	s := newStepwise(0, []int64{20}, thirtyPercentEmpty(20)...)
	p := plannerFor(s.offerings, s.Cluster)
	p.keepLastPlan()
	c := &consolidation{placer: p.placer}
	c.findBusyNodes()
	describe := func() (nodes []string) {
		for _, node := range p.Nodes {
			nodes = append(nodes, fmt.Sprint(node.Machine.ID, node.Free, node.Pods, node.Marks))
		}
		return nodes
	}
	before := describe()
	found := c.search(noMoveLimits, gainCache{})
	if !found.saves || len(found.moves) != 6 {
		t.Fatalf("the search finds %d moves, want 6", len(found.moves))
	}
	if after := describe(); !slices.Equal(after, before) {
		t.Fatalf("the search has left %v instead of %v", after, before)
	}
	p.Replay(found.changes)
	for _, m := range found.moves {
		if !m.from.Leaving || m.from.Pods > 0 || m.savings != m.from.Cost {
			t.Errorf("%s has %d pods and saves %g, want it empty, leaving, and its cost saved", m.from.Machine.ID, m.from.Pods, m.savings)
		}
	}
}

func TestTheEffortOfAStepGrowsWithItsPodCounts(t *testing.T) {
	node := model.SortedNode{Node: &model.Node{NodeSpec: model.NodeSpec{Machine: &model.Machine{}}, PodCounts: make([]model.PodCount, 30)}}
	for _, test := range []struct{ machines, maxPodCounts, want int }{
		{300, 10_000, maxSearchEffort},
		{5000, 0, maxSearchEffort},
		{5000, 1000, model.MaxEffort},
		{1200, 37_500, 3 * model.MaxEffort}, // all candidates fit into the step
		{5000, 50_000, 5 * model.MaxEffort},
	} {
		batch := model.Cursor{}.NextBatch(slices.Repeat([]model.SortedNode{node}, test.machines), test.maxPodCounts)
		if got := effortFor(batch, maxSearchEffort); got != test.want {
			t.Errorf("%+v: the effort is %d", test, got)
		}
	}
}
