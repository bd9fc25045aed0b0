package admission

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// expectTooLarge checks whether a workload backs off because a pod fits no node and no offering.
func (d *memoryPass) expectTooLarge(name string, want bool) {
	d.t.Helper()
	wl := d.workload(name)
	state := wl.Status.AdmissionChecks[0]
	if state.State != kueue.CheckStatePending || backsOff(wl) != want || strings.Contains(state.Message, "it waits for a larger node") != want {
		d.t.Errorf("%s is %s with %q, backs off: %t; want too large: %t", name, state.State, state.Message, backsOff(wl), want)
	}
}

func (d *memoryPass) chosen(name string) metav1.Condition {
	d.t.Helper()
	return ptr.Deref(apimeta.FindStatusCondition(d.workload(name).Status.Conditions, fleetv1alpha1.ConditionCapacityChosen), metav1.Condition{})
}

func (r *flavorRig) restart() { r.Controller = newTestController(r.t, r.client, r.clock) }

func withCheck(cq *kueue.ClusterQueue) {
	cq.Spec.AdmissionChecksStrategy = &kueue.AdmissionChecksStrategy{AdmissionChecks: []kueue.AdmissionCheckStrategyRule{{Name: "check"}}}
}

func largeNode(flavor string) *corev1.Node {
	return builders.Node("large").Label("type", flavor).Allocatable("nvidia.com/gpu", "16", "pods", "110").Ready().Obj()
}

func TestAWorkloadThatIsTooLargeRunsWhenANodeJoins(t *testing.T) {
	for name, c := range map[string]struct {
		join func(*flavorRig)
		want string
	}{
		"in its flavor":     {join: func(r *flavorRig) { r.create(largeNode("a")) }, want: "admitted in a"},
		"in another flavor": {join: func(r *flavorRig) { r.create(largeNode("c")) }, want: "admitted in c"},
		"after a restart": {want: "admitted in a", join: func(r *flavorRig) {
			r.restart()
			r.settle("w")
			r.is("w", "backs off", 1)
			r.create(largeNode("a"))
		}},
		"the node is busy": {want: "waits in a", join: func(r *flavorRig) {
			r.create(largeNode("a"), builders.Pod("jobs", "p").Requests("nvidia.com/gpu", "1").Node("large").Obj())
		}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newFlavorRig(t, hintMode, 4, 4, 4)
			r.changeQueue(withCheck)
			r.submit("w", 1, requesting("nvidia.com/gpu", "16"))
			r.settle("w")
			r.is("w", "backs off", 1)
			r.wait(5 * time.Hour)
			r.settle("w")
			r.is("w", "backs off", 1) // it has taken no quota meanwhile
			if got := r.chosen("w"); got.Reason != assess.ReasonPodTooLarge || !strings.Contains(got.Message, "until a node or offering is large enough") {
				t.Errorf("the condition says %s: %s", got.Reason, got.Message)
			}

			c.join(r)
			r.settle("w")
			r.wait(settle)
			r.settle("w")
			r.is("w", c.want, 1)
		})
	}
}

func TestAWorkloadThatIsTooLargeStaysInadmissibleWhileNothingIsLarger(t *testing.T) {
	for name, change := range map[string]func(*flavorRig){
		"another offering is added": func(r *flavorRig) {
			small := builders.AvailableCapacity("cpu", 4).Requires("type", corev1.NodeSelectorOpIn, "cpu").Resources("cpu", "8").Obj()
			small.CreationTimestamp.Time = r.clock.Now()
			r.create(small)
		},
		"the stock is stale": func(r *flavorRig) { r.wait(48 * time.Hour) },
	} {
		t.Run(name, func(t *testing.T) {
			r := newFlavorRig(t, hintMode, 4, 4, 4)
			r.changeQueue(withCheck)
			r.submit("w", 1, requesting("nvidia.com/gpu", "16"))
			r.settle("w")
			r.wait(time.Hour)
			r.settle("w")
			change(r)
			for range 3 {
				r.settle("w")
				r.is("w", "backs off", 1)
				r.wait(settle)
			}
		})
	}
}

// The owner of such a workload may have submitted the job again.
func TestAWorkloadThatAReleaseHasRejectedStaysInactive(t *testing.T) {
	r := newFlavorRig(t, hintMode, 4, 4, 4)
	r.changeQueue(withCheck)
	r.submit("w", 1, requesting("nvidia.com/gpu", "16"), annotated(workloads.AnnotationRetries, "2"), func(wl *kueue.Workload) {
		wl.Annotations["fleet.lucy.sh/fallback"] = `{"localQueue":"","queue":"q","check":"check"}`
		wl.Spec.Active = new(false)
		wl.Status.Conditions = []metav1.Condition{
			{Type: fleetv1alpha1.ConditionCapacityChosen, Status: metav1.ConditionFalse, Reason: assess.ReasonPodTooLarge},
			{Type: kueue.WorkloadRequeued, Status: metav1.ConditionFalse, Reason: "DeactivatedDueToAdmissionCheck"},
		}
	})
	r.create(largeNode("a"))
	for range 2 {
		r.settle("w")
		r.wait(time.Hour)
	}
	r.is("w", "stopped", 0)
}
