package plan

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func TestAnExpensiveEmptyMachineGetsPendingPodsOnlyIfThatPays(t *testing.T) {
	cores := func(n int64) capacity.Resources {
		return capacity.Resources{corev1.ResourceCPU: n * 1000, corev1.ResourcePods: 110}
	}
	for name, c := range map[string]struct {
		pods, stock int32
		change      func(*Cluster)
		launches    int
	}{
		"one small pod":         {1, 9, func(*Cluster) {}, 1},
		"many small pods":       {8, 9, func(*Cluster) {}, 0},
		"no stock":              {1, 0, func(*Cluster) {}, 0},
		"stock for one of two":  {2, 1, func(*Cluster) {}, 1},
		"a limit":               {1, 9, func(c *Cluster) { c.Limits = []Limit{{Unit: UnitMachines}} }, 0},
		"kube-scheduler":        {1, 9, func(c *Cluster) { c.IgnoresPlans = true }, 0},
		"a pod keeps it anyway": {3, 9, func(c *Cluster) { c.PodsByNode["m"][""] = 1 }, 0},
		"three small pods":      {3, 9, func(*Cluster) {}, 3},
		"a pod keeps it, and the new one is tiny": {1, 9, func(c *Cluster) { c.PodsByNode["m"][""] = 1 }, 1},
		"the machine is not settled":              {1, 9, func(c *Cluster) { c.Machines[0].Settled = false }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			offerings := []capacity.Offering{
				{Name: "small", Cost: 0.2, Allocatable: cores(4), Domains: []capacity.Domain{{Name: "a", Available: c.stock}}},
				{Name: "large", Cost: 3.2, Allocatable: cores(64), Domains: []capacity.Domain{{Name: "a"}}},
			}
			in := &Cluster{
				Needs: []podneeds.Need{{ID: "n", Count: c.pods, Pending: c.pods,
					Profile: podneeds.Profile{Resources: capacity.Resources{corev1.ResourceCPU: 4000}}}},
				Machines:   []Machine{{ID: "m", Offering: "large", Domain: "a", State: MachineActive, Allocatable: cores(64), Cost: 3.2, Settled: true}},
				PodsByNode: map[string]map[string]int32{"m": {}},
			}
			c.change(in)
			if p := Make(offerings, in); len(p.Launches) != c.launches || p.Verdicts[0].Short > 0 {
				t.Errorf("%d launches and %d pods without a place, want %d and 0", len(p.Launches), p.Verdicts[0].Short, c.launches)
			}
		})
	}
}
