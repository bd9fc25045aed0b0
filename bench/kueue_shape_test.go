package bench

import (
	"context"
	"fmt"
	"testing"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

const (
	shapeWorkloads = 1000
	shapeQueues    = 6
	// readyAtOnce is a check that the benchmark sets to Ready as soon as a workload has quota.
	readyAtOnce = "ready-at-once"
)

// shapeClass is a kind of workload.
type shapeClass struct {
	cpus, priority int32
	lasts          time.Duration
}

// shapeOf returns seven small, two medium and one large workload in each ten.
func shapeOf(i int) shapeClass {
	switch i % 10 {
	case 9:
		return shapeClass{cpus: 20, priority: 200, lasts: time.Second}
	case 7, 8:
		return shapeClass{cpus: 5, priority: 100, lasts: 500 * time.Millisecond}
	}
	return shapeClass{cpus: 1, priority: 50, lasts: 200 * time.Millisecond}
}

// BenchmarkShape runs 1,000 short Workloads without pods through six queues of a cohort, as Kueue's own performance test does, but without
// preemption. The nodes have room for all the quota. It compares Drover's check with one that is Ready at once, and with none. It needs
// `make binaries`.
//
//	go test -run '^$' -bench Shape -benchtime 1x -timeout 60m ./bench
//
// In one run on two busy cores, the manager used 8.4 s, 4.9 s and 3.9 s of CPU time in these three cases.
func BenchmarkShape(b *testing.B) {
	for b.Loop() {
		r := startLoadRig(b)
		r.addReadyAtOnce(b)
		took := map[string]time.Duration{}
		for _, side := range []load{{name: "check", check: droverCheck}, {name: "floor", check: readyAtOnce}, {name: "none"}} {
			side.nodes = 3
			side.queues = shapeQueues
			side.resource = "cpu"
			side.quota = 20
			r.addLoad(b, side)
			before := r.usage(b)
			r.runShape(b, side.name)
			took[side.name] = time.Since(before.at)
			used := r.usage(b).since(before)
			b.ReportMetric(took[side.name].Seconds(), "s-"+side.name)
			b.ReportMetric(used.cpu, "manager-cpu-s-"+side.name)
			b.ReportMetric(used.passes, "passes-"+side.name)
			if err := r.DeleteAllOf(b.Context(), &kueue.Workload{}, client.InNamespace(side.name)); err != nil {
				b.Fatal(err)
			}
		}
		b.ReportMetric(0, "ns/op")
		b.ReportMetric(float64(took["check"])/float64(took["floor"]), "check/floor")
	}
}

const shapeWorkload = `
{apiVersion: kueue.x-k8s.io/v1beta2, kind: Workload, metadata: {namespace: %s, name: w%d}, spec: {queueName: q%d, priority: %d, podSets: [
  {name: main, count: 1, template: {spec: {restartPolicy: Never, containers: [{name: main, image: any, resources: {requests: {cpu: %d}}}]}}}]}}`

// runShape creates the workloads, ends each when its time is up, and returns when all have finished.
func (r *loadRig) runShape(b *testing.B, load string) {
	r.onMilestone(milestone{load: load, name: kueue.WorkloadAdmitted}, func(ctx context.Context, wl *kueue.Workload) error {
		var i int
		if _, err := fmt.Sscanf(wl.Name, "w%d", &i); err != nil {
			return err
		}
		pause(shapeOf(i).lasts)
		return r.changeStatus(ctx, wl, func() {
			apimeta.SetStatusCondition(&wl.Status.Conditions, metav1.Condition{Type: kueue.WorkloadFinished, Status: metav1.ConditionTrue, Reason: "Succeeded"})
		})
	})
	for i := range shapeWorkloads {
		class := shapeOf(i)
		r.create(b, fmt.Sprintf(shapeWorkload, load, i, i/10%shapeQueues, class.priority, class.cpus))
	}
	r.await(b, "all workloads have finished", func() bool { return r.count(load, kueue.WorkloadFinished) == shapeWorkloads })
}

func (r *loadRig) addReadyAtOnce(b *testing.B) {
	check := &kueue.AdmissionCheck{ObjectMeta: metav1.ObjectMeta{Name: readyAtOnce}, Spec: kueue.AdmissionCheckSpec{ControllerName: "example.com/ready"}}
	if err := r.Create(b.Context(), check); err != nil {
		b.Fatal(err)
	}
	before := check.DeepCopy()
	apimeta.SetStatusCondition(&check.Status.Conditions, metav1.Condition{Type: kueue.AdmissionCheckActive, Status: metav1.ConditionTrue, Reason: "Active"})
	if err := r.Status().Patch(b.Context(), check, client.MergeFrom(before)); err != nil {
		b.Fatal(err)
	}
	r.onMilestone(milestone{load: "floor", name: awaitsCheck}, func(ctx context.Context, wl *kueue.Workload) error {
		return r.changeStatus(ctx, wl, func() { wl.Status.AdmissionChecks[0].State = kueue.CheckStateReady })
	})
}

// changeStatus writes a change of the workload's status. After a conflict, it reads the workload and changes it again.
func (r *loadRig) changeStatus(ctx context.Context, wl *kueue.Workload, change func()) error {
	outdated := false
	return retry.RetryOnConflict(retry.DefaultRetry, func() error {
		if outdated {
			if err := r.Get(ctx, client.ObjectKeyFromObject(wl), wl); err != nil {
				return err
			}
		}
		outdated = true
		before := wl.DeepCopy()
		change()
		return r.Status().Patch(ctx, wl, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
	})
}
