package plan_test

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// mixedNeeds returns needs of many sizes for 3,000 pods.
func mixedNeeds() (needs []podneeds.Need) {
	for i := range 30 {
		n := cpuNeed(fmt.Sprint("n", i), 1)
		n.Count = 100
		n.Profile.Resources = capacity.Resources{corev1.ResourceCPU: 100 + int64(i*7919%3000), corev1.ResourceMemory: int64(1+i*37%61) << 27}
		needs = append(needs, n)
	}
	return needs
}

// mixedOfferings returns offerings of different size and memory for each core.
func mixedOfferings() (offerings []capacity.Offering) {
	for i := range 50 {
		cpu := int64(4 + 4*(i%32))
		memory := cpu * []int64{2, 4, 8, 3}[i%4]
		o := cpuOffering(fmt.Sprint("o", i), cpu, float64(cpu)*0.03+float64(memory)*0.004+float64(i)*1e-5, 10_000, 10_000, 10_000)
		o.Allocatable[corev1.ResourceMemory] = memory << 30
		offerings = append(offerings, o)
	}
	return offerings
}

// All machines for a scheduler that does not read plans are of one offering, whatever else is pending.
func TestOneOfferingForSchedulersThatIgnorePlans(t *testing.T) {
	gpu := cpuOffering("gpu", 32, 30, 10)
	gpu.Allocatable["gpu"] = 8
	gpu.Allocatable[corev1.ResourceMemory] = 128 << 30
	train := cpuNeed("train", 1)
	train.Count = 1
	train.Profile.Resources["gpu"] = 8
	inZone := func(zone string) podneeds.Need {
		n := cpuNeed("zone-"+zone, 1)
		n.Count = 1
		n.Profile.Requirements = []capacity.Requirement{{Key: corev1.LabelTopologyZone, Operator: capacity.OperatorIn, Values: []string{zone}}}
		return n
	}
	web := cpuNeed("web", 1)
	web.Count = 90
	web.Profile.Spread = []podneeds.Spread{{TopologyKey: corev1.LabelTopologyZone, MaxSkew: 1, WhenUnsatisfiable: corev1.ScheduleAnyway}}
	cpu16 := cpuOffering("cpu-16", 16, 1, 100, 100, 100)
	for _, test := range []struct {
		name      string
		needs     []podneeds.Need
		offerings []capacity.Offering
		most      float64 // machines
		kinds     int     // of machines, at most
		zones     int     // at least
		machines  int     // at most; 0: any number
	}{
		{name: "many sizes of pods", needs: mixedNeeds(), offerings: mixedOfferings(), kinds: 1},
		{name: "with a GPU pod", needs: append(mixedNeeds(), train), offerings: append(mixedOfferings(), gpu), kinds: 2},
		{name: "with volumes in two zones", needs: append(mixedNeeds(), inZone("a"), inZone("b")), offerings: mixedOfferings(), kinds: 3},
		{name: "spread over zones", needs: []podneeds.Need{web, inZone("a")}, offerings: []capacity.Offering{cpu16}, kinds: 1, zones: 3},
		{name: "spread over zones, where one has another offering", needs: []podneeds.Need{web},
			offerings: []capacity.Offering{cpuOffering("a-16", 16, 1, 100), cpu16}, kinds: 1, zones: 3},
		{name: "no more machines than without plans", most: 3, kinds: 2, machines: 2,
			needs:     []podneeds.Need{{ID: "n", Count: 33, Profile: cpuNeed("n", 1).Profile}},
			offerings: []capacity.Offering{cpuOffering("half", 16, 15.2, 100), cpuOffering("whole", 32, 30.4, 100)}},
	} {
		t.Run(test.name, func(t *testing.T) {
			cluster := &plan.Cluster{ID: "main", IgnoresPlans: true, Needs: test.needs}
			if test.most > 0 {
				cluster.Limits = []plan.Limit{{Unit: plan.UnitMachines, Left: test.most}}
			}
			plan := plan.Make(test.offerings, cluster)
			kinds := map[string]int{}
			zones := map[string]int{}
			for _, l := range plan.Launches {
				kinds[l.Offering]++
				zones[l.Domain]++
			}
			if len(kinds) == 0 || len(kinds) > test.kinds || len(zones) < test.zones || (test.machines > 0 && len(plan.Launches) > test.machines) {
				t.Errorf("machines are of %v in zones %v", kinds, zones)
			}
		})
	}
}
