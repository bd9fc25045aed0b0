package pass

import (
	"time"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/assess"
)

// gpuOffering returns a fresh offering for nodes with eight GPUs and 96 cores.
func gpuOffering(name string, count int32, change ...func(*assess.Offering)) assess.Offering {
	o := assess.Offering{
		Name: name, Count: count, Availability: fleetv1alpha1.AvailabilityHigh, ObservedAt: now.Add(-time.Second), Atomic: true,
		Template: podneeds.Template{
			Name: name, Labels: map[string]string{"type": "h100"},
			Allocatable: capacity.Resources{"cpu": 96000, "nvidia.com/gpu": 8},
		},
	}
	for _, c := range change {
		c(&o)
	}
	return o
}

func gpuNode(name string) fit.Node {
	return fit.Node{Name: name, Labels: map[string]string{"type": "h100"},
		Free: capacity.Resources{"cpu": 96000, "nvidia.com/gpu": 8, "pods": 110}}
}

func only(a fleetv1alpha1.Availability) func(*assess.Offering) {
	return func(o *assess.Offering) { o.Availability = a }
}
func cost(c float64) func(*assess.Offering) { return func(o *assess.Offering) { o.Cost = c } }
func oneByOne(o *assess.Offering)           { o.Atomic = false }
func stale(o *assess.Offering)              { o.ObservedAt = now.Add(-time.Hour) }
func ofType(t string) func(*assess.Offering) {
	return func(o *assess.Offering) { o.Template.Labels = map[string]string{"type": t} }
}

func summaryOf(types ...string) func(*assess.Offering) {
	return func(o *assess.Offering) {
		o.Stock = fleetv1alpha1.StockUnknown
		o.Template.Summary = true
		o.Template.Labels = nil
		o.Template.Requirements = []capacity.Requirement{{Key: "type", Operator: capacity.OperatorIn, Values: types}}
	}
}

func pods(name string, count int32, gpus int64, change ...func(*assess.PodSet)) assess.PodSet {
	s := assess.PodSet{
		Name: name, Count: count, Flavor: "gpu-h100", Concerned: true, Pinned: map[string]string{"type": "h100"},
		Profile: podneeds.Profile{
			Requirements: []capacity.Requirement{{Key: "type", Operator: capacity.OperatorIn, Values: []string{"h100"}}},
			Resources:    capacity.Resources{"nvidia.com/gpu": gpus},
		},
		OwnRequests: capacity.Resources{"nvidia.com/gpu": gpus},
	}
	for _, c := range change {
		c(&s)
	}
	return s
}

func gang(s *assess.PodSet) { s.Profile.Group = &podneeds.Group{Name: "ns/g"} }

func workload(sets ...assess.PodSet) *assess.Workload {
	return &assess.Workload{
		Key: "check/uid", Name: "ns/w", QuotaReservedAt: now.Add(-time.Minute), PodSets: sets,
		Config: fleetv1alpha1.CapacityCheckConfigSpec{}.WithDefaults(),
	}
}
