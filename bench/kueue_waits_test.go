package bench

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

const (
	waitsMachines = 8
	waitsSeeds    = 3
)

// waitsSides are the queues to compare.
var waitsSides = []struct{ name, strategy, backfill string }{
	{name: "best-effort", strategy: "BestEffortFIFO", backfill: "false"},
	{name: "strict", strategy: "StrictFIFO", backfill: "false"},
	{name: "backfill", strategy: "StrictFIFO", backfill: "true"},
}

// waitsJob needs one machine for each pod.
type waitsJob struct {
	name                  string
	pods                  int
	arrives, lasts, limit time.Duration
}

// waitsLoad returns 46 single jobs and three gangs, in the order of their arrivals.
func waitsLoad(seed uint64) (jobs []waitsJob) {
	r := rand.New(rand.NewPCG(seed, 0))
	seconds := func(from, to int) time.Duration { return time.Duration(from+r.IntN(to-from+1)) * time.Second }
	for i := range 46 {
		job := waitsJob{name: fmt.Sprint("single-", i), pods: 1, lasts: seconds(25, 50)}
		if r.IntN(100) < 55 {
			job.lasts = seconds(4, 8)
		}
		if i >= 10 {
			job.arrives = seconds(3, 110)
		}
		job.limit = job.lasts*time.Duration(110+r.IntN(31))/100 + 8*time.Second
		jobs = append(jobs, job)
	}
	for i, arrives := range []time.Duration{5 * time.Second, 40 * time.Second, 80 * time.Second} {
		pods := []int{6, 4, 8}[(i+int(seed))%3]
		jobs = append(jobs, waitsJob{name: fmt.Sprint("gang-", i), pods: pods, arrives: arrives, lasts: 15 * time.Second, limit: 26 * time.Second})
	}
	slices.SortStableFunc(jobs, func(a, b waitsJob) int { return cmp.Compare(a.arrives, b.arrives) })
	return jobs
}

const (
	waitsQueue = `{apiVersion: v1, kind: Namespace, metadata: {name: %[1]s}}
---
{apiVersion: kueue.x-k8s.io/v1beta2, kind: ClusterQueue, metadata: {name: %[1]s, annotations: {fleet.lucy.sh/backfill: "%[3]s"}},
 spec: {namespaceSelector: {}, queueingStrategy: %[2]s,
  resourceGroups: [{coveredResources: [nvidia.com/gpu], flavors: [{name: waits, resources: [{name: nvidia.com/gpu, nominalQuota: %[4]d}]}]}]}}
---
{apiVersion: kueue.x-k8s.io/v1beta2, kind: LocalQueue, metadata: {namespace: %[1]s, name: q}, spec: {clusterQueue: %[1]s}}`
	waitsWorkload = `
{apiVersion: kueue.x-k8s.io/v1beta2, kind: Workload, metadata: {namespace: %s, name: %s}, spec: {queueName: q, maximumExecutionTimeSeconds: %d,
 podSets: [{name: main, count: %d, template: {spec: {restartPolicy: Never, terminationGracePeriodSeconds: 1,
   containers: [{name: main, image: any, resources: {limits: {nvidia.com/gpu: 8}}}]}}}]}}`
)

// BenchmarkWaits sends the same seeded loads to a BestEffortFIFO queue, to a StrictFIFO queue, and to one with backfill, with the real Kueue.
// Each has quota for eight machines. There are only Workloads, which the benchmark ends. All loads run at the same time, for four minutes.
func BenchmarkWaits(b *testing.B) {
	for b.Loop() {
		r := startLoadRig(b)
		r.create(b, "{apiVersion: kueue.x-k8s.io/v1beta2, kind: ResourceFlavor, metadata: {name: waits}}")
		var runs []*waitsRun
		for seed := range uint64(waitsSeeds) {
			for _, side := range waitsSides {
				run := &waitsRun{side: side.name, namespace: fmt.Sprint(side.name, "-", seed), jobs: waitsLoad(seed), created: map[string]time.Time{}}
				r.create(b, fmt.Sprintf(waitsQueue, run.namespace, side.strategy, side.backfill, 8*waitsMachines))
				r.endOnTime(run)
				runs = append(runs, run)
			}
		}
		r.awaitActiveQueues(b)
		r.submitOnTime(b, runs)
		r.await(b, "all workloads have finished", func() bool {
			return !slices.ContainsFunc(runs, func(run *waitsRun) bool { return r.count(run.namespace, kueue.WorkloadFinished) < len(run.jobs) })
		})
		r.reportWaits(b, runs)
	}
}

// waitsRun is one load on one side.
type waitsRun struct {
	side, namespace string
	jobs            []waitsJob
	created         map[string]time.Time
}

func (r *loadRig) endOnTime(run *waitsRun) {
	r.onMilestone(milestone{load: run.namespace, name: kueue.WorkloadAdmitted}, func(ctx context.Context, wl *kueue.Workload) error {
		pause(run.jobs[slices.IndexFunc(run.jobs, func(job waitsJob) bool { return job.name == wl.Name })].lasts)
		return r.changeStatus(ctx, wl, func() {
			apimeta.SetStatusCondition(&wl.Status.Conditions, metav1.Condition{Type: kueue.WorkloadFinished, Status: metav1.ConditionTrue, Reason: "Succeeded"})
		})
	})
}

func (r *loadRig) submitOnTime(b *testing.B, runs []*waitsRun) {
	type arrival struct {
		waitsJob
		run *waitsRun
	}
	var all []arrival
	for _, run := range runs {
		for _, job := range run.jobs {
			all = append(all, arrival{waitsJob: job, run: run})
		}
	}
	slices.SortStableFunc(all, func(a, b arrival) int { return cmp.Or(cmp.Compare(a.arrives, b.arrives), cmp.Compare(a.name, b.name)) })
	begin := time.Now()
	for _, a := range all {
		pause(time.Until(begin.Add(a.arrives)))
		a.run.created[a.name] = time.Now()
		r.create(b, fmt.Sprintf(waitsWorkload, a.run.namespace, a.name, int(a.limit.Seconds()), a.pods))
	}
}

// reportWaits reports the means over the seeds. The utilization is that from the first arrival to the last end.
func (r *loadRig) reportWaits(b *testing.B, runs []*waitsRun) {
	r.mu.Lock()
	defer r.mu.Unlock()
	samples := map[string][]float64{}
	for _, run := range runs {
		var work, length time.Duration
		for _, job := range run.jobs {
			admitted := r.reached[milestone{load: run.namespace, name: kueue.WorkloadAdmitted}][job.name]
			finished := r.reached[milestone{load: run.namespace, name: kueue.WorkloadFinished}][job.name]
			unit := "s-single/" + run.side
			if job.pods > 1 {
				unit = "s-gang/" + run.side
			}
			samples[unit] = append(samples[unit], admitted.Sub(run.created[job.name]).Seconds())
			work += time.Duration(job.pods) * job.lasts
			length = max(length, finished.Sub(run.created[run.jobs[0].name]))
		}
		unit := "%-utilization/" + run.side
		samples[unit] = append(samples[unit], 100*float64(work)/float64(waitsMachines*length))
	}
	b.ReportMetric(0, "ns/op")
	for unit, values := range samples {
		var sum float64
		for _, value := range values {
			sum += value
		}
		b.ReportMetric(sum/float64(len(values)), unit)
	}
}
