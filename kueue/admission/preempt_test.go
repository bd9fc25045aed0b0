package admission

import (
	"context"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

func priorityClasses() []client.Object {
	return []client.Object{
		&schedulingv1.PriorityClass{ObjectMeta: metav1.ObjectMeta{Name: "urgent"}, Value: 100},
		&schedulingv1.PriorityClass{ObjectMeta: metav1.ObjectMeta{Name: "polite"}, Value: 100, PreemptionPolicy: new(corev1.PreemptNever)},
	}
}

func podsOfClass(name string) func(*kueue.Workload) {
	return func(wl *kueue.Workload) { podSpec(prioritized(wl)).PriorityClassName = name }
}

func TestAWorkloadIsAdmittedIfItsPodsCanPreemptEnough(t *testing.T) {
	for name, c := range map[string]struct {
		w     *kueue.Workload
		class string
		stock int32
		want  string
	}{
		"all nodes":                  {reservedFor("w", 4, 0), "urgent", 0, reasonPreempting},
		"too few nodes":              {reservedFor("w", 5, 0), "urgent", 0, assess.ReasonCapacityShort},
		"nodes and stock":            {reservedFor("w", 6, 0), "urgent", 2, reasonPreempting},
		"a gang, nodes and stock":    {podGroup("w", 6), "urgent", 2, reasonPreempting},
		"enough stock":               {reservedFor("w", 2, 0), "urgent", 2, assess.ReasonCapacityPromised},
		"one rack":                   {inOneRack("w", 2), "urgent", 0, reasonPreempting},
		"more than a rack":           {inOneRack("w", 3), "urgent", 0, assess.ReasonCapacityShort},
		"pods that never preempt":    {reservedFor("w", 1, 0), "polite", 0, assess.ReasonCapacityShort},
		"only a workload's priority": {reservedFor("w", 1, 0), "", 0, assess.ReasonCapacityShort},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTimeline(t, defaultSpec, exact, c.stock, priorityClasses()...)
			l.busy(2, "8", corev1.RestartPolicyNever, "rack", "a")
			l.busy(2, "8", corev1.RestartPolicyAlways, "rack", "b")
			l.submit(changed(c.w, podsOfClass(c.class)))
			l.is("w", c.want, 0, keepsQuota)
		})
	}
}

func TestVictimsAreCountedOnce(t *testing.T) {
	for _, spec := range []fleetv1alpha1.CapacityCheckConfigSpec{defaultSpec, provisionMode} {
		l := newTimeline(t, spec, exact, 0, priorityClasses()...)
		l.busy(4, "8", corev1.RestartPolicyNever)
		l.create(changed(reservedFor("a", 3, 0), podsOfClass("urgent")), changed(reservedFor("b", 2, 0), podsOfClass("urgent")))
		for range 2 {
			l.pass()
			l.is("a", reasonPreempting, 0, keepsQuota)
			l.expect("b", kueue.CheckStatePending, "needs 2")
			l.restart()
		}
	}
}

func TestPodsPreemptOnNodesThatAGangWithALowerPodPriorityCollects(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 0, append(priorityClasses(), prioritized(podGroup("gang", 2)))...)
	l.busy(2, "8", corev1.RestartPolicyNever)
	l.after(collectAfter)
	l.is("gang", reasonCollecting, 0, keepsQuota)
	l.submit(changed(reservedFor("w", 2, 0), podsOfClass("urgent")))
	l.is("w", reasonPreempting, 0, keepsQuota)
}

func TestAWorkloadTakesAFreeFlavorRatherThanPreempt(t *testing.T) {
	r := newFlavorRig(t, hintMode, 0, 2, 0)
	r.create(priorityClasses()...)
	r.occupied("a", 2)
	r.submit("w", 2, podsOfClass("urgent"))
	r.settle("w")
	r.is("w", "admitted in b", 1)
}

// terminating makes the cache show the pods as deleted, with a grace period that ends at the time.
func (d *memoryPass) terminating(until time.Time) {
	d.client = interceptor.NewClient(d.client.(client.WithWatch), interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
			err := c.List(ctx, list, opts...)
			if pods, is := list.(*corev1.PodList); is {
				for i := range pods.Items {
					pods.Items[i].DeletionTimestamp = &metav1.Time{Time: until}
				}
			}
			return err
		},
	})
}

func TestAWorkloadWaitsForTheMachinesThatItHasPreempted(t *testing.T) {
	const grace = time.Hour
	for _, stuck := range []bool{false, true} {
		r := newFlavorRig(t, hintMode, 0, 4, 0)
		r.changeQueue(preempting)
		victims := r.occupied("a", 4)
		r.terminating(now.Add(grace))
		r.submit("w", 4, urgently)
		r.end(victims[0])
		r.wait(grace)
		r.submit("small", 1, annotated(flavors.AnnotationAllowed, "a"))
		r.settle("w", "small")
		r.is("w", "waits in a", 0)
		r.is("small", "waits in a", 0)
		r.spareRequests(1)
		if stuck {
			r.wait(workloads.Overdue)
			r.settle("w")
			r.is("w", "admitted in b", 1)
		} else {
			r.end(victims[1:]...)
			r.settle("w")
			r.is("w", "admitted in a", 0)
		}
		r.spareRequests(0)
	}
}

func preempting(cq *kueue.ClusterQueue) {
	cq.Spec.Preemption = &kueue.ClusterQueuePreemption{WithinClusterQueue: kueue.PreemptionPolicyLowerPriority}
	cq.Spec.AdmissionChecksStrategy = &kueue.AdmissionChecksStrategy{AdmissionChecks: []kueue.AdmissionCheckStrategyRule{{Name: "check"}}}
}

func oneFlavor(cq *kueue.ClusterQueue) {
	cq.Spec.ResourceGroups[0].Flavors = cq.Spec.ResourceGroups[0].Flavors[:1]
}

func TestNoWorkloadIsActivatedToPreemptInVain(t *testing.T) {
	for name, change := range map[string]func(*flavorRig){
		"the stock grows":         func(r *flavorRig) { r.stock("a", 4, exact) },
		"the stock is unknown":    func(r *flavorRig) { r.stock("a", 0, unknown) },
		"the queue preempts none": func(r *flavorRig) { r.changeQueue(func(cq *kueue.ClusterQueue) { cq.Spec.Preemption = nil }) },
		"the queue drops the check": func(r *flavorRig) {
			r.changeQueue(func(cq *kueue.ClusterQueue) { cq.Spec.AdmissionChecksStrategy = nil })
		},
		"fewer pods may start": func(r *flavorRig) {
			wl := r.workload("w")
			r.update(wl, func() { wl.Spec.PodSets[0].MinCount = new(int32(4)) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newFlavorRig(t, hintMode, 0, 0, 0)
			r.changeQueue(oneFlavor)
			r.changeQueue(preempting)
			r.occupied("a", 4)
			r.submit("w", 8, urgently)
			for range 3 {
				r.wait(time.Hour)
				r.reset()
				r.settle("w")
				r.is("w", "backs off", 1)
			}
			r.considered("w", "flavor a: needs 8", inadmissibleText)
			for _, count := range []int32{4, 0} { // a count that is behind for a moment
				r.stock("a", count, exact)
				r.settle("w")
				r.is("w", "backs off", 1)
			}
			change(r)
			r.pass()
			r.wait(settle)
			r.pass()
			r.is("w", "queued", 1)
		})
	}
}

func TestARequestIsProvisionedIfKueueCanPreemptForItsTopology(t *testing.T) {
	for victimsQueue, want := range map[kueue.ClusterQueueReference]bool{"q": true, "other": false} {
		queue := &kueue.ClusterQueue{ObjectMeta: metav1.ObjectMeta{Name: "q"}}
		queue.Spec.Preemption = &kueue.ClusterQueuePreemption{WithinClusterQueue: kueue.PreemptionPolicyLowerPriority}
		victim := changed(reservedFor("jobs", 2, 0), ofClass)
		victim.Status.Admission.ClusterQueue = victimsQueue
		victim.Status.Conditions = append(victim.Status.Conditions, metav1.Condition{Type: kueue.WorkloadAdmitted, Status: metav1.ConditionTrue})
		wl := changed(inOneRack("w", 2), ofClass, urgently)
		wl.Status.Admission.PodSetAssignments[0].DelayedTopologyRequest = new(kueue.DelayedTopologyRequestStatePending)
		l := newTimeline(t, defaultSpec, exact, 0, queue, victim, wl)
		for _, pod := range l.busy(2, "8", corev1.RestartPolicyNever, "rack", "a") {
			l.update(pod, func() { pod.Annotations = map[string]string{kueue.WorkloadAnnotation: victim.Name} })
		}
		if got := l.ask("w")["w"]; got.Preempts != want {
			t.Errorf("with running pods of queue %s, the turn is %+v", victimsQueue, got)
		}
	}
}

func TestAGangThatPreemptsHoldsItsRackAndNoOther(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 0, priorityClasses()...)
	l.busy(2, "8", corev1.RestartPolicyNever, "rack", "a")
	l.ready(1, "rack", "b")
	l.ready(1, "rack", "c")
	l.submit(changed(inOneRack("first", 2), podsOfClass("urgent")))
	l.submit(changed(inOneRack("second", 2), podsOfClass("urgent")))
	l.submit(reservedFor("single", 1, 0))
	l.is("first", reasonPreempting, 0, keepsQuota)
	l.is("second", assess.ReasonCapacityShort, 0, keepsQuota)
	l.is("single", assess.ReasonNodesReady, 0, keepsQuota)
}

func TestAQueueWithoutPreemptionDoesNotWaitForTerminatingPods(t *testing.T) {
	r := newFlavorRig(t, hintMode, 0, 4, 0)
	r.occupied("a", 1)
	r.terminating(now.Add(time.Hour))
	r.submit("w", 1)
	r.settle("w")
	r.is("w", "admitted in b", 1)
}

func TestModeProvisionShowsItsDemandAgainIfThereIsFreeQuota(t *testing.T) {
	r := newFlavorRig(t, provisionMode, 0, 0, 0)
	r.changeQueue(preempting)
	r.submit("w", 2)
	for range 2 {
		r.wait(time.Hour)
		r.settle("w")
	}
	r.is("w", "waits in a", 1)
	r.launchesIn("a")
}

func TestAFlavorThatKueueDoesNotAssignIsNoReasonToActivate(t *testing.T) {
	r := newFlavorRig(t, hintMode, 0, 8, 0)
	r.gate = false
	r.changeQueue(preempting)
	r.submit("w", 8)
	for range 5 {
		r.settle("w")
		r.wait(time.Hour)
	}
	r.is("w", "backs off", 2)
}
