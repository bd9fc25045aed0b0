package bench

import (
	"fmt"
	"strings"
	"testing"
	"time"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

const (
	backlogJobs = 1000
	// backlogMachines have 8 GPUs each, and a job needs one GPU.
	backlogMachines = 4
	backlogWindow   = time.Minute

	// maxBacklogWrites is the limit for each job that ends, and maxBacklogDelay that of the median admission in another queue.
	maxBacklogWrites = 10
	maxBacklogDelay  = 2 * time.Second
)

// BenchmarkBacklog lets 1,000 Jobs with quota wait at the check for four machines, with the real Kueue. It measures the manager's writes for
// each job that ends, and how soon jobs of two other queues with an idle node are admitted: one with the check, and one without. It needs
// `make binaries`, and takes about four minutes for each case.
//
//	go test -run '^$' -bench Backlog -benchtime 1x -timeout 60m ./bench
//
// It ends before the first back-off. One run on two cores had 3.6 writes for each job, and a median admission of 0.4 s in another queue. If the
// Jobs had a maximum execution time, one run on a busy machine had 8.8 writes and 1.2 s.
func BenchmarkBacklog(b *testing.B) {
	for _, c := range []struct{ name, labels string }{
		{"no-limits", ""},
		{"time-limits", `, kueue.x-k8s.io/max-exec-time-seconds: "3600"`},
	} {
		b.Run(c.name, func(b *testing.B) {
			for b.Loop() {
				runBacklog(b, startLoadRig(b), c.labels)
			}
		})
	}
}

func runBacklog(b *testing.B, r *loadRig, labels string) {
	r.addLoad(b, load{name: "with", check: droverCheck, nodes: 1, queues: 1, resource: gpu, quota: 8})
	r.addLoad(b, load{name: "without", nodes: 1, queues: 1, resource: gpu, quota: 8})
	r.addLoad(b, load{name: "backlog", check: droverCheck, stock: backlogMachines, queues: 1, resource: gpu, quota: 2 * backlogJobs})
	for i := range backlogJobs {
		r.addJob(b, "backlog", fmt.Sprint("j", i), labels, time.Duration(20+i*7%21)*time.Second)
	}
	r.await(b, "each job has had a message of the check", func() bool { return r.count("backlog", explained) == backlogJobs })

	before := r.usage(b)
	endedBefore := r.count("backlog", kueue.WorkloadFinished)
	delays := map[string][]time.Duration{}
	for i := 0; time.Since(before.at) < backlogWindow; i++ {
		for _, queue := range []string{"without", "with"} {
			delays[queue] = append(delays[queue], r.probe(b, queue, fmt.Sprint("probe", i)))
		}
		pause(5 * time.Second) // the probes are to be a small part of the writes
	}
	used := r.usage(b).since(before)
	ended := r.count("backlog", kueue.WorkloadFinished) - endedBefore
	writes := used.writes / float64(max(ended, 1))
	delay := medianDuration(delays["with"])
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(ended), "jobs-ended")
	b.ReportMetric(writes, "writes/job")
	b.ReportMetric(delay.Seconds(), "s-with-check")
	b.ReportMetric(medianDuration(delays["without"]).Seconds(), "s-without-check")
	b.ReportMetric(used.cpu/time.Since(before.at).Seconds(), "manager-cores")
	if writes >= maxBacklogWrites || delay > maxBacklogDelay {
		b.Errorf("%.1f writes for each job that ends, and another queue waits for %s; want fewer than %d, and at most %s",
			writes, delay, maxBacklogWrites, maxBacklogDelay)
	}
}

const backlogJob = `
{apiVersion: batch/v1, kind: Job, metadata: {namespace: %s, name: %s, labels: {kueue.x-k8s.io/queue-name: q0%s}},
 spec: {template: {metadata: {annotations: {playground.drover.sh/run-for: %s}}, spec: {schedulerName: drover-scheduler, restartPolicy: Never,
   containers: [{name: main, image: any, resources: {limits: {nvidia.com/gpu: 1}}}]}}}}`

func (r *loadRig) addJob(b *testing.B, load, name, labels string, lasts time.Duration) {
	r.create(b, fmt.Sprintf(backlogJob, load, name, labels, lasts))
}

// probe returns the time from the creation of a job until its admission.
func (r *loadRig) probe(b *testing.B, load, name string) time.Duration {
	created := time.Now()
	r.addJob(b, load, name, "", time.Second)
	var admitted time.Time
	r.await(b, name+" is admitted", func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		for workload, at := range r.reached[milestone{load: load, name: kueue.WorkloadAdmitted}] {
			if strings.HasPrefix(workload, "job-"+name+"-") {
				admitted = at
			}
		}
		return !admitted.IsZero()
	})
	return admitted.Sub(created)
}
