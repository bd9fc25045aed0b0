package assess

import (
	"slices"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/kueue/describe"
)

// This file has the workloads whose pod sets run one after another. Each stage has to have capacity, but only the largest gets it at the
// admission: the others use the same machines before or after it.

// SetStages leaves only the pod sets of the largest stage concerned. Each stage has the names of the sets that run at the same time.
func (w *Workload) SetStages(stages [][]string) {
	if len(stages) < 2 {
		return
	}
	for _, names := range stages {
		w.Stages = append(w.Stages, slices.DeleteFunc(slices.Clone(w.PodSets), func(set PodSet) bool { return !slices.Contains(names, set.Name) }))
	}
	largest := Largest(w.Stages)
	for i := range w.PodSets {
		set := w.Edit(i)
		set.Concerned = set.Concerned && slices.ContainsFunc(largest, func(other PodSet) bool { return other.Name == set.Name })
	}
}

// Largest returns the stage with most devices, or else with most CPUs; nil if there is none.
func Largest(stages [][]PodSet) []PodSet {
	if len(stages) == 0 {
		return nil
	}
	return slices.MaxFunc(stages, func(a, b []PodSet) int { return describe.CompareSizes(totalOf(a), totalOf(b)) })
}

func totalOf(stage []PodSet) capacity.Resources {
	sum := capacity.Resources{}
	for _, set := range (&Workload{PodSets: stage}).ConcernedSets() {
		for name, amount := range set.Profile.Resources {
			sum[name] += amount * int64(set.Count)
		}
	}
	return sum
}

// withStages returns the assessment of the first stage that lacks capacity. Otherwise it returns a, with the updates for all stages.
func withStages(w *Workload, a Result, assess func(stage *Workload) Result) Result {
	if a.LacksCapacity() {
		return a
	}
	for _, sets := range w.Stages {
		stage := *w
		stage.PodSets = sets
		stage.Stages = nil
		if len(stage.ConcernedSets()) == 0 {
			continue
		}
		own := assess(&stage)
		if own.LacksCapacity() {
			return own
		}
		for _, u := range own.Updates {
			if !slices.ContainsFunc(a.Updates, func(known kueue.PodSetUpdate) bool { return known.Name == u.Name }) {
				a.Updates = append(a.Updates, u)
			}
		}
	}
	return a
}
