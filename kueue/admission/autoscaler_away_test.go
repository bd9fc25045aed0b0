package admission

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

func TestWithoutTheAutoscalerTheCheckAdmitsWhatFitsOnReadyNodes(t *testing.T) {
	for _, mode := range []fleetv1alpha1.CapacityCheckMode{fleetv1alpha1.CapacityCheckHint, fleetv1alpha1.CapacityCheckProvision} {
		t.Run(string(mode), func(t *testing.T) {
			l := newTimeline(t, fleetv1alpha1.CapacityCheckConfigSpec{Mode: mode}, exact, 9)
			l.ready(2)
			l.clock.SetTime(now.Add(fleetv1alpha1.DefaultCheckStaleAfter + time.Second))
			l.create(reservedFor("large", 3, 0), reservedFor("small", 2, 0))
			l.pass()
			l.expect("small", kueue.CheckStateReady, "room")
			l.expect("large", kueue.CheckStatePending, "the autoscaler has not confirmed its stock")
		})
	}
}

func TestARequestWaitsForTheAutoscalerOnlyIfThatCouldReclaimItsNodes(t *testing.T) {
	static := h100("static")
	static.Labels = nil
	for name, c := range map[string]struct {
		node *corev1.Node
		// silence is the age of the autoscaler's last answer.
		silence time.Duration
		want    metav1.ConditionStatus
	}{
		"a machine":                         {node: h100("machine"), want: metav1.ConditionFalse},
		"a machine, without the autoscaler": {node: h100("machine"), silence: time.Hour, want: metav1.ConditionTrue},
		"a static node":                     {node: static, want: metav1.ConditionTrue},
	} {
		t.Run(name, func(t *testing.T) {
			r, pr, _ := ofWorkload(t, nil, kueue.PodSet{Name: "main", Count: 1})
			offering := theOffering(9)
			offering.Status.ObservedTime.Time = now.Add(-c.silence)
			r.add(t, offering)
			r.add(t, c.node)
			r.pass(t)
			r.expectProvisioned(t, pr, c.want)
		})
	}
}

func TestWithoutTheAutoscalerAWorkloadMovesToAFlavorWithFreeNodes(t *testing.T) {
	r := newFlavorRig(t, hintMode, 4, 4, 4)
	node := h100("free")
	node.Labels["type"] = "c"
	r.create(node)
	r.wait(48 * time.Hour)
	r.submit("w", 1)
	r.settle("w")
	r.is("w", "admitted in c", 1)
}

func TestWithoutAnyOfferingNoAcknowledgementIsAwaited(t *testing.T) {
	l := newTimeline(t, provisionMode, exact, 0)
	l.remove(theOffering(0))
	l.ready(1)
	l.submit(reservedFor("w", 1, 0))
	l.expect("w", kueue.CheckStateReady, "1 node is Ready")

	r, pr, _ := ofWorkload(t, nil, kueue.PodSet{Name: "main", Count: 1})
	r.add(t, h100("machine"))
	r.pass(t)
	r.expectProvisioned(t, pr, metav1.ConditionTrue)
}
