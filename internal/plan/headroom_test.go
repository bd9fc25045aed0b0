package plan

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/model"
)

func headroomOf(cores int64, n int32) podneeds.Need {
	need := cpuNeedOf(cores, n)
	need.Profile.Priority = math.MinInt32
	need.ID = need.Profile.ID()
	need.Pending = 0
	need.Headroom = n
	return need
}

func TestHeadroom(t *testing.T) {
	pods := cpuNeedOf(8, 0)
	low := cpuNeedOf(8, 1)
	room := headroomOf(8, 2)
	low.Profile.Priority = -1000
	low.ID = low.Profile.ID()
	running := func(n int32) podneeds.Need {
		need := pods
		need.Count = n
		need.Pending = 0
		return need
	}
	// node is a settled node of 16 cores.
	node := func(id string, planned, podsByNode map[string]int32) (Machine, map[string]int32) {
		return Machine{ID: id, Offering: "node", Domain: "a", State: MachineActive, Settled: true, Cost: 1,
			Allocatable: capacity.Resources{"cpu": 16000}, Assignment: Assignment{Pods: planned}}, podsByNode
	}
	type placed = map[string]int32
	for _, test := range []struct {
		rule       string
		needs      []podneeds.Need
		planned    []placed
		podsByNode []placed
		stock      int32
		change     func(*Cluster)
		launches   int
		claims     int
		surplus    int
		short      int32 // of the headroom
	}{
		{rule: "room is launched without a pod", needs: []podneeds.Need{room}, stock: 9, launches: 1},
		{rule: "the node that has it is not surplus, and no pod is expected to use it", needs: []podneeds.Need{room}, stock: 9,
			planned: []placed{{room.ID: 2}}, podsByNode: []placed{{}}},
		{rule: "without the need the node is surplus", stock: 9, planned: []placed{{room.ID: 2}}, podsByNode: []placed{{}}, surplus: 1},
		{rule: "pods take the room, and it is launched anew", needs: []podneeds.Need{running(2), room}, stock: 9,
			planned: []placed{{room.ID: 2}}, podsByNode: []placed{{pods.ID: 2}}, launches: 1},
		{rule: "pods that are gone leave their room", needs: []podneeds.Need{room}, stock: 9,
			planned: []placed{{pods.ID: 2}, {room.ID: 2}}, podsByNode: []placed{{}, {}}, surplus: 1},
		{rule: "any pod comes first", needs: []podneeds.Need{low, room}, stock: 1, launches: 1, short: 1},
		{rule: "no other cluster gives up a node for it", needs: []podneeds.Need{room}, short: 2,
			change: func(c *Cluster) {
				c.Occupied = []Occupied{{Offering: "node", Domain: "a", Priority: math.MinInt32 + 1, Machines: 5},
					{Offering: "node", Domain: "a", Priority: math.MinInt32, Machines: 5}}
			}},
		{rule: "a consolidation moves it to free room", needs: []podneeds.Need{running(1), headroomOf(8, 1)}, stock: 9,
			planned: []placed{{pods.ID: 1}, {headroomOf(8, 1).ID: 1}}, podsByNode: []placed{{pods.ID: 1}, {}}, surplus: 1,
			change: func(c *Cluster) { c.Consolidate = true }},
		{rule: "a consolidation keeps it", needs: []podneeds.Need{running(2), headroomOf(8, 2)}, stock: 9,
			planned: []placed{{pods.ID: 1, room.ID: 1}, {pods.ID: 1, room.ID: 1}}, podsByNode: []placed{{pods.ID: 1}, {pods.ID: 1}},
			change: func(c *Cluster) { c.Consolidate = true }},
	} {
		t.Run(test.rule, func(t *testing.T) {
			c := &Cluster{ID: "main", Needs: test.needs, FollowRunningPods: true, PodsByNode: map[string]map[string]int32{}}
			for i := range test.planned {
				id := string(rune('a' + i))
				m, podsByNode := node(id, test.planned[i], test.podsByNode[i])
				c.Machines = append(c.Machines, m)
				c.PodsByNode[id] = podsByNode
			}
			if test.change != nil {
				test.change(c)
			}
			plan := Make([]capacity.Offering{{Name: "node", Cost: 1, Allocatable: capacity.Resources{"cpu": 16000},
				Domains: []capacity.Domain{{Name: "a", Available: test.stock}}}}, c)
			surplus := 0
			short := int32(0)
			for _, r := range plan.Reclaims {
				surplus += int(r.Count)
			}
			for _, v := range plan.Verdicts {
				if v.NeedID == room.ID {
					short = v.Short
				}
			}
			if len(plan.Launches) != test.launches || len(plan.Claims) != test.claims || surplus != test.surplus || short != test.short ||
				len(plan.SchedulingBackoffs) > 0 {
				t.Errorf("%d launches, %d claims, %d surplus, %d short, setbacks %v", len(plan.Launches), len(plan.Claims), surplus, short, plan.SchedulingBackoffs)
			}
		})
	}
}

// Pods that accept every zone run in the headroom of zone a, although the plan has them in the cheaper zone b.
func TestHeadroomMovesWherePodsLeaveRoom(t *testing.T) {
	pods := cpuNeedOf(16, 1)
	room := headroomOf(16, 1)
	pods.Pending = 0
	room.Profile.Requirements = []capacity.Requirement{{Key: "zone", Operator: capacity.OperatorIn, Values: []string{"a"}}}
	room.ID = room.Profile.ID()
	offering := capacity.Offering{Name: "node", Cost: 1, Allocatable: capacity.Resources{"cpu": 16000}}
	c := &Cluster{ID: "main", Needs: []podneeds.Need{pods, room}, FollowRunningPods: true,
		PodsByNode: map[string]map[string]int32{"m-a": {pods.ID: 1}, "m-b": {}}}
	for zone, planned := range map[string]string{"a": room.ID, "b": pods.ID} {
		labels := map[string]string{"zone": zone}
		offering.Domains = append(offering.Domains, capacity.Domain{Name: zone, Available: 5, Labels: labels})
		c.Machines = append(c.Machines, Machine{ID: "m-" + zone, Offering: "node", Domain: zone, State: MachineActive, Cost: 1,
			Labels: labels, Allocatable: offering.Allocatable, Assignment: Assignment{Pods: map[string]int32{planned: 1}}})
	}
	plan := Make([]capacity.Offering{offering}, c)
	if len(plan.Launches) != 1 || plan.Launches[0].Domain != "a" || plan.Launches[0].Assignment.Pods[room.ID] != 1 {
		t.Errorf("launches %v, want one in zone a for the headroom", plan.Launches)
	}
}

// Headroom uses all of a limit. Pods that do not fit on its nodes get their own, and headroom returns only within the limit.
func TestPodsComeBeforeHeadroomWithinALimit(t *testing.T) {
	room := headroomOf(16, 3)
	gpuPods := func(n int32, group *podneeds.Group) podneeds.Need {
		p := podneeds.Profile{Resources: capacity.Resources{"cpu": 1000, "gpu": 8}, Group: group}
		return podneeds.Need{ID: p.ID(), Profile: p, Count: n, Pending: n}
	}
	offerings := []capacity.Offering{
		{Name: "cpu", Cost: 1, Allocatable: capacity.Resources{"cpu": 16000}, Domains: []capacity.Domain{{Name: "a", Available: 9}}},
		{Name: "gpu", Cost: 9, Allocatable: capacity.Resources{"cpu": 16000, "gpu": 8}, Domains: []capacity.Domain{{Name: "a", Available: 9}}},
	}
	for _, test := range []struct {
		rule  string
		pods  podneeds.Need
		limit Limit
		gpu   int // machines at the end
		cpu   int
	}{
		{"one pod gets one machine of the headroom", gpuPods(1, nil), Limit{Unit: UnitMachines, Left: 3}, 1, 2},
		{"cores are divided in the same way", gpuPods(2, nil), Limit{Unit: UnitResource, Resource: "cpu", Left: 48000}, 2, 1},
		{"more pods than the limit allows take all of it", gpuPods(5, nil), Limit{Unit: UnitMachines, Left: 3}, 3, 0},
		{"a gang that the limit never allows takes nothing", gpuPods(5, &podneeds.Group{Name: "g", MinCount: 5}), Limit{Unit: UnitMachines, Left: 3}, 0, 3},
		{"a limit that does not count the headroom changes nothing", gpuPods(1, nil), Limit{Unit: UnitMachines, Offering: "gpu"}, 0, 3},
		{"a limit of launches changes nothing", gpuPods(1, nil), Limit{Unit: UnitLaunches}, 0, 3},
	} {
		t.Run(test.rule, func(t *testing.T) {
			c := &Cluster{ID: "main", Needs: []podneeds.Need{test.pods, room}, FollowRunningPods: true, PodsByNode: map[string]map[string]int32{}}
			add := func(offering string, state MachineState, assignment Assignment) {
				id := fmt.Sprint("m-", len(c.PodsByNode))
				m := Machine{ID: id, Offering: offering, Domain: "a", State: state, Settled: true, Cost: 1, Assignment: assignment}
				c.Machines = append(c.Machines, m)
				c.PodsByNode[id] = map[string]int32{}
			}
			for range 3 {
				add("cpu", MachineActive, Assignment{Pods: map[string]int32{room.ID: 1}})
			}
			left := test.limit.Left
			rest := 0
			for range 12 {
				test.limit.Left = left
				for _, m := range c.Machines {
					i := slices.IndexFunc(offerings, func(o capacity.Offering) bool { return o.Name == m.Offering })
					test.limit.Left -= test.limit.returned(&model.Pool{Offering: &offerings[i]})
				}
				c.Limits = []Limit{test.limit}
				plan := Make(offerings, c)
				rest++
				if len(plan.Launches)+len(plan.Reclaims)+len(plan.Cancel) > 0 {
					rest = 0
				}
				// A drain lasts until the next plan.
				c.Machines = slices.DeleteFunc(c.Machines, func(m Machine) bool { return m.State == MachineReclaiming })
				for i := range c.Machines {
					m := &c.Machines[i]
					m.Assignment = plan.Assignments[m.ID]
					for _, set := range plan.Reclaims {
						if slices.Contains(set.Surplus, m.ID) {
							m.State = MachineReclaiming
						}
					}
				}
				for _, l := range plan.Launches {
					add(l.Offering, MachineActive, l.Assignment)
					pods := l.Assignment.Pods[test.pods.ID]
					c.PodsByNode[c.Machines[len(c.Machines)-1].ID][test.pods.ID] = pods
					c.Needs[0].Pending -= pods
				}
			}
			got := map[string]int{}
			for _, m := range c.Machines {
				got[m.Offering]++
			}
			if got["gpu"] != test.gpu || got["cpu"] != test.cpu || rest < 4 {
				t.Errorf("%d nodes for pods and %d for headroom, want %d and %d; the last %d plans changed nothing", got["gpu"], got["cpu"], test.gpu, test.cpu, rest)
			}
		})
	}
}

func TestALimitOfAResourceOnNodesWithALabel(t *testing.T) {
	offering := func(name, team string, cost float64) capacity.Offering {
		return capacity.Offering{Name: name, Cost: cost, Allocatable: capacity.Resources{"cpu": 16000}, Labels: map[string]string{"team": team},
			Domains: []capacity.Domain{{Name: "a", Available: 9}}}
	}
	limit := Limit{Text: "40 cpu of research", Unit: UnitResource, Resource: "cpu", Left: 40000,
		Requirements: []capacity.Requirement{{Key: "team", Operator: capacity.OperatorIn, Values: []string{"research"}}}}
	need := cpuNeedOf(16, 5)
	got := map[string]int{}
	for _, l := range Make([]capacity.Offering{offering("limited", "research", 1), offering("free", "other", 2)},
		&Cluster{ID: "main", Needs: []podneeds.Need{need}, Limits: []Limit{limit}}).Launches {
		got[l.Offering]++
	}
	if got["limited"] != 2 || got["free"] != 3 {
		t.Errorf("launches are %v, want 2 within the limit and 3 beside it", got)
	}
}
