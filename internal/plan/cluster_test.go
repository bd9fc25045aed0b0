package plan

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func cpuNeedOf(cores int64, count int32) podneeds.Need {
	profile := podneeds.Profile{Resources: capacity.Resources{corev1.ResourceCPU: cores * 1000}}.Canonical()
	return podneeds.Need{ID: profile.ID(), Profile: profile, Count: count, Pending: count}
}

// Cluster.Allocatable applies to that cluster only.
func TestAllocatableMayDifferBetweenClusters(t *testing.T) {
	offering := capacity.Offering{Name: "cpu", Cost: 1, Allocatable: capacity.Resources{corev1.ResourceCPU: 8000},
		Domains: []capacity.Domain{{Name: "a", Available: 10}, {Name: "b", Available: 10}}}
	needs := []podneeds.Need{cpuNeedOf(8, 2)}
	for _, test := range []struct {
		name   string
		east   Cluster
		east2  int // launches for east in domain b
		reason string
	}{
		{"smaller nodes", Cluster{Allocatable: map[string]capacity.Resources{"cpu": {corev1.ResourceCPU: 7000}}}, 0,
			"a pod asks for 8 of cpu; cpu, the largest that fits otherwise, has 7"},
		{"one domain closed", Cluster{Closed: map[string][]string{"cpu": {"a"}}}, 2, ""},
		{"all domains closed", Cluster{Closed: map[string][]string{"cpu": {"b", "a"}}}, 0, "no stock left of cpu"},
	} {
		t.Run(test.name, func(t *testing.T) {
			east := test.east
			east.ID = "east"
			east.Needs = needs
			plans := Fleet([]capacity.Offering{offering}, []*Cluster{&east, {ID: "west", Needs: needs}})
			launches := map[string]int{}
			for i, cluster := range []string{"east", "west"} {
				for _, l := range plans[i].Launches {
					launches[cluster+"/"+l.Domain]++
				}
			}
			if launches["east/a"] != 0 || launches["east/b"] != test.east2 {
				t.Errorf("launched %v, want %d nodes for east, in b", launches, test.east2)
			}
			if launches["west/a"]+launches["west/b"] != 2 {
				t.Errorf("launched %v, want 2 nodes for west", launches)
			}
			for _, v := range plans[0].Verdicts {
				if v.Short > 0 && (test.reason == "" || !strings.Contains(v.Reason, test.reason)) {
					t.Errorf("the reason is %q, want %q", v.Reason, test.reason)
				}
			}
		})
	}
}

// A reason with exact numbers would show every launch of other clusters.
func TestReasonsRoundTheStockOfSharedOfferings(t *testing.T) {
	need := cpuNeedOf(8, 64)
	need.Profile.Group = &podneeds.Group{Name: "ns/gang", MinCount: 64}
	reason := func(available int32, shared bool) string {
		return Make([]capacity.Offering{{Name: "cpu", Cost: 1, Allocatable: capacity.Resources{corev1.ResourceCPU: 8000},
			Domains: []capacity.Domain{{Name: "a", Available: available}}}},
			&Cluster{ID: "east", Needs: []podneeds.Need{need}, SharesStock: shared}).Verdicts[0].Reason
	}
	if a, b := reason(52, true), reason(51, true); a != b || !strings.Contains(a, "room for 48") {
		t.Errorf("the reasons are %q and %q, want the same figure", a, b)
	}
	if got := reason(52, false); !strings.Contains(got, "room for 52") {
		t.Errorf("the reason is %q: want the exact number for a single cluster", got)
	}
}

func TestCoarse(t *testing.T) {
	for n, want := range map[int64]int64{0: 0, 1: 1, 7: 7, 8: 8, 9: 8, 995: 896, 1000: 896, 1023: 896, 1024: 1024} {
		if got := Coarse(n); got != want {
			t.Errorf("Coarse(%d) = %d, want %d", n, got, want)
		}
	}
}

func TestPodsWithTheSameHostPortGetDifferentNodes(t *testing.T) {
	need := podneeds.Need{Profile: podneeds.ProfileOfPod(builders.Pod("a", "p").Requests("cpu", "1").HostPort(80).Obj()), Count: 5, Pending: 5}
	need.ID = need.Profile.ID()
	plan := Make([]capacity.Offering{{Name: "big", Allocatable: capacity.Resources{"cpu": 16000}, Cost: 1,
		Domains: []capacity.Domain{{Name: "a", Available: 50}}}}, &Cluster{ID: "c", Needs: []podneeds.Need{need}})
	if len(plan.Launches) != 5 {
		t.Errorf("got %d launches, want 5", len(plan.Launches))
	}
}
