package plan_test

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

func TestOccupiedNodes(t *testing.T) {
	spread := cpuNeed("web", 4)
	spread.Count = 8
	spread.Profile.Priority = 10
	spread.Profile.Spread = []podneeds.Spread{{TopologyKey: corev1.LabelTopologyZone, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule}}
	many := cpuNeed("many", 1)
	many.Profile.Resources[corev1.ResourceCPU] = 250
	many.Count = 48
	urgent := cpuNeed("urgent", 4)
	urgent.Count = 4
	urgent.Profile.Priority = 10
	for _, test := range []struct {
		name     string
		needs    []podneeds.Need
		stock    []int32
		occupied plan.Occupied
		cluster  plan.Cluster
		launches int
		reason   string
	}{
		{name: "a zone without stock does not count for a spread", needs: []podneeds.Need{spread}, stock: []int32{9, 9, 0},
			occupied: plan.Occupied{Domain: "c", Priority: 5, Machines: 9}, launches: 8},
		{name: "machines of one offering are free ones", needs: []podneeds.Need{many}, stock: []int32{20},
			occupied: plan.Occupied{Domain: "a", Priority: 5, Machines: 20}, cluster: plan.Cluster{IgnoresPlans: true}, launches: 3},
		{name: "the reason has each domain once", needs: []podneeds.Need{many}, stock: []int32{1},
			occupied: plan.Occupied{Domain: "a", Priority: 5, Machines: 1}, launches: 1, reason: "no stock left of cpu (a)"},
		{name: "after a setback one node is tried", needs: []podneeds.Need{urgent}, stock: []int32{1},
			occupied: plan.Occupied{Domain: "a", Priority: 5, Machines: 4},
			cluster:  plan.Cluster{SchedulingBackoffs: []plan.SchedulingBackoff{{Need: "urgent", Offering: "cpu", Domain: "a"}}}, launches: 1},
		{name: "nothing is claimed where launches fail", needs: []podneeds.Need{urgent}, stock: []int32{0},
			occupied: plan.Occupied{Domain: "a", Priority: 5, Machines: 4}, cluster: plan.Cluster{Closed: map[string][]string{"cpu": {"a"}}}},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := test.cluster
			test.occupied.Offering = "cpu"
			c.ID = "main"
			c.Needs = test.needs
			c.Occupied = []plan.Occupied{test.occupied}
			p := plan.Make([]capacity.Offering{cpuOffering("cpu", 4, 1, test.stock...)}, &c)
			if reason := p.Verdicts[0].Reason; len(p.Launches) != test.launches || len(p.Claims) > 0 || !strings.HasPrefix(reason, test.reason) {
				t.Errorf("%d launches, %d claims: %s", len(p.Launches), len(p.Claims), reason)
			}
		})
	}
}

// Machines of other clusters are not claimed just because their price is zero.
func TestFreeNodesComeBeforeOccupiedOnes(t *testing.T) {
	need := cpuNeed("n", 1)
	need.Count = 1
	c := plan.Cluster{ID: "main", Needs: []podneeds.Need{need}, Occupied: []plan.Occupied{{Offering: "own", Domain: "a", Priority: -1, Machines: 1}}}
	p := plan.Make([]capacity.Offering{cpuOffering("cloud", 4, 1, 1), cpuOffering("own", 4, 0, 0)}, &c)
	if len(p.Launches) != 1 || len(p.Claims) > 0 {
		t.Errorf("%d launches and %d claims, want one launch", len(p.Launches), len(p.Claims))
	}
}
