package admission

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// backlog has jobs of one GPU that wait for four machines, and an idle node for another queue. It stands for Kueue and the scheduler, and
// records the check's writes.
type backlog struct {
	*memoryPass
	cache *plainCache
	// writes has the name of the workload for each patch and each Event. Each patch takes writeTime.
	writes    []string
	writeTime time.Duration
	// running has the pods, the oldest first, and free the node of each free GPU.
	running []*corev1.Pod
	free    []string
}

// countingClient records the patches of a backlog's workloads.
type countingClient struct {
	*plainCache
	backlog *backlog
}

func (c countingClient) Patch(_ context.Context, o client.Object, _ client.Patch, _ ...client.PatchOption) error {
	c.backlog.writes = append(c.backlog.writes, o.GetName())
	c.backlog.clock.SetTime(c.backlog.clock.Now().Add(c.backlog.writeTime))
	return c.put(o)
}

func (c countingClient) Status() client.SubResourceWriter { return countingStatus{client: c} }

type countingStatus struct {
	client.SubResourceWriter
	client countingClient
}

func (s countingStatus) Patch(ctx context.Context, o client.Object, p client.Patch, _ ...client.SubResourcePatchOption) error {
	return s.client.Patch(ctx, o, p)
}

// Eventf implements events.EventRecorder.
func (b *backlog) Eventf(regarding, _ runtime.Object, _, _, _, _ string, _ ...any) {
	b.writes = append(b.writes, regarding.(client.Object).GetName())
}

func newBacklog(t *testing.T, jobs int, config fleetv1alpha1.CapacityCheckConfigSpec, limit *int32) *backlog {
	b := &backlog{
		memoryPass: &memoryPass{t: t, clock: clocktesting.NewFakePassiveClock(now)},
		cache:      &plainCache{objects: map[string]map[client.ObjectKey]client.Object{}},
	}
	b.Controller = newTestController(t, countingClient{plainCache: b.cache, backlog: b}, b.clock)
	b.recorder = b
	idle := h100("idle")
	idle.Labels["type"] = "other"
	b.put(theCheck(config, 0)...)
	b.put(idle, &kueue.ResourceFlavor{ObjectMeta: metav1.ObjectMeta{Name: "other"}, Spec: kueue.ResourceFlavorSpec{NodeLabels: map[string]string{"type": "other"}}})
	b.confirmStock(now.Add(1000 * time.Hour))
	for i := range 4 {
		b.put(h100(fmt.Sprint("n", i)))
		b.free = append(b.free, slices.Repeat([]string{fmt.Sprint("n", i)}, 8)...)
	}
	for i := range jobs {
		wl := changed(reservedFor(fmt.Sprintf("job-%04d", i), 1, 0), requesting("nvidia.com/gpu", "1"))
		wl.Spec.MaximumExecutionTimeSeconds = limit
		b.put(wl)
	}
	return b
}

func (b *backlog) put(objects ...client.Object) {
	for _, o := range objects {
		_ = b.cache.put(o)
	}
}

func (b *backlog) confirmStock(at time.Time) {
	offering := theOffering(0)
	offering.Status.ObservedTime.Time = at
	b.put(offering)
}

func (b *backlog) all() (all []*kueue.Workload) {
	for o := range maps.Values(b.cache.objects["Workload"]) {
		all = append(all, o.(*kueue.Workload))
	}
	return all
}

// startJobs admits the jobs that have passed, and binds their pods.
func (b *backlog) startJobs() {
	for _, wl := range b.all() {
		if !workloads.HasPassed(wl, "check") || apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadAdmitted) {
			continue
		}
		wl = wl.DeepCopy()
		apimeta.SetStatusCondition(&wl.Status.Conditions, metav1.Condition{
			Type: kueue.WorkloadAdmitted, Status: metav1.ConditionTrue, LastTransitionTime: metav1.NewTime(b.clock.Now())})
		pod := builders.Pod(wl.Namespace, wl.Name).Requests("nvidia.com/gpu", "1").Node(b.free[0]).Obj()
		pod.Spec.RestartPolicy = corev1.RestartPolicyNever
		pod.Annotations = wl.Status.AdmissionChecks[0].PodSetUpdates[0].Annotations
		b.free = b.free[1:]
		b.running = append(b.running, pod)
		b.put(wl, pod)
	}
}

// endJob ends the oldest job, and starts the next.
func (b *backlog) endJob() {
	pod := b.running[0]
	b.running = b.running[1:]
	b.free = append(b.free, pod.Spec.NodeName)
	delete(b.cache.objects["Pod"], client.ObjectKeyFromObject(pod))
	delete(b.cache.objects["Workload"], client.ObjectKeyFromObject(pod))
	b.pass()
	b.startJobs()
	b.pass()
}

// drain runs passes until the check asks for none at once.
func (b *backlog) drain() {
	for b.pass().RequeueAfter == minRequeueDelay {
	}
}

// expectReasons checks the reasons of the workloads that wait. The empty one stands for no message.
func (b *backlog) expectReasons(want map[string]int) {
	b.t.Helper()
	got := map[string]int{}
	for _, wl := range b.all() {
		if state := wl.Status.AdmissionChecks[0]; state.State == kueue.CheckStatePending && state.Message == "" {
			got[""]++
		} else if state.State == kueue.CheckStatePending {
			got[b.chosen(wl.Name).Reason]++
		}
	}
	if !maps.Equal(got, want) {
		b.t.Errorf("the waiting workloads have the reasons %v, want %v", got, want)
	}
}

func (b *backlog) submitToOtherQueue(name string, pods int32) {
	wl := reservedFor(name, pods, now.Sub(b.clock.Now()))
	wl.CreationTimestamp.Time = b.clock.Now().Add(time.Second)
	wl.Status.Admission.ClusterQueue = "other"
	wl.Status.Admission.PodSetAssignments[0].Flavors["nvidia.com/gpu"] = "other"
	b.put(wl)
}

func TestABacklogCostsFewWritesForEachJobThatEnds(t *testing.T) {
	const jobs, ends = 300, 20
	for name, limit := range map[string]*int32{"without time limits": nil, "with time limits": new(int32(3600))} {
		t.Run(name, func(t *testing.T) {
			b := newBacklog(t, jobs, defaultSpec, limit)
			b.pass()
			b.startJobs()
			// The first jobs have started now, which gives the others their starts.
			for range 3 {
				b.clock.SetTime(b.clock.Now().Add(30 * time.Second))
				b.pass()
			}
			b.writes = nil
			for range ends {
				b.clock.SetTime(b.clock.Now().Add(3 * time.Second))
				b.endJob()
			}
			t.Logf("%.1f writes for each job that ends", float64(len(b.writes))/ends)
			if len(b.writes) >= 10*ends || len(b.running) != 32 {
				t.Errorf("%d writes while %d jobs have ended, and %d jobs run", len(b.writes), ends, len(b.running))
			}
			b.expectReasons(map[string]int{assess.ReasonCapacityShort: jobs - 32 - ends})
		})
	}
}

func TestAnotherQueueDoesNotWaitForTheWritesOfABacklog(t *testing.T) {
	const jobs = 200
	const waiting = jobs - 32
	for name, c := range map[string]struct {
		// cause makes a write due for each waiting workload. Afterwards, these have the reason.
		cause  func(*backlog)
		reason string
	}{
		"first reasons": {reason: assess.ReasonCapacityShort, cause: func(*backlog) {}},
		"new reasons": {reason: assess.ReasonHintsStale, cause: func(b *backlog) {
			b.drain()
			b.confirmStock(now.Add(-time.Hour))
		}},
		"back-offs": {reason: assess.ReasonCapacityShort, cause: func(b *backlog) {
			b.drain()
			b.clock.SetTime(now.Add(fleetv1alpha1.DefaultCheckTimeout))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBacklog(t, jobs, defaultSpec, nil)
			b.writeTime = 20 * time.Millisecond
			b.pass()
			b.startJobs()
			c.cause(b)

			b.submitToOtherQueue("fits", 1)
			b.submitToOtherQueue("waits", 5)
			b.writes = nil
			b.pass()
			first := slices.Compact(slices.DeleteFunc(slices.Clone(b.writes), func(name string) bool { return name == "check" }))
			if len(first) < 3 || first[0] != "fits" || first[1] != "waits" || len(first) > 12 {
				t.Errorf("want the decision, then the message of the other queue, then a few others; the pass has written %q", first)
			}
			delete(b.cache.objects["Workload"], client.ObjectKey{Namespace: "waits", Name: "waits"})
			b.drain()
			b.expectReasons(map[string]int{c.reason: waiting})
			inactive := slices.DeleteFunc(b.all(), func(wl *kueue.Workload) bool { return workloads.QueuedAgainAt(wl).IsZero() })
			if (len(inactive) == waiting) != (name == "back-offs") {
				t.Errorf("%d workloads back off", len(inactive))
			}
		})
	}
}

func TestTheMessagesOfABacklogFollowOnlyLastingChanges(t *testing.T) {
	const jobs, waiting = 132, 100
	b := newBacklog(t, jobs, defaultSpec, nil)
	b.pass()
	b.startJobs()
	b.pass()
	// The message has the check's period.
	setPeriod := func(period time.Duration) {
		b.put(theCheck(fleetv1alpha1.CapacityCheckConfigSpec{CheckPeriod: &metav1.Duration{Duration: period}}, 0)[0])
	}
	writesIn := func(seconds int) int {
		b.writes = nil
		for range seconds / 5 {
			b.clock.SetTime(b.clock.Now().Add(5 * time.Second))
			b.pass()
		}
		return len(b.writes)
	}
	setPeriod(time.Minute)
	if n := writesIn(20); n > 0 {
		t.Errorf("%d writes for a change that has lasted 20 s", n)
	}
	if n := writesIn(40); n == 0 || n > 60 {
		t.Errorf("%d writes in the first minute, want at most one in a second", n)
	}
	writesIn(60)
	for _, wl := range b.all() {
		if state := wl.Status.AdmissionChecks[0]; state.State == kueue.CheckStatePending {
			b.expect(wl.Name, kueue.CheckStatePending, "next check in 60 s")
		}
	}
	b.expectReasons(map[string]int{assess.ReasonCapacityShort: waiting})
}

func TestQueuesWithoutACheckForCapacityCauseNoPass(t *testing.T) {
	unchecked := changed(reservedFor("unchecked", 1, 0), func(wl *kueue.Workload) { wl.Status.AdmissionChecks[0].Name = "approval" })
	class := &kueue.AdmissionCheck{ObjectMeta: metav1.ObjectMeta{Name: "class"}, Spec: kueue.AdmissionCheckSpec{ControllerName: kueue.ProvisioningRequestControllerName}}
	l := newTimeline(t, defaultSpec, exact, 0, unchecked, class)
	queue := &kueue.ClusterQueue{}
	pod := &corev1.Pod{}
	if !l.triggers.workload(unchecked) || !l.triggers.busy(pod) {
		t.Error("events are dropped before the first pass has read the checks")
	}
	l.pass()
	if l.triggers.workload(unchecked) || l.triggers.queue(queue) || l.triggers.busy(pod) {
		t.Error("a workload, a queue or a pod without a check for capacity causes a pass")
	}
	withCheck(queue)
	sentBack := changed(&kueue.Workload{}, annotated(workloads.AnnotationRetries, "1"))
	if !l.triggers.queue(queue) || !l.triggers.workload(reservedFor("w", 1, 0)) || !l.triggers.workload(changed(reservedFor("w", 1, 0), ofClass)) ||
		!l.triggers.workload(sentBack) {
		t.Error("a queue or a workload of the check or the class causes no pass")
	}
	l.submit(reservedFor("w", 1, 0))
	if !l.triggers.busy(pod) {
		t.Error("the end of a pod causes no pass while a workload waits")
	}
}
