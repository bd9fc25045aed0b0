package admission

import (
	"testing"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/waiting"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

func backsOff(wl *kueue.Workload) bool { return !workloads.QueuedAgainAt(wl).IsZero() }

// inBackoff returns a rig without stock, whose workload w has just begun its first back-off.
func inBackoff(t *testing.T, gpus string) *flavorRig {
	t.Helper()
	r := newFlavorRig(t, hintMode, 0, 0, 0)
	r.changeQueue(withCheck)
	r.submit("w", 1, requesting("nvidia.com/gpu", gpus))
	r.wait(fleetv1alpha1.DefaultCheckTimeout)
	r.settle("w")
	r.is("w", "backs off", 1)
	return r
}

func (r *flavorRig) setActive(name string, active bool) {
	r.t.Helper()
	wl := r.workload(name)
	r.update(wl, func() { wl.Spec.Active = &active })
}

func TestABackoffEndsWhenItIsDueAlsoAfterARestart(t *testing.T) {
	r := inBackoff(t, "8")
	due := workloads.QueuedAgainAt(r.workload("w"))
	r.clock.SetTime(due.Add(-time.Second))
	r.restart()
	if again := r.pass().RequeueAfter; again > time.Second {
		t.Errorf("a second before the end, the next pass comes after %s", again)
	}
	r.settle("w")
	r.is("w", "backs off", 1)

	r.wait(time.Second)
	r.settle("w")
	r.is("w", "waits in a", 1)
	if state := r.workload("w").Status.RequeueState; state != nil {
		t.Errorf("it still has the state %v", state)
	}
}

func TestAWorkloadThatAUserStopsInItsBackoffStaysStopped(t *testing.T) {
	for name, gpus := range map[string]string{"after its timeout": "8", "as it is too large": "16"} {
		t.Run(name, func(t *testing.T) {
			r := inBackoff(t, gpus)
			r.setActive("w", false)
			r.create(largeNode("a"))
			for range 3 {
				r.settle("w")
				r.is("w", "stopped", 1)
				r.wait(time.Hour)
				r.restart()
			}

			r.setActive("w", true)
			r.kueue("w", "w") // that needs no pass
			r.is("w", "waits in a", 1)
			r.settle("w")
			r.is("w", "admitted in a", 1)
		})
	}
}

func TestABackoffKeepsWhatKueueHasCountedAndResetsOtherChecks(t *testing.T) {
	r := newFlavorRig(t, hintMode, 0, 0, 0)
	r.submit("w", 1, requesting("nvidia.com/gpu", "16"), func(wl *kueue.Workload) {
		wl.Status.RequeueState = &kueue.RequeueState{Count: new(int32(2))}
		wl.Status.AdmissionChecks = append(wl.Status.AdmissionChecks, kueue.AdmissionCheckState{
			Name: "approval", State: kueue.CheckStateReady, PodSetUpdates: []kueue.PodSetUpdate{{Name: "main"}}})
	})
	r.settle("w")
	r.is("w", "backs off", 1)
	if state := workloads.StateOf(r.workload("w"), "approval"); state.State != kueue.CheckStatePending || state.PodSetUpdates != nil {
		t.Errorf("the other check is still %+v", state)
	}
	r.create(largeNode("a"))
	r.settle("w")
	if state := r.workload("w").Status.RequeueState; state == nil || state.RequeueAt != nil || *state.Count != 2 {
		t.Errorf("after the back-off, the state is %+v; want only the count 2", state)
	}
}

func TestABackoffOfKueueIsLeftAlone(t *testing.T) {
	r := newFlavorRig(t, hintMode, 4, 4, 4)
	due := metav1.NewTime(r.clock.Now().Add(-time.Minute))
	r.submit("w", 1, annotated(workloads.AnnotationRetries, "1"), func(wl *kueue.Workload) {
		wl.Status.RequeueState = &kueue.RequeueState{RequeueAt: &due}
		wl.Status.Conditions = []metav1.Condition{
			{Type: kueue.WorkloadEvicted, Status: metav1.ConditionTrue, Reason: kueue.WorkloadEvictedByPodsReadyTimeout},
			{Type: kueue.WorkloadRequeued, Status: metav1.ConditionFalse, Reason: kueue.WorkloadEvictedByPodsReadyTimeout},
		}
	})
	before := r.workload("w").ResourceVersion
	r.pass()
	if wl := r.workload("w"); wl.ResourceVersion != before {
		t.Errorf("the workload was changed: %+v", wl.Status)
	}
}

func TestAWorkloadThatBackfillSetsAsideIsInNoBackoff(t *testing.T) {
	r := inBackoff(t, "8")
	r.clock.SetTime(workloads.QueuedAgainAt(r.workload("w")))
	r.pass()
	wl := r.workload("w")
	waiting.SetAside(wl, r.clock.Now().Add(time.Minute), "it can never fit", r.clock.Now())
	r.save(wl)
	r.wait(time.Hour)
	r.pass()
	wl = r.workload("w")
	if backsOff(wl) || !waiting.IsSetAside(wl) {
		t.Errorf("the check has taken it for its own: %+v", wl.Status)
	}
}

func TestARequeueAtThatHasOutlastedItsBackoffIsRemoved(t *testing.T) {
	r := inBackoff(t, "8")
	wl := r.workload("w")
	r.clock.SetTime(workloads.QueuedAgainAt(wl))
	apimeta.RemoveStatusCondition(&wl.Status.Conditions, kueue.WorkloadRequeued) // as Kueue does for ResourceClaimTemplates
	r.save(wl)
	r.kueue("w")
	r.pass()
	r.is("w", "waits in a", 1)
	if state := r.workload("w").Status.RequeueState; state != nil {
		t.Errorf("it still has the state %v", state)
	}
}

// The annotations have the form of release e632f1fe.
func TestTheBackoffOfAReleaseIsTakenOver(t *testing.T) {
	for name, c := range map[string]struct{ gpus, course, afterwards string }{
		"it ends when it is due": {gpus: "8", course: `{"localQueue":"","queue":"q","check":"check"}`, afterwards: "waits in a"},
		"it stays dormant":       {gpus: "16", course: `{"localQueue":"","queue":"q","check":"check","tooLarge":true}`, afterwards: "backs off"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newFlavorRig(t, hintMode, 0, 0, 0)
			r.changeQueue(withCheck)
			due := r.clock.Now().Add(time.Minute).Format(time.RFC3339)
			r.submit("w", 1, requesting("nvidia.com/gpu", c.gpus), annotated("fleet.lucy.sh/queued-again-at", due),
				annotated("fleet.lucy.sh/retries", "2"), annotated("fleet.lucy.sh/fallback", c.course), func(wl *kueue.Workload) {
					wl.Spec.Active = new(false)
					wl.Status.Conditions = []metav1.Condition{
						{Type: kueue.WorkloadEvicted, Status: metav1.ConditionTrue, Reason: kueue.WorkloadDeactivated},
						{Type: kueue.WorkloadRequeued, Status: metav1.ConditionFalse, Reason: kueue.WorkloadDeactivated},
					}
				})
			r.settle("w")
			r.is("w", "backs off", 0)
			if wl := r.workload("w"); wl.Annotations["fleet.lucy.sh/queued-again-at"] != "" || workloads.RetriesOf(wl) != 2 {
				t.Errorf("it has the annotations %v", wl.Annotations)
			}
			r.wait(time.Minute)
			r.settle("w")
			r.is("w", c.afterwards, 0)
		})
	}
}

func TestAReleasedWorkloadNeedsNoManager(t *testing.T) {
	for name, steps := range map[string]func(*flavorRig){
		"it still has its quota": func(*flavorRig) {},
		"its quota is released":  func(r *flavorRig) { r.kueue("w") },
		"it is dormant":          func(r *flavorRig) { r.settle("w") },
	} {
		t.Run(name, func(t *testing.T) {
			r := newFlavorRig(t, hintMode, 0, 0, 0)
			r.changeQueue(withCheck)
			r.submit("w", 1, requesting("nvidia.com/gpu", "16"))
			r.pass()
			steps(r)
			r.save(workloads.Released(r.workload("w"), r.clock.Now()))
			r.kueue("w", "w", "w")
			r.is("w", "waits in a", 1)
		})
	}
}
