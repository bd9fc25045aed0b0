package engine

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// wholeNodes is a need whose pods take a node each.
func wholeNodes(id string, pods, priority int32, gang bool) podneeds.Need {
	n := podneeds.Need{ID: id, Count: pods, Pending: pods, Profile: podneeds.Profile{Resources: capacity.Resources{"cpu": 4000}, Priority: priority}}
	if gang {
		n.Profile.Group = &podneeds.Group{Name: id, MinCount: pods}
	}
	return n
}

func podsWithMachines(c *cluster) map[string]int32 {
	pods := map[string]int32{}
	for _, m := range c.machines.Sorted() {
		for id, n := range m.Assignment.Pods {
			pods[id] += n
		}
	}
	return pods
}

func TestAPlanIsCarriedOutAsFarAsANeighbourHasLeftStock(t *testing.T) {
	for name, test := range map[string]struct {
		needs []podneeds.Need
		want  map[string]int32
	}{
		"single pods":                 {[]podneeds.Need{wholeNodes("web", 20, 0, false)}, map[string]int32{"web": 19}},
		"the lowest priority waits":   {[]podneeds.Need{wholeNodes("a", 10, 0, false), wholeNodes("b", 10, 1, false)}, map[string]int32{"a": 9, "b": 10}},
		"a gang comes before a pod":   {[]podneeds.Need{wholeNodes("a", 10, 0, false), wholeNodes("b", 10, 0, true)}, map[string]int32{"a": 9, "b": 10}},
		"no part of a gang is bought": {[]podneeds.Need{wholeNodes("a", 12, 0, true), wholeNodes("b", 8, 0, true)}, map[string]int32{"a": 12}},
	} {
		t.Run(name, func(t *testing.T) {
			e := newEngine(testPolicy())
			e.SetOfferings(epoch, []provider.Offering{{Offering: capacity.Offering{Name: "cpu-4", Cost: 1,
				Allocatable: capacity.Resources{"cpu": 4000}, Domains: []capacity.Domain{{Name: "a", Available: 20}}}}})
			e.send(epoch, &rollups.RollUp{Cluster: "east", Needs: test.needs})
			b, _ := e.Begin(epoch)
			plans := plan.Fleet(b.Offerings, b.Clusters)
			e.send(epoch, &rollups.RollUp{Cluster: "west", Needs: []podneeds.Need{wholeNodes("one", 1, 0, false)}})
			e.Pass(epoch)
			e.Finish(epoch, b, plans)
			east := e.clusters["east"]
			if got := podsWithMachines(east); !maps.Equal(got, test.want) || len(e.clusters["west"].machines.ByID) != 1 {
				t.Errorf("east has machines for %v, want %v beside one of west", got, test.want)
			}
			e.Pass(epoch.Add(time.Second))
			if got := podsWithMachines(east); !maps.Equal(got, test.want) || east.verdicts.shortSince.IsZero() {
				t.Errorf("after the next plan it has machines for %v, want %v and a verdict that it is short", got, test.want)
			}
		})
	}
}

func TestAffordableLaunches(t *testing.T) {
	needs := []podneeds.Need{wholeNodes("high", 1, 9, false), wholeNodes("low", 1, 0, false), wholeNodes("x", 2, 5, true), wholeNodes("y", 2, 5, true)}
	launch := func(offering string, needs ...string) plan.Launch {
		l := plan.Launch{Offering: offering, Assignment: plan.Assignment{Pods: map[string]int32{}}}
		for _, id := range needs {
			l.Assignment.Pods[id] = 1
		}
		return l
	}
	target := launch("b", "low")
	target.Assignment.TargetUsage = 1
	type launched struct {
		Offering string
		Needs    []string
	}
	for name, test := range map[string]struct {
		launches []plan.Launch
		left     map[string]int32
		want     []launched
	}{
		"a gang in two pools": {
			launches: []plan.Launch{launch("a", "x"), launch("b", "x"), launch("b", "high")},
			left:     map[string]int32{"b": 9},
			want:     []launched{{Offering: "b", Needs: []string{"high"}}},
		},
		"gangs that share a node": {
			launches: []plan.Launch{launch("a", "x"), launch("b", "y"), launch("b", "x", "y")},
			left:     map[string]int32{"b": 9},
		},
		"the last machine is kept for a higher priority": {
			launches: []plan.Launch{launch("a", "high"), launch("b", "low"), launch("b", "low")},
			left:     map[string]int32{"b": 2},
			want:     []launched{{Offering: "b", Needs: []string{"low"}}},
		},
		"a consolidation": {
			launches: []plan.Launch{launch("a", "low"), target},
			left:     map[string]int32{"b": 9},
		},
	} {
		left := func(pool inventory.Pool) int32 { return test.left[pool.Offering] }
		var got []launched
		for _, l := range affordableLaunches(test.launches, needs, inventory.NewUsage().Source, left) {
			got = append(got, launched{Offering: l.Offering, Needs: slices.Sorted(maps.Keys(l.Assignment.Pods))})
		}
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("%s: launches (-want +got):\n%s", name, diff)
		}
	}
}

func TestAHardSpreadGetsNoMachinesThatItCannotUse(t *testing.T) {
	e := newEngine(testPolicy())
	o := capacity.Offering{Name: "cpu-4", Cost: 1, Allocatable: capacity.Resources{"cpu": 4000}}
	for zone, n := range map[string]int32{"a": 10, "b": 100, "c": 100} {
		o.Domains = append(o.Domains, capacity.Domain{Name: zone, Available: n, Labels: map[string]string{corev1.LabelTopologyZone: zone}})
	}
	e.SetOfferings(epoch, []provider.Offering{{Offering: o}})
	web := wholeNodes("web", 30, 0, false)
	other := wholeNodes("other", 8, 0, false)
	web.Profile.Spread = []podneeds.Spread{{TopologyKey: corev1.LabelTopologyZone, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule}}
	other.Profile.Requirements = []capacity.Requirement{{Key: corev1.LabelTopologyZone, Operator: capacity.OperatorIn, Values: []string{"a"}}}
	e.send(epoch, &rollups.RollUp{Cluster: "east", Needs: []podneeds.Need{web}})
	b, _ := e.Begin(epoch)
	plans := plan.Fleet(b.Offerings, b.Clusters)
	e.send(epoch, &rollups.RollUp{Cluster: "west", Needs: []podneeds.Need{other}})
	e.Pass(epoch)
	e.Finish(epoch, b, plans)
	east := e.clusters["east"]
	if got := len(east.machines.ByID); got < 4 || got > 8 {
		t.Errorf("%d machines at once, want at least two in each zone that has stock to spare, and at most the 8 that the spread can use", got)
	}
	e.Pass(epoch.Add(time.Second))
	if got := east.machines.Count((*machine.Machine).InFlight); got != 8 || len(east.machines.ByID) != 8 {
		t.Errorf("%d of %d machines are on their way after the next plan, want 8 and no other", got, len(east.machines.ByID))
	}
}
