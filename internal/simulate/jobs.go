package simulate

import (
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/capacity"
)

// job is the controller of a Job. The workload's replicas are its parallelism and its completions. There is no limit of retries.
type job struct {
	w         *workload
	revision  *revision
	succeeded int
	// finished stands for the pods that have succeeded on static nodes. They exist until the Job is deleted. Only the roll-up gets it.
	finished *corev1.Pod
}

func newJob(w *workload) *job {
	object := &batchv1.Job{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace(), Name: w.Name}}
	return &job{w: w, revision: newRevision(object, batchv1.SchemeGroupVersion.WithKind(kindJob), &w.Template,
		labels.Merge(labels.Set{batchv1.JobNameLabel: w.Name, "job-name": w.Name}, w.Template.Labels))}
}

func (j *job) sync() { j.w.scale(j.revision, max(0, j.w.Replicas-j.succeeded)) }

// run lets a pod work that has just become Ready. When it has finished, its room is free at once.
func (j *job) run(p *pod) {
	j.w.c.agenda.after(j.w.Duration.Duration, func() {
		if p.phase == ready {
			j.succeeded++
			j.w.c.removePod(p)
			j.keepFinishedPod(p)
		}
	})
}

func (j *job) keepFinishedPod(p *pod) {
	if j.finished != nil || p.node.machine != "" {
		return
	}
	j.finished = new(*p.Pod)
	j.finished.Status = corev1.PodStatus{Phase: corev1.PodSucceeded}
	j.publishFinishedPod()
}

func (j *job) publishFinishedPod() {
	if j.finished != nil {
		_ = j.w.c.rollup.UpsertPod(j.finished) // an invalid pod was reported when it was created
	}
}

func (j *job) deleteFinishedPod() {
	if j.finished != nil {
		j.w.c.rollup.DeletePod(client.ObjectKeyFromObject(j.finished))
	}
}

// lose counts the eviction of a pod. Its work has cost the largest share that the pod has of a resource of its node.
func (j *job) lose(p *pod) {
	var hours, share float64
	if p.phase == ready {
		hours = j.w.c.now().Sub(p.since).Hours()
		for name, amount := range capacity.ResourcesOf(j.w.c.withDevices(p.node).Status.Allocatable) {
			if amount > 0 {
				share = max(share, float64(p.requests[name])/float64(amount))
			}
		}
	}
	j.w.c.record(func(f *figures) {
		f.EvictionsOfJobs++
		f.LostWork += hours * share * f.prices.cost[p.node.offering]
	})
}
