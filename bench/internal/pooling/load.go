// Package pooling simulates four clusters that run the same GPU Jobs on 32 machines, which they divide in different ways.
//
// Start reading at Simulate.
package pooling

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/bench/internal/workloads"
	"github.com/drover-sh/drover/internal/simulate"
)

// The priorities of Jobs.
const (
	Low    = 0
	Normal = 100
	Urgent = 1000
)

const (
	day = 24 * time.Hour
	gpu = "nvidia.com/gpu"
)

var clusters = []string{"a", "b", "c", "d"}

// Job has pods that each take a whole machine. They are no gang: each starts when it can.
type Job struct {
	// Name is unique among all clusters.
	Name, Cluster  string
	At, Duration   time.Duration
	Pods, Priority int
}

// Day returns the Jobs that arrive in 24 hours. On average, a cluster gets one every two hours, and all need 23 machines.
func Day(seed uint64) []Job {
	random := workloads.NewRandom(seed)
	gap := func() time.Duration {
		return time.Duration(random.ExpFloat64() * float64(2*time.Hour)).Round(time.Second)
	}
	var jobs []Job
	for _, cluster := range clusters {
		for at := gap(); at < day; at += gap() {
			jobs = append(jobs, Job{
				Name: fmt.Sprint("job-", len(jobs)), Cluster: cluster, At: at,
				Duration: random.Between(time.Hour, 4*time.Hour),
				Pods:     random.OneOf(1, 2, 4, 8, 8),
				Priority: random.OneOf(Urgent, Normal, Normal, Low, Low),
			})
		}
	}
	return jobs
}

func (j Job) event() simulate.Event {
	pods := workloads.Template(j.Name, 64_000, 512<<10)
	pods.Spec.Priority = new(int32(j.Priority))
	pods.Spec.Containers[0].Resources.Limits = corev1.ResourceList{gpu: resource.MustParse("8")}
	return simulate.Event{At: metav1.Duration{Duration: j.At}, Cluster: j.Cluster, Create: &simulate.Workload{
		Name: j.Name, Kind: "Job", Replicas: j.Pods, Duration: metav1.Duration{Duration: j.Duration}, Template: pods,
	}}
}
