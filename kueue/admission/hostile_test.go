package admission

import (
	"context"
	"errors"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/pass"
)

// A check with bad parameters is added to a queue with running workloads.
func TestRunningWorkloadSurvivesBadParameters(t *testing.T) {
	d := newMemoryPass(t, append(theCheck(fleetv1alpha1.CapacityCheckConfigSpec{}, 9), reservedFor("w", 1, time.Hour))...)
	if err := d.client.Delete(t.Context(), &fleetv1alpha1.CapacityCheckConfig{ObjectMeta: metav1.ObjectMeta{Name: "config"}}); err != nil {
		t.Fatal(err)
	}
	d.admit("w") // admitted and running; Kueue adds the new check as Pending
	d.pass()
	if backsOff(d.workload("w")) {
		t.Error("a running workload was evicted because a check has bad parameters")
	}
}

// Pods of Kueue's pod integration exist, gated, before the quota is reserved.
func TestGatedPodsCount(t *testing.T) {
	d := newMemoryPass(t, append(theCheck(fleetv1alpha1.CapacityCheckConfigSpec{}, 2), reservedFor("w", 2, time.Minute))...)
	d.pass()
	d.admit("w")
	for _, p := range []string{"p1", "p2"} {
		pod := d.podOf("w", p, "node-"+p)
		pod.CreationTimestamp = metav1.Time{Time: now.Add(-2 * time.Minute)} // before the quota was reserved
		pod.Status.Conditions = append(pod.Status.Conditions, corev1.PodCondition{
			Type: corev1.PodScheduled, Status: corev1.ConditionTrue, LastTransitionTime: metav1.Time{Time: now}})
		d.create(pod)
	}
	d.pass()
	if got := d.memory.Ledger.Totals(); len(got) != 0 {
		t.Errorf("%v is still promised although all pods run", got)
	}
}

// The status can be written, but not the spec.
func TestFailedDeactivationCausesNoLoop(t *testing.T) {
	d := newMemoryPass(t, append(theCheck(fleetv1alpha1.CapacityCheckConfigSpec{}, 0), reservedFor("w", 1, time.Hour))...)
	n := 0
	d.client = interceptor.NewClient(d.client.(client.WithWatch), interceptor.Funcs{
		Patch: func(ctx context.Context, c client.WithWatch, o client.Object, p client.Patch, opts ...client.PatchOption) error {
			if _, ok := o.(*kueue.Workload); ok {
				return errors.New("forbidden")
			}
			return c.Patch(ctx, o, p, opts...)
		},
		SubResourcePatch: func(ctx context.Context, c client.Client, sub string, o client.Object, p client.Patch, opts ...client.SubResourcePatchOption) error {
			if _, ok := o.(*kueue.Workload); ok {
				n++
			}
			return c.SubResource(sub).Patch(ctx, o, p, opts...)
		},
	})
	r := 0.0
	d.random = func() float64 { r += 0.13; return r - float64(int(r)) }
	messages := map[string]bool{}
	for range 10 {
		_, _ = d.reconcile()
		messages[d.workload("w").Status.AdmissionChecks[0].Message] = true
	}
	if len(messages) > 1 {
		t.Errorf("10 passes, %d status writes, %d different messages: every write wakes the next pass", n, len(messages))
	}
}

// Kueue's schema allows eight tolerations in one podSetUpdate.
func TestAtMostEightTolerations(t *testing.T) {
	objs := theCheck(fleetv1alpha1.CapacityCheckConfigSpec{}, 0)
	for _, r := range []string{"a", "b", "c", "d", "e", "f", "g", "h", "i"} {
		h := theOffering(1)
		h.Name = "gpu-" + r
		h.Spec.NodeTemplate.Taints = []corev1.Taint{{Key: "nvidia.com/gpu", Value: r, Effect: corev1.TaintEffectNoSchedule}}
		objs = append(objs, h)
	}
	d := newMemoryPass(t, append(objs, h100("n1"), reservedFor("w", 1, time.Minute))...)
	d.pass()
	s := d.workload("w").Status.AdmissionChecks[0]
	for _, u := range s.PodSetUpdates {
		if len(u.Tolerations) > 8 {
			t.Errorf("%s with %d tolerations: Kueue's CRD refuses more than 8, and the workload holds its quota for ever", s.State, len(u.Tolerations))
		}
	}
}

// Even at the maximum, workloads are queued again one after the other.
func TestBackoffHasJitterAtTheMaximum(t *testing.T) {
	c := fleetv1alpha1.CapacityCheckConfigSpec{}.WithDefaults()
	a := pass.Backoff(c, 20, func() float64 { return 0.1 })
	b := pass.Backoff(c, 20, func() float64 { return 0.9 })
	if a == b {
		t.Errorf("all come back after exactly %s", a)
	}
	if a > c.BackoffMax.Duration || b > c.BackoffMax.Duration {
		t.Errorf("%s and %s, want at most %s", a, b, c.BackoffMax.Duration)
	}
}

// Offerings are written one by one, so the largest one may still be missing.
func TestNoRejectionWithIncompleteOfferings(t *testing.T) {
	small := theOffering(5)
	objs := theCheck(fleetv1alpha1.CapacityCheckConfigSpec{}, 0)
	objs[3] = small
	small.Name = "gpu-small"
	small.CreationTimestamp = metav1.Time{Time: now.Add(-time.Second)}
	small.Spec.Resources["nvidia.com/gpu"] = *ptrQ("1")
	d := newMemoryPass(t, append(objs, reservedFor("w", 1, time.Second))...)
	d.pass()
	d.expectTooLarge("w", false)
	d.clock.SetTime(now.Add(10 * time.Second))
	d.pass()
	d.expectTooLarge("w", true)
}

// An offering may also be renamed or missing for a moment.
func TestNoRejectionAfterAnOfferingWasDeleted(t *testing.T) {
	small := theOffering(5)
	small.Name = "gpu-small"
	small.Spec.Resources["nvidia.com/gpu"] = *ptrQ("1")
	d := newMemoryPass(t, append(theCheck(fleetv1alpha1.CapacityCheckConfigSpec{}, 0), small)...)
	d.pass()
	if err := d.client.Delete(t.Context(), theOffering(0)); err != nil {
		t.Fatal(err)
	}
	d.create(reservedFor("w", 1, time.Second))
	d.pass()
	d.expect("w", kueue.CheckStatePending, "no offering has nodes that are large enough")
	d.clock.SetTime(now.Add(10 * time.Second))
	d.pass()
	d.expect("w", kueue.CheckStatePending, "gpu-small")
	d.expectTooLarge("w", true)
}

func ptrQ(s string) *resource.Quantity { q := resource.MustParse(s); return &q }

// Users choose the number of a Job's pods.
func TestTooManyPodsAreRejected(t *testing.T) {
	d := newMemoryPass(t, append(theCheck(provisionMode, 1), reservedFor("w", 2147483647, 0))...)
	d.pass()
	d.expect("w", kueue.CheckStateRejected, "2147483647 pods")
}

// A reservation ends at its timeout, even if no event triggers a pass.
func TestRequeueAtTheEndOfAReservation(t *testing.T) {
	timeout := &metav1.Duration{Duration: 5 * time.Minute}
	objs := theCheck(fleetv1alpha1.CapacityCheckConfigSpec{PromiseTimeout: timeout}, 0)
	d := newMemoryPass(t, append(objs, h100("n1"), reservedFor("w", 1, time.Minute))...)
	d.pass()
	d.expect("w", kueue.CheckStateReady, "Ready nodes have room")
	d.admit("w")
	d.clock.SetTime(now.Add(4 * time.Minute))
	// While there is an offering, a pass is also triggered when it becomes stale.
	if err := d.client.Delete(t.Context(), theOffering(0)); err != nil {
		t.Fatal(err)
	}
	d.pass()
	if again := d.pass().RequeueAfter; again != time.Minute {
		t.Errorf("the pass comes again after %s, want the minute that the promise has left", again)
	}
}
