package amounts

import (
	"fmt"
	"math/rand/v2"
	"testing"

	corev1 "k8s.io/api/core/v1"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

const gpu corev1.ResourceName = "example.com/gpu"

func claimant(id string, gpus int64, selective bool) podneeds.Need {
	counts := capacity.Resources{gpu: gpus}
	return podneeds.Need{ID: id, Profile: podneeds.Profile{Resources: counts, Devices: &podneeds.DeviceClaims{ID: id, Counts: counts, Selective: selective}}}
}

// apply returns a function that says whether so many pods of each need fit on a node of an offering.
func apply(needs []podneeds.Need, listed int64, supplies map[string]*fleetpb.DeviceSupply) func(offering string, pods ...int64) bool {
	var offerings []capacity.Offering
	for i := range len(supplies) {
		offerings = append(offerings, capacity.Offering{Name: fmt.Sprint(i), Allocatable: capacity.Resources{gpu: listed}})
	}
	in := &plan.Cluster{Needs: needs}
	Apply(in, offerings, Supplies{Offering: func(name string) *fleetpb.DeviceSupply { return supplies[name] }})
	return func(offering string, pods ...int64) bool {
		sum := capacity.Resources{}
		for i, n := range pods {
			for name, amount := range in.Needs[i].Profile.Resources {
				sum[name] += n * amount
			}
		}
		return sum.Fits(in.Allocatable[offering])
	}
}

func TestUnknownDevicesAreCountedUnlessTheClaimsAreSelective(t *testing.T) {
	direct := podneeds.Need{Profile: podneeds.Profile{Resources: capacity.Resources{gpu: 1}}}
	fits := apply([]podneeds.Need{claimant("plain", 3, false), direct, claimant("selective", 1, true)}, 8, map[string]*fleetpb.DeviceSupply{"0": nil})
	if got := fmt.Sprint(fits("0", 2, 2), fits("0", 2, 3), fits("0", 3), fits("0", 0, 0, 1)); got != "true false false false" {
		t.Errorf("8 GPUs, 9 GPUs, 9 GPUs and a selective claim fit: %s", got)
	}
}

// Nodes share resources where their limits allow that, which must not change what fits on any of them.
func TestPodsFitExactlyIfTheyKeepTheAmountsAndLimitsOfTheirNode(t *testing.T) {
	const kinds = 4
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // the cases have to be reproducible
		var needs []podneeds.Need
		for kind := range kinds {
			needs = append(needs, claimant(fmt.Sprint("k", kind), 1, true))
		}
		supplies := map[string]*fleetpb.DeviceSupply{}
		for node := range 1 + r.IntN(4) {
			supplies[fmt.Sprint(node)] = randomSupply(r, needs)
		}
		fits := apply(needs, 0, supplies)
		for range 200 {
			node := fmt.Sprint(r.IntN(len(supplies)))
			pods := make([]int64, kinds)
			first := r.IntN(kinds)
			second := r.IntN(kinds)
			pods[first] = r.Int64N(9)
			pods[second] = r.Int64N(4)
			if want := keeps(supplies[node], needs, pods); fits(node, pods...) != want {
				t.Fatalf("seed %d: %v pods fit on %v: %t, want %t", seed, pods, supplies[node], !want, want)
			}
		}
	}
}

func randomSupply(r *rand.Rand, needs []podneeds.Need) *fleetpb.DeviceSupply {
	s := &fleetpb.DeviceSupply{Amounts: map[string]int64{}}
	for range r.IntN(3) {
		l := &fleetpb.DeviceLimit{Capacity: 4 << r.IntN(2), Uses: map[string]int64{}}
		for _, n := range needs {
			l.Uses[n.ID] = r.Int64N(3)
		}
		s.Limits = append(s.Limits, l)
	}
	for _, n := range needs {
		s.Amounts[n.ID] = []int64{0, 2, 4, 8}[r.IntN(4)]
		for _, l := range s.GetLimits() {
			s.Amounts[n.ID] = min(s.Amounts[n.ID], l.GetCapacity()/max(l.GetUses()[n.ID], 1))
		}
	}
	return s
}

func keeps(s *fleetpb.DeviceSupply, needs []podneeds.Need, pods []int64) bool {
	used := make([]int64, len(s.GetLimits()))
	for i, n := range needs {
		if pods[i] > s.GetAmounts()[n.ID] {
			return false
		}
		for j, l := range s.GetLimits() {
			used[j] += pods[i] * l.GetUses()[n.ID]
			if used[j] > l.GetCapacity() {
				return false
			}
		}
	}
	return true
}

func TestThousandsOfKindsTakeFewResources(t *testing.T) {
	in := &plan.Cluster{}
	supply := &fleetpb.DeviceSupply{Amounts: map[string]int64{}, Limits: []*fleetpb.DeviceLimit{{Capacity: 8, Uses: map[string]int64{}}}}
	for i := range 2000 {
		n := claimant(fmt.Sprint("k", i), 1, true)
		in.Needs = append(in.Needs, n)
		supply.Amounts[n.ID] = 8
		supply.Limits[0].Uses[n.ID] = 1
	}
	Apply(in, []capacity.Offering{{Name: "gpu"}}, Supplies{Offering: func(string) *fleetpb.DeviceSupply { return supply }})
	if size := in.Allocatable["gpu"]; len(size) != 1 || !in.Needs[1999].Profile.Resources.Fits(size) {
		t.Errorf("the node has %v, want one resource that the pods request", size)
	}
}
