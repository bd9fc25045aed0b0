package plan_test

import (
	"fmt"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// catalogue returns 20 offerings in three zones: five sizes of four families.
func catalogue(stock int32) []capacity.Offering {
	var offerings []capacity.Offering
	for family, memory := range []int64{2, 4, 8, 16} {
		for size := range 5 {
			cpu := int64(4) << size
			o := capacity.Offering{
				Name:   fmt.Sprintf("f%d-%d", family, cpu),
				Labels: map[string]string{"family": fmt.Sprint(family), "cpu": fmt.Sprint(cpu)},
				Allocatable: capacity.Resources{
					corev1.ResourceCPU: cpu*1000 - 100, corev1.ResourceMemory: cpu * memory << 30, corev1.ResourcePods: 110,
				},
				Cost: float64(cpu) * (0.03 + 0.004*float64(memory)),
			}
			for _, z := range zones {
				o.Domains = append(o.Domains, capacity.Domain{
					Name: z, Available: stock, Labels: map[string]string{corev1.LabelTopologyZone: z},
				})
			}
			offerings = append(offerings, o)
		}
	}
	return offerings
}

// shapes returns n needs with different sizes and constraints, with count pods each.
func shapes(n int, count int32) []podneeds.Need {
	needs := make([]podneeds.Need, 0, n)
	for i := range n {
		need := podneeds.Need{ID: fmt.Sprintf("need-%02d", i), Count: count, Pending: count}
		need.Profile.Resources = capacity.Resources{
			corev1.ResourceCPU:    100 + int64(i*i)*7,
			corev1.ResourceMemory: (1 + int64(i*37%13)) << 29,
		}
		need.Profile.Priority = int32(i % 3)
		spread := podneeds.Spread{TopologyKey: corev1.LabelTopologyZone, MaxSkew: 1, WhenUnsatisfiable: corev1.ScheduleAnyway}
		switch i % 8 {
		case 1:
			spread.WhenUnsatisfiable = corev1.DoNotSchedule
			need.Profile.Spread = []podneeds.Spread{spread}
		case 3:
			need.Profile.Spread = []podneeds.Spread{spread}
		case 5:
			need.Profile.Group = &podneeds.Group{Name: need.ID, MinCount: count, TopologyKey: corev1.LabelTopologyZone}
		}
		needs = append(needs, need)
	}
	return needs
}

func daemons() []podneeds.Daemon {
	return []podneeds.Daemon{{Resources: capacity.Resources{corev1.ResourceCPU: 150, corev1.ResourceMemory: 200 << 20}}}
}

// BenchmarkPlanBurst: 20,000 pods of 40 shapes pending at once in a cluster without a node.
func BenchmarkPlanBurst(b *testing.B) {
	in := input{Offerings: catalogue(10_000), Clusters: []plan.Cluster{
		{ID: "c", Needs: shapes(40, 500), Daemons: daemons()},
	}}
	var p decision
	for b.Loop() {
		p = makePlan(in)
	}
	b.ReportMetric(float64(len(p.Launches)), "launches")
}

// BenchmarkPlanSteady: a cluster of more than 5,000 machines at constant demand, and when demand falls to a tenth.
func BenchmarkPlanSteady(b *testing.B) {
	f := &fleet{offerings: catalogue(10_000), clusters: []plan.Cluster{
		{ID: "c", Needs: shapes(40, 500), Daemons: daemons()},
	}}
	for len(f.clusters[0].Machines) < 5000 {
		for i := range f.clusters[0].Needs {
			f.clusters[0].Needs[i].Count += 500
		}
		f.apply(makePlan(f.input()))
	}
	f.settle()
	for i := range f.clusters[0].Needs {
		f.clusters[0].Needs[i].Pending = 0
	}
	for _, share := range []int32{1, 10} {
		b.Run(fmt.Sprintf("demand=1/%d", share), func(b *testing.B) {
			in := f.input()
			in.Clusters = slices.Clone(in.Clusters)
			in.Clusters[0].Needs = slices.Clone(in.Clusters[0].Needs)
			for i := range in.Clusters[0].Needs {
				in.Clusters[0].Needs[i].Count /= share
			}
			var p decision
			for b.Loop() {
				p = makePlan(in)
			}
			surplus := 0
			for _, r := range p.Reclaims {
				surplus += len(r.Surplus)
			}
			b.ReportMetric(float64(len(p.Assignments)), "machines")
			b.ReportMetric(float64(len(p.Launches)), "launches")
			b.ReportMetric(float64(surplus), "surplus")
		})
	}
}

// BenchmarkPlanFleet: 200 clusters with 40 needs each and no machines.
func BenchmarkPlanFleet(b *testing.B) {
	in := input{Offerings: catalogue(100_000)}
	for i := range 200 {
		in.Clusters = append(in.Clusters, plan.Cluster{
			ID: fmt.Sprintf("c%03d", i), Needs: shapes(40, 25), Daemons: daemons(),
		})
	}
	var p decision
	for b.Loop() {
		p = makePlan(in)
	}
	b.ReportMetric(float64(len(p.Launches)), "launches")
}

// BenchmarkPlanConsolidate: 100,000 pods of 10,000 shapes on 5,000 machines that are a third full.
func BenchmarkPlanConsolidate(b *testing.B) {
	const machines, needs = 5000, 10_000
	c := plan.Cluster{ID: "c", PodsByNode: map[string]map[string]int32{}}
	for i := range needs {
		c.Needs = append(c.Needs, podneeds.Need{ID: fmt.Sprint("need-", i), Count: 10,
			Profile: podneeds.Profile{Resources: capacity.Resources{corev1.ResourceCPU: int64(100 + i)}}})
	}
	for i := range machines {
		id := fmt.Sprint("m-", i)
		pods := map[string]int32{}
		for j := range 20 {
			pods[c.Needs[(i*20+j*997)%needs].ID]++
		}
		c.PodsByNode[id] = pods
		c.Machines = append(c.Machines, plan.Machine{ID: id, Offering: "f2-64", Domain: "a", State: plan.MachineActive,
			Settled: true, Cost: 20, Allocatable: capacity.Resources{corev1.ResourceCPU: 300_000}, Assignment: plan.Assignment{Pods: pods}})
	}
	in := input{Offerings: catalogue(10_000), Clusters: []plan.Cluster{c}}
	var p decision
	for b.Loop() {
		p = makePlan(in)
	}
	b.ReportMetric(float64(len(p.Wasteful)), "wasteful")
}
