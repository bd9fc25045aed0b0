package plan

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Three of the pods fit on a new node of six cores. The fourth needs a node like the one that it has.
func TestAMergeKeepsAMachineThatEqualsANewNode(t *testing.T) {
	offerings, c := clusterOf([]int64{3, 6}, slices.Repeat([]running{{3, "a", pods(cpuNeedOf(2, 1))}}, 4)...)
	c.Search = &SearchOptions{Merge: true, EvictionPrice: new(0.0)}
	plan := Make(offerings, c)
	if len(plan.Launches) != 1 || plan.Launches[0].Offering != "cpu-6" {
		t.Fatalf("launches %v, want one of cpu-6", plan.Launches)
	}
	staying := 0
	for id, a := range plan.Assignments {
		if a.Leaving == (len(a.Pods) > 0) {
			t.Errorf("%s has the pods %v, and Leaving is %t", id, a.Pods, a.Leaving)
		}
		if !a.Leaving {
			staying++
		}
	}
	if staying != 1 {
		t.Errorf("%d machines stay, want 1", staying)
	}
}

// service returns a pod that takes more than half of two cores. Each number gives another profile.
func service(number int, spread bool) podneeds.Need {
	n := cpuNeedOf(1, 1)
	n.Profile.Resources[corev1.ResourceCPU] = 1100 + int64(number)
	if spread {
		n.Profile.Spread = []podneeds.Spread{{TopologyKey: corev1.LabelHostname, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule, HonorTaints: true}}
	}
	n.ID = n.Profile.ID()
	return n
}

// smallMachines returns a machine of two cores for each pod of some services.
func smallMachines(services, replicas int, spread bool) (machines []running) {
	for i := range services * replicas {
		machines = append(machines, running{2, "a", pods(service(i%services, spread))})
	}
	return machines
}

func leaving(plan Plan) (n int) {
	for _, a := range plan.Assignments {
		if a.Leaving {
			n++
		}
	}
	return n
}

func TestWhichMachinesAreMerged(t *testing.T) {
	ruled := smallMachines(12, 4, true)
	for name, test := range map[string]struct {
		machines []running
		change   func(*Cluster)
		// The most launches, and the range of the machines that leave.
		launches, least, most int
	}{
		"all, if their pods have rules": {machines: ruled, change: func(c *Cluster) { c.Search.MaxReplacements = 3 }, launches: 4, least: 48, most: 48},
		"those of one step, if not":     {machines: smallMachines(20, 5, false), change: func(c *Cluster) { c.Search.MaxReplacements = 3 }, launches: 3, least: 20, most: 42},
		"as many as a budget drains in 16 rounds": {
			machines: ruled, change: func(c *Cluster) { c.MaxMoves = 1 }, launches: 2, least: 12, most: 16,
		},
		"as many as half of a limit allows": {
			machines: ruled, change: func(c *Cluster) { c.Limits = []Limit{{Unit: UnitMachines, Left: 4}} }, launches: 2, least: 12, most: 24,
		},
		"the others, if the budget of some is about to close": {
			machines: ruled, launches: 3, least: 24, most: 36,
			change: func(c *Cluster) {
				for i := range 12 {
					c.Machines[i].NoMerge = true
				}
			},
		},
		"the others, if one cannot be replaced": {
			machines: append([]running{{64, "a", pods(cpuNeedOf(20, 1))}}, ruled...), launches: 4, least: 48, most: 48,
			change: func(c *Cluster) { c.Machines[0].Unschedulable = true }, // or it would take their pods
		},
		"the others, if many cannot get cheaper": {
			machines: slices.Concat(slices.Repeat([]running{{2, "a", pods(service(-50, true))}}, 300), ruled), launches: 8, least: 48, most: 80,
		},
	} {
		t.Run(name, func(t *testing.T) {
			offerings, c := clusterOf([]int64{2, 8, 16}, test.machines...)
			for i := range offerings {
				offerings[i].Domains[0].Available = 1000
			}
			c.Search = &SearchOptions{Merge: true, EvictionPrice: new(0.0)}
			if test.change != nil {
				test.change(c)
			}
			plan := Make(offerings, c)
			if n := leaving(plan); len(plan.Launches) > test.launches || n < test.least || n > test.most {
				t.Errorf("%d launches replace %d machines; want at most %d for %d to %d", len(plan.Launches), n, test.launches, test.least, test.most)
			}
		})
	}
}

// The pods fit on less than half of the machines.
func TestTheSearchForMergesLeavesTimeToUseFreeRoom(t *testing.T) {
	var machines []running
	for i := range 1000 {
		machines = append(machines, running{16, "a", pods(service(4*i%500, false), service((4*i+1)%500, false), service((4*i+2)%500, false))})
	}
	offerings, c := clusterOf([]int64{2, 4, 8, 16}, machines...)
	c.Search = &SearchOptions{Merge: true, EvictionPrice: new(0.0)}
	if plan := Make(offerings, c); leaving(plan) < 500 || len(plan.Launches) > 10 {
		t.Errorf("%d launches replace %d machines, want few for more than 500", len(plan.Launches), leaving(plan))
	}
}
