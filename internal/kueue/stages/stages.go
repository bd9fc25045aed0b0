// Package stages finds which pod sets of a Workload run one after another. The Workload does not say that, so the package reads its JobSet.
// Start reading at Reader.Read.
package stages

import (
	"k8s.io/apimachinery/pkg/util/sets"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/podsets"
)

// replicatedJob is a part of a JobSet. Kueue makes a pod set of each.
type replicatedJob struct {
	Name      string `json:"name"`
	DependsOn []struct {
		Name   string `json:"name"`
		Status string `json:"status"`
	} `json:"dependsOn"`
}

// stagesOf returns the stages of a JobSet. A job is in the stage after those whose completion it awaits.
// Those that it needs Ready are in its stage, too. A job depends only on earlier ones of the list.
func stagesOf(jobs []replicatedJob) podsets.Stages {
	var stages [][]string
	var awaited []string
	stageOf := map[string]int{}
	// These have the jobs that run beside each job, and those that have completed before it.
	beside := map[string]sets.Set[string]{}
	before := map[string]sets.Set[string]{}
	for _, job := range jobs {
		stage := 0
		running := sets.New(job.Name)
		completed := sets.New[string]()
		for _, other := range job.DependsOn {
			completed = completed.Union(before[other.Name])
			if other.Status == "Complete" {
				stage = max(stage, stageOf[other.Name]+1)
				completed.Insert(other.Name)
				awaited = append(awaited, string(kueue.NewPodSetReference(other.Name)))
			} else {
				stage = max(stage, stageOf[other.Name])
				running = running.Union(beside[other.Name])
			}
		}
		stageOf[job.Name] = stage
		beside[job.Name] = running.Difference(completed)
		before[job.Name] = completed
		for len(stages) <= stage {
			stages = append(stages, nil)
		}
		for name := range beside[job.Name] {
			stages[stage] = append(stages[stage], string(kueue.NewPodSetReference(name)))
		}
		stages[stage] = sets.List(sets.New(stages[stage]...))
	}
	return podsets.Stages{Sets: stages, Awaited: awaited}
}
