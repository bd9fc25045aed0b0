package plan_test

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/comparison"
	"github.com/drover-sh/drover/internal/plan"
)

// TestCost checks that plans cost at most 4% more than nodes without any unused room.
func TestCost(t *testing.T) {
	most := map[string]float64{
		// 25 databases of 50 GiB on nodes of 32 to 488 GiB. The node for the last few is never full.
		"21 types/much memory": 1.055,
	}
	for _, catalogue := range comparison.Catalogues() {
		for _, mix := range comparison.Mixes() {
			name := catalogue.Name + "/" + mix.Name
			t.Run(name, func(t *testing.T) {
				made := plan.Make(catalogue.Offerings(), mix.Cluster())
				for _, v := range made.Verdicts {
					if v.Short > 0 {
						t.Errorf("%s: %d pods have no node: %s", v.NeedID, v.Short, v.Reason)
					}
				}
				limit := max(1.04, most[name])
				cost := catalogue.Price(made.Launches) + comparison.NodeCost*float64(len(made.Launches))
				bound := catalogue.LowerBound(mix, comparison.NodeCost)
				if cost > limit*bound {
					t.Errorf("%d nodes cost %.3f, which is %.3f times %.3f, want at most %.3f times", len(made.Launches), cost, cost/bound, bound, limit)
				}
			})
		}
	}
}

// Prices may be in any currency.
func TestCheapNodesArePlannedLikeOthers(t *testing.T) {
	for _, catalogue := range comparison.Catalogues() {
		for _, mix := range comparison.Mixes() {
			launches := func(unit float64) int {
				offerings := catalogue.Offerings()
				c := mix.Cluster()
				for i := range offerings {
					offerings[i].Cost *= unit
				}
				c.NodeCost = nil
				return len(plan.Make(offerings, c).Launches)
			}
			if got, want := launches(1.0/8192), launches(1); got != want {
				t.Errorf("%s/%s: %d nodes, want %d", catalogue.Name, mix.Name, got, want)
			}
		}
	}
}

// BenchmarkPlanManyNeeds: 5,000 different needs of 3 pods each.
func BenchmarkPlanManyNeeds(b *testing.B) {
	c := plan.Cluster{ID: "c", Daemons: daemons()}
	for i := range 5000 {
		n := podneeds.Need{ID: fmt.Sprint("need-", i), Count: 3, Pending: 3}
		n.Profile.Resources = capacity.Resources{corev1.ResourceCPU: 100 + int64(i*7919%8000), corev1.ResourceMemory: int64(1+i*37%127) << 27}
		c.Needs = append(c.Needs, n)
	}
	offerings := catalogue(10_000)
	var p plan.Plan
	for b.Loop() {
		p = plan.Make(offerings, &c)
	}
	b.ReportMetric(float64(len(p.Launches)), "launches")
}
