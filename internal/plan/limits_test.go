package plan

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Otherwise a user without any quota could keep all pods with 8 GPUs from getting nodes.
func TestExpectedDaemonSetsMakeNoNeedImpossible(t *testing.T) {
	need := podneeds.Profile{Resources: capacity.Resources{"nvidia.com/gpu": 8}}
	for _, gpus := range []int64{1, 4, 8} {
		daemon := podneeds.Daemon{Resources: capacity.Resources{"nvidia.com/gpu": gpus}, Expected: true}
		got := Make([]capacity.Offering{{Name: "gpu", Allocatable: capacity.Resources{"nvidia.com/gpu": 8}, Cost: 1,
			Domains: []capacity.Domain{{Name: "a", Available: 9}}}},
			&Cluster{ID: "c", Needs: []podneeds.Need{{ID: need.ID(), Profile: need, Count: 2}}, Daemons: []podneeds.Daemon{daemon}})
		if len(got.Launches) != 2 {
			t.Errorf("a DaemonSet of %d GPUs: %d launches, want 2: %v", gpus, len(got.Launches), got.Verdicts)
		}
	}
}

// A plan examines a limited number of nodes and offerings. The needs of lowest priority then get no place.
func TestVisitsAreLimited(t *testing.T) {
	large := &Cluster{ID: "large"}
	for i := range 100 {
		large.Machines = append(large.Machines, Machine{ID: fmt.Sprint("m", i), State: MachineActive, Allocatable: capacity.Resources{"cpu": 1000}})
		p := podneeds.Profile{Resources: capacity.Resources{"cpu": int64(2000 + i)}, Priority: int32(i)}
		large.Needs = append(large.Needs, podneeds.Need{ID: p.ID(), Profile: p, Count: 1})
	}
	p := plannerFor([]capacity.Offering{{Name: "small", Allocatable: capacity.Resources{"cpu": 1000}, Cost: 1,
		Domains: []capacity.Domain{{Name: "a", Available: 1}}}}, large)
	p.Visits = 5000
	p.placeUnits()
	first := p.reasons[p.ByID[large.Needs[99].ID].Index].why
	last := p.reasons[p.ByID[large.Needs[0].ID].Index].why
	if strings.Contains(first, tooManyKinds) || !strings.Contains(last, tooManyKinds) {
		t.Errorf("the highest priority is short because %q, the lowest because %q", first, last)
	}
}

func TestExpectedDaemonSetsTakeAtMostHalfOfANode(t *testing.T) {
	plan := func(daemons ...podneeds.Daemon) Plan {
		need := podneeds.Profile{Resources: capacity.Resources{"cpu": 2000}}
		return Make([]capacity.Offering{{Name: "small", Allocatable: capacity.Resources{"cpu": 8000}, Cost: 1,
			Domains: []capacity.Domain{{Name: "a", Available: 100}}}},
			&Cluster{ID: "c", Needs: []podneeds.Need{{ID: need.ID(), Profile: need, Count: 6}}, Daemons: daemons})
	}
	expected := func(cpu int64) podneeds.Daemon {
		return podneeds.Daemon{Resources: capacity.Resources{"cpu": cpu}, Expected: true}
	}
	for name, tc := range map[string]struct {
		daemons  []podneeds.Daemon
		launches int
	}{
		"none":          {nil, 2},
		"a small one":   {[]podneeds.Daemon{expected(1000)}, 2},
		"100,000 CPUs":  {[]podneeds.Daemon{expected(100_000_000), expected(1000)}, 2},
		"many":          {[]podneeds.Daemon{expected(3000), expected(3000), expected(3000), expected(1000)}, 3},
		"one that runs": {[]podneeds.Daemon{{Resources: capacity.Resources{"cpu": 6000}}}, 6},
	} {
		if got := len(plan(tc.daemons...).Launches); got != tc.launches {
			t.Errorf("%s: %d launches, want %d", name, got, tc.launches)
		}
	}
}

func TestRepackingLeavesEffortForLaterSteps(t *testing.T) {
	var offerings []capacity.Offering
	for i := range int64(30) {
		offerings = append(offerings, capacity.Offering{Name: fmt.Sprint("o", i), Allocatable: capacity.Resources{"cpu": 8000 + i}, Cost: 1,
			Domains: []capacity.Domain{{Name: "a", Available: 9}}})
	}
	p := plannerFor(offerings, &Cluster{Needs: []podneeds.Need{cpuNeedOf(4, 8)}})
	p.Effort = 100
	p.placeUnits()
	if p.Effort <= 0 {
		t.Errorf("the effort that is left is %d, want some", p.Effort)
	}
}

func plannerFor(offerings []capacity.Offering, c *Cluster) *planner {
	return newPlanner(prepare(offerings, c, c.modelMachines(c.Machines), c.Needs))
}
