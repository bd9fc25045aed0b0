package plan_test

import (
	"fmt"
	"math/rand"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/comparison"
	"github.com/drover-sh/drover/internal/plan"
)

// services returns a cluster that has grown in twenty steps, on 80 offerings in three zones. Each service has about ten pods.
func services(n int) *fleet {
	f := &fleet{}
	random := rand.New(rand.NewSource(1))
	for generation := range 4 {
		for _, o := range catalogue(10_000) {
			o.Name = fmt.Sprint(o.Name, "-g", generation)
			o.Cost *= 1 + 0.03*float64(generation)
			if o.Allocatable[corev1.ResourceCPU] > 8000 {
				o.Cost *= 1.5 // so that the cluster has many small machines
			}
			o.Allocatable[corev1.ResourceMemory] -= int64(generation) << 26
			f.offerings = append(f.offerings, o)
		}
	}
	c := f.cluster("c")
	c.Daemons = daemons()
	for i := range n {
		need := podneeds.Need{ID: fmt.Sprint("service-", i), Count: 5 + random.Int31n(11)}
		need.Profile.Resources = capacity.Resources{corev1.ResourceCPU: 50 * (1 + random.Int63n(20)), corev1.ResourceMemory: (1 + random.Int63n(24)) << 27}
		if i%4 == 0 {
			need.Profile.Spread = []podneeds.Spread{{TopologyKey: corev1.LabelTopologyZone, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule}}
		}
		c.Needs = append(c.Needs, need)
		if (i+1)%(n/20) == 0 {
			f.apply(makePlan(f.input()))
			f.settle()
		}
	}
	return f
}

// BenchmarkPlanOnePod: one service of a steady cluster gets or loses a pod. After the demand has fallen by a quarter, each
// plan without a pending pod also looks for a consolidation.
func BenchmarkPlanOnePod(b *testing.B) {
	for _, needs := range []int{40, 400} {
		f := services(needs)
		for _, percent := range []int32{100, 75} {
			for i := range needs {
				n := &f.clusters[0].Needs[i]
				n.Count = n.Count * percent / 100
			}
			f.clusters[0].PodsByNode = nil
			f.apply(makePlan(f.input()))
			f.stand()
			c := f.clusters[0]
			c.Needs = slices.Clone(c.Needs)
			c.Consolidate = false
			c.FollowRunningPods = false
			b.Run(fmt.Sprintf("needs=%d/demand=%d%%", needs, percent), func(b *testing.B) {
				for i := 0; b.Loop(); i++ {
					n := &c.Needs[i/2%needs]
					if i%2 == 0 {
						n.Count++
						n.Pending = 1
					} else {
						n.Count--
					}
					plan.Make(f.offerings, &c)
					*n = f.clusters[0].Needs[i/2%needs]
				}
				b.ReportMetric(float64(len(c.Machines)), "machines")
			})
		}
	}
}

// BenchmarkPlanInARegion: 5,000 pods of 250 services run, and there are 5,400 pools. By default, a plan looks for a consolidation.
func BenchmarkPlanInARegion(b *testing.B) {
	cases := map[string]func(c *plan.Cluster, i int, n *podneeds.Need){
		"steady":                  func(*plan.Cluster, int, *podneeds.Need) {},
		"steady without a search": func(c *plan.Cluster, _ int, _ *podneeds.Need) { c.Search.Skip = true },
		"halved": func(c *plan.Cluster, _ int, n *podneeds.Need) {
			for _, pods := range c.PodsByNode {
				if ended := pods[n.ID] / 2; ended > 0 {
					n.Count -= ended
					pods[n.ID] -= ended
				}
			}
		},
		"doubled with spread": func(_ *plan.Cluster, _ int, n *podneeds.Need) {
			*n = spreadOverZones(*n, 2*n.Count, corev1.DoNotSchedule)
		},
		"50 teams": func(_ *plan.Cluster, i int, n *podneeds.Need) { *n = selecting(*n, "team", fmt.Sprint(i%50)) },
		"impossible": func(_ *plan.Cluster, _ int, n *podneeds.Need) {
			*n = selecting(*n, corev1.LabelInstanceTypeStable, "none")
		},
		"limit reached": func(c *plan.Cluster, _ int, n *podneeds.Need) {
			c.Limits = []plan.Limit{{Unit: plan.UnitCapacity, Resource: "cpu", Left: 100_000}}
			n.Count = 2 * n.Count
		},
		"setback": func(c *plan.Cluster, i int, n *podneeds.Need) {
			if m := c.Machines[0]; i == 1 {
				c.SchedulingBackoffs = []plan.SchedulingBackoff{{Need: n.ID}, {Need: n.ID, Offering: m.Offering, Domain: m.Domain, Closed: true}}
				n.Count += 20
				n.Pending = 20
			}
		},
	}
	for _, name := range sorted(cases) {
		b.Run(name, func(b *testing.B) {
			f := inARegion(comparison.RegionMixes()[1], func(names []string) string { return names[0] })
			for i := range f.offerings {
				f.offerings[i].Choices = anyTeam
			}
			c := &f.clusters[0]
			for i := range c.Needs {
				cases[name](c, i, &c.Needs[i])
			}
			for b.Loop() {
				plan.Make(f.offerings, c)
			}
		})
	}
}
