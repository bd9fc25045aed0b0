package plan

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// A group without a minimum that has to share a rack may grow with each roll-up, and cannot move once it runs. So it gets
// the rack with most remaining stock.
func TestAGroupWithoutAMinimumGetsTheDomainWithMostStock(t *testing.T) {
	const rackKey = "topology.kubernetes.io/rack"
	profile := podneeds.Profile{
		Requirements: []capacity.Requirement{{Key: rackKey, Operator: capacity.OperatorSame}},
		Resources:    capacity.ResourcesOf(corev1.ResourceList{"cpu": resource.MustParse("8")}),
		Group:        &podneeds.Group{Name: "ns/set"},
	}.Canonical()
	need := podneeds.Need{ID: profile.ID(), Profile: profile, Count: 3, Pending: 3}
	var domains []capacity.Domain
	for name, available := range map[string]int32{"rack-1": 40, "rack-2": 64, "rack-3": 52} {
		domains = append(domains, capacity.Domain{Name: name, Labels: map[string]string{rackKey: name}, Available: available})
	}
	plan := Make([]capacity.Offering{{
		Name: "cpu", Cost: 1, Domains: domains,
		Allocatable: capacity.ResourcesOf(corev1.ResourceList{"cpu": resource.MustParse("8"), "pods": resource.MustParse("110")}),
	}}, &Cluster{ID: "a", Needs: []podneeds.Need{need}})
	if len(plan.Launches) != 3 {
		t.Fatalf("%d launches, expected 3", len(plan.Launches))
	}
	for _, l := range plan.Launches {
		if l.Domain != "rack-2" {
			t.Errorf("launched in %s, expected rack-2, which has room for most", l.Domain)
		}
	}
}

// The first roll-up had a part of the group, and there was one rack only. When a rack with room for the whole group is
// added, the group moves, unless a member runs.
func TestAGroupWithoutAMinimumMovesUntilAMemberRuns(t *testing.T) {
	const rackKey = "topology.kubernetes.io/rack"
	profile := podneeds.Profile{
		Requirements: []capacity.Requirement{{Key: rackKey, Operator: capacity.OperatorSame}},
		Resources:    capacity.ResourcesOf(corev1.ResourceList{"cpu": resource.MustParse("8")}),
		Group:        &podneeds.Group{Name: "ns/set"},
	}.Canonical()
	allocatable := capacity.ResourcesOf(corev1.ResourceList{"cpu": resource.MustParse("8"), "pods": resource.MustParse("110")})
	rack := func(name string, available int32) capacity.Domain {
		return capacity.Domain{Name: name, Labels: map[string]string{rackKey: name}, Available: available}
	}
	for _, tc := range []struct {
		name    string
		pending int32
		state   MachineState
		big     int32
		moves   bool
	}{
		{name: "no member runs, and another rack has room for all", pending: 8, state: MachineInFlight, big: 8, moves: true},
		{name: "no member runs, and another rack has room for more", pending: 8, state: MachineInFlight, big: 7, moves: true},
		{name: "no member runs, and no rack has room for more", pending: 8, state: MachineInFlight, big: 6},
		{name: "a member runs", pending: 7, state: MachineActive, big: 8},
	} {
		t.Run(tc.name, func(t *testing.T) {
			offerings := []capacity.Offering{{
				Name: "cpu", Cost: 1, Allocatable: allocatable, Domains: []capacity.Domain{rack("big", tc.big), rack("small", 4)},
			}}
			c := &Cluster{
				ID:       "a",
				Needs:    []podneeds.Need{{ID: profile.ID(), Profile: profile, Count: 8, Pending: tc.pending}},
				Machines: []Machine{{ID: "m-1", State: tc.state}, {ID: "m-2", State: MachineInFlight}},
			}
			for i := range c.Machines {
				m := &c.Machines[i]
				m.Offering = "cpu"
				m.Domain = "small"
				m.Labels = map[string]string{rackKey: "small"}
				m.Allocatable = allocatable
				m.Cost = 1
				m.Assignment = Assignment{Pods: map[string]int32{profile.ID(): 1}}
			}
			plan := Make(offerings, c)
			launched := map[string]int{}
			for _, l := range plan.Launches {
				launched[l.Domain]++
			}
			kept := plan.Assignments["m-1"].Pods[profile.ID()] + plan.Assignments["m-2"].Pods[profile.ID()]
			if tc.moves && (launched["big"] != int(tc.big) || launched["small"] != 0 || kept != 0) {
				t.Errorf("launches %v, %d pods kept in the small rack; expected %d launches in the big rack and none kept",
					launched, kept, tc.big)
			}
			if !tc.moves && (launched["small"] != 4 || launched["big"] != 0 || kept != 2) {
				t.Errorf("launches %v, %d pods kept; expected the four that the small rack still has, and both kept",
					launched, kept)
			}
		})
	}
}

func TestAReasonNamesTheOfferingOfNodesThatThePlanAddsForOtherPods(t *testing.T) {
	offerings := []capacity.Offering{{Name: "cpu", Cost: 1, Allocatable: capacity.Resources{"cpu": 8000},
		Domains: []capacity.Domain{{Name: "a", Available: 1, Labels: map[string]string{"rack": "a"}}}}}
	first := cpuNeedOf(4, 1)
	set := cpuNeedOf(1, 9)
	first.ID = "first"
	first.Profile.Priority = 1
	set.ID = "set"
	set.Profile.Group = &podneeds.Group{Name: "set", TopologyKey: "rack"}
	got := Make(offerings, &Cluster{Needs: []podneeds.Need{first, set}}).Verdicts[1].Reason
	if want := "needs room for 9 pods in one rack; the largest has room for 4 (offering cpu, a)"; got != want {
		t.Errorf("the reason is %q, want %q", got, want)
	}
}
