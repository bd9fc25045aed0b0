package pass

import (
	"time"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/assess"
)

// gpuHint returns a fresh hint for nodes with eight GPUs and 96 cores.
func gpuHint(name string, count int32, change ...func(*assess.Hint)) assess.Hint {
	h := assess.Hint{
		Name: name, Count: count, Availability: fleetv1alpha1.AvailabilityHigh, Observed: now.Add(-time.Second), Atomic: true,
		Template: podneeds.Template{
			Name: name, Labels: map[string]string{"type": "h100"},
			Allocatable: capacity.Resources{"cpu": 96000, "nvidia.com/gpu": 8},
		},
	}
	for _, c := range change {
		c(&h)
	}
	return h
}

func gpuNode(name string) fit.Node {
	return fit.Node{Name: name, Labels: map[string]string{"type": "h100"},
		Free: capacity.Resources{"cpu": 96000, "nvidia.com/gpu": 8, "pods": 110}}
}

func only(a fleetv1alpha1.Availability) func(*assess.Hint) {
	return func(h *assess.Hint) { h.Availability = a }
}
func cost(c float64) func(*assess.Hint) { return func(h *assess.Hint) { h.Cost = c } }
func oneByOne(h *assess.Hint)           { h.Atomic = false }
func stale(h *assess.Hint)              { h.Observed = now.Add(-time.Hour) }
func ofType(t string) func(*assess.Hint) {
	return func(h *assess.Hint) { h.Template.Labels = map[string]string{"type": t} }
}

func summaryOf(types ...string) func(*assess.Hint) {
	return func(h *assess.Hint) {
		h.Stock = fleetv1alpha1.StockUnknown
		h.Template.Summary = true
		h.Template.Labels = nil
		h.Template.Requirements = []capacity.Requirement{{Key: "type", Operator: capacity.OperatorIn, Values: types}}
	}
}

func pods(name string, count int32, gpus int64, change ...func(*assess.PodSet)) assess.PodSet {
	s := assess.PodSet{
		Name: name, Count: count, Flavor: "gpu-h100", Concerned: true, Pinned: map[string]string{"type": "h100"},
		Profile: podneeds.Profile{
			Requirements: []capacity.Requirement{{Key: "type", Operator: capacity.OperatorIn, Values: []string{"h100"}}},
			Resources:    capacity.Resources{"nvidia.com/gpu": gpus},
		},
		Own: capacity.Resources{"nvidia.com/gpu": gpus},
	}
	for _, c := range change {
		c(&s)
	}
	return s
}

func gang(s *assess.PodSet) { s.Profile.Group = &podneeds.Group{Name: "ns/g"} }

func workload(sets ...assess.PodSet) *assess.Workload {
	return &assess.Workload{
		Key: "check/uid", Name: "ns/w", Reserved: now.Add(-time.Minute), PodSets: sets,
		Config: fleetv1alpha1.CapacityCheckConfigSpec{}.WithDefaults(),
	}
}
