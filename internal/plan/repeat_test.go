package plan_test

import (
	"fmt"
	"iter"
	"math/rand"
	"reflect"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"pgregory.net/rapid"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// history is a random fleet that uses every input of the planner, and changes from plan to plan.
type history struct {
	*fleet
	*rand.Rand
}

// inputs returns the inputs of a number of plans that follow each other. Each is valid until the next one.
func inputs(seed, plans int) iter.Seq[input] {
	return func(yield func(input) bool) {
		h := history{rapid.Custom(drawFleet).Example(seed), rand.New(rand.NewSource(int64(seed)))}
		for i := range h.clusters {
			h.addRules(&h.clusters[i])
		}
		for range plans {
			if !yield(h.input()) {
				return
			}
			p := makePlan(h.input())
			h.apply(p)
			for _, r := range p.Reclaims {
				h.reclaim(r)
			}
			for i := range h.clusters {
				h.changeNeed(&h.clusters[i])
				h.schedule(&h.clusters[i])
			}
		}
	}
}

func (h history) oneIn(n int) bool { return h.Intn(n) == 0 }

// addRules adds what drawFleet leaves out.
func (h history) addRules(c *plan.Cluster) {
	port := []podneeds.AntiAffinity{{TopologyKey: corev1.LabelHostname, Set: "set"}}
	for i := range h.Intn(6) {
		n := podneeds.Need{ID: fmt.Sprint("plain", i), Count: h.Int31n(40)}
		n.Profile.Resources = capacity.Resources{corev1.ResourceCPU: 100 * (1 + h.Int63n(30)), corev1.ResourceMemory: 1 + h.Int63n(12)}
		if h.oneIn(5) {
			n.Headroom = 1000
			n.Profile.Priority = -10
		}
		c.Needs = append(c.Needs, n)
	}
	for i := range c.Needs {
		if h.oneIn(6) {
			c.Needs[i].Elsewhere = map[string]map[string]int32{corev1.LabelTopologyZone: {"a": h.Int31n(3), "d": h.Int31n(9)}}
		}
	}
	for range h.Intn(4) {
		// Some are equally large, by different resources.
		d := podneeds.Daemon{Expected: true, Resources: capacity.Resources{corev1.ResourceCPU: 1000 * h.Int63n(3), corev1.ResourceMemory: 4 * h.Int63n(3)}}
		if h.oneIn(4) {
			d.AntiAffinity = port
			d.Expected = !h.oneIn(4)
		}
		c.Daemons = append(c.Daemons, d)
	}
	for _, o := range h.offerings {
		for _, d := range o.Domains {
			for h.oneIn(8) {
				c.Occupied = append(c.Occupied, plan.Occupied{Offering: o.Name, Domain: d.Name, Priority: 50 * (h.Int31n(3) - 1), Machines: h.Int31n(4)})
			}
		}
		if h.oneIn(8) {
			c.Closed = map[string][]string{o.Name: {o.Domains[0].Name}}
		}
	}
	c.MaxMoves = h.Int31n(2) * h.Int31n(4)
	c.Weight = float64(h.Intn(3))
	c.Guaranteed = h.Int31n(3)
}

func (h history) reclaim(r plan.ReclaimSet) {
	for _, id := range r.Surplus {
		switch m := h.machine(id); h.Intn(6) {
		case 0:
			m.State = plan.MachineReclaiming
		case 1:
			m.ReclaimRefused = true
		default:
			h.remove(id)
		}
	}
}

func (h history) changeNeed(c *plan.Cluster) {
	for i := range c.Needs {
		if n := &c.Needs[i]; h.oneIn(6) {
			n.Count = h.Int31n(n.Count + 8)
		}
	}
	c.Limits = nil
	for h.oneIn(4) {
		c.Limits = append(c.Limits, []plan.Limit{
			{Text: "machines", Unit: plan.UnitMachines, Left: float64(h.Intn(3))},
			{Text: "launches", Unit: plan.UnitLaunches, Left: float64(h.Intn(9)), Offering: "o0"},
			{Text: "cost", Unit: plan.UnitCost, Left: 9 * h.Float64()},
			{Text: "cpu", Unit: plan.UnitResource, Resource: corev1.ResourceCPU, Left: 64000 * h.Float64(),
				Requirements: []capacity.Requirement{{Key: corev1.LabelTopologyZone, Operator: capacity.OperatorIn, Values: []string{"a"}}}},
		}[h.Intn(4)])
	}
	c.Held = h.oneIn(10)
	c.FollowRunningPods = h.oneIn(2)
	c.Consolidate = !h.oneIn(4)
}

// schedule starts machines, and runs most pods where they are planned.
func (h history) schedule(c *plan.Cluster) {
	quiet := !h.oneIn(3)
	running := map[string]int32{}
	c.PodsByNode = map[string]map[string]int32{}
	c.Machines = slices.DeleteFunc(c.Machines, func(m plan.Machine) bool { return m.State == plan.MachineReclaiming && (quiet || h.oneIn(2)) })
	for i := range c.Machines {
		m := &c.Machines[i]
		if m.State != plan.MachineReclaiming && (quiet || h.oneIn(2)) {
			m.State = plan.MachineActive
			m.Settled = quiet || h.oneIn(2)
		}
		if h.oneIn(100) {
			m.Domain = h.offering(m.Offering).Domains[0].Name
		}
		pods := map[string]int32{}
		c.PodsByNode[m.ID] = pods
		if h.oneIn(40) {
			pods[""] = 1
		}
		for _, n := range c.Needs {
			planned := m.Assignment.Pods[n.ID]
			if h.oneIn(60) {
				planned++
			} else if !quiet && h.oneIn(4) {
				planned /= 2
			}
			planned = min(planned, n.Count-running[n.ID])
			if planned > 0 && n.Headroom == 0 && m.State == plan.MachineActive {
				pods[n.ID] = planned
				running[n.ID] += planned
			}
		}
	}
	for i := range c.Needs {
		if n := &c.Needs[i]; n.Headroom == 0 {
			n.Pending = n.Count - running[n.ID]
		}
	}
	if h.oneIn(8) {
		c.PodsByNode = nil
	}
}

func shuffled[T any](random *rand.Rand, list []T) []T {
	list = slices.Clone(list)
	random.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

// shuffle returns the input with another order in each list whose order has no meaning.
func (in input) shuffle(random *rand.Rand) input {
	in = input{shuffled(random, in.Offerings), shuffled(random, in.Clusters)}
	for i := range in.Offerings {
		in.Offerings[i].Domains = shuffled(random, in.Offerings[i].Domains)
	}
	for i := range in.Clusters {
		c := &in.Clusters[i]
		c.Needs = shuffled(random, c.Needs)
		c.Machines = shuffled(random, c.Machines)
		c.Daemons = shuffled(random, c.Daemons)
		c.SchedulingBackoffs = shuffled(random, c.SchedulingBackoffs)
		c.Occupied = shuffled(random, c.Occupied)
	}
	return in
}

// The simulator can only repeat a run if the planner does. Go ranges over a map in a new order each time, and callers build
// some of the lists from maps.
func TestTheSameInputGivesTheSamePlan(t *testing.T) {
	for seed := range 100 {
		random := rand.New(rand.NewSource(int64(seed)))
		number := 0
		for in := range inputs(seed, 10) {
			number++
			want := makePlan(in)
			if got := makePlan(in); !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d, plan %d: the same input gave\n%+v\nand\n%+v", seed, number, got, want)
			}
			if got := makePlan(in.shuffle(random)); !reflect.DeepEqual(got, want) {
				t.Fatalf("seed %d, plan %d: another order gave\n%+v\ninstead of\n%+v", seed, number, got, want)
			}
		}
	}
}

// Random inputs rarely have these ties.
func TestTheOrderOfAListDoesNotBreakATie(t *testing.T) {
	offerings := []capacity.Offering{{Name: "o", Cost: 1, Allocatable: capacity.Resources{"cpu": 8000, "memory": 8}, Domains: []capacity.Domain{{Name: "a"}}}}
	occupied := func(machines int32) plan.Occupied {
		return plan.Occupied{Offering: "o", Domain: "a", Priority: -1, Machines: machines}
	}
	expected := func(r capacity.Resources) podneeds.Daemon { return podneeds.Daemon{Resources: r, Expected: true} }
	for name, c := range map[string]plan.Cluster{
		"DaemonSets of equal size": {
			Occupied: []plan.Occupied{occupied(9)},
			Daemons:  []podneeds.Daemon{expected(capacity.Resources{"cpu": 4000, "memory": 1}), expected(capacity.Resources{"cpu": 1000, "memory": 4})},
		},
		"occupied machines of equal priority": {Occupied: []plan.Occupied{occupied(1), occupied(9)}},
	} {
		t.Run(name, func(t *testing.T) {
			c.Needs = []podneeds.Need{{ID: "n", Count: 12, Profile: podneeds.Profile{Resources: capacity.Resources{"cpu": 2000, "memory": 1}}}}
			want := plan.Make(offerings, &c)
			slices.Reverse(c.Daemons)
			slices.Reverse(c.Occupied)
			if got := plan.Make(offerings, &c); !reflect.DeepEqual(got, want) || len(got.Claims) == 0 {
				t.Errorf("got\n%+v\nand in the reverse order\n%+v\nwant the same claims", want, got)
			}
		})
	}
}
