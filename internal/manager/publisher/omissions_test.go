package publisher

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/events"
	clocktesting "k8s.io/utils/clock/testing"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func takeEvents(recorder *events.FakeRecorder) (texts []string) {
	for len(recorder.Events) > 0 {
		texts = append(texts, <-recorder.Events)
	}
	return texts
}

// An invalid object gets one event, and the roll-up has the others.
func TestOmittedObjectsGetAnEvent(t *testing.T) {
	d := newDemand()
	clock := clocktesting.NewFakeClock(time.Unix(1_000_000, 0))
	recorder := events.NewFakeRecorder(1000)
	o := &omissions{kind: objectLeftOut, recorder: recorder, clock: clock}
	send := func() (*fleetpb.ClusterCapacityNeeds, []string) {
		snapshot, _, left, _ := d.snapshot(time.Time{}, nil)
		o.announce(left)
		return snapshot, takeEvents(recorder)
	}
	bad := builders.CapacityRequest("attacker", "bad").Obj()
	bad.Spec.Tolerations = []corev1.Toleration{{Key: "a", Operator: "Like"}}
	d.see(bad)
	d.see(builders.CapacityRequest("victim", "needs").Requests("cpu", "7").Obj())
	snapshot, texts := send()
	if len(snapshot.Needs) != 1 {
		t.Errorf("%d rows, want the other namespace's", len(snapshot.Needs))
	}
	if len(texts) != 1 || !strings.Contains(texts[0], `Warning CapacityNotRequested`) ||
		!strings.Contains(texts[0], `tolerations[0].operator: "Like"`) {
		t.Errorf("events %q, want one that names field and value", texts)
	}
	if _, texts := send(); len(texts) > 0 {
		t.Errorf("the same again: %q", texts)
	}
	bad.Spec.Tolerations = nil
	d.see(bad)
	if snapshot, texts := send(); len(snapshot.Needs) != 2 || len(texts) > 0 || len(d.invalid) > 0 {
		t.Errorf("after it was mended: %d rows, events %q", len(snapshot.Needs), texts)
	}

	// The number of events per namespace is limited.
	clock.Step(omissionPeriod)
	for i := range 50 {
		cr := builders.CapacityRequest("attacker", fmt.Sprint("bad-", i)).Requires("", corev1.NodeSelectorOpExists).Obj()
		d.see(cr)
	}
	d.see(builders.CapacityRequest("victim", "typo").Requires("", corev1.NodeSelectorOpExists).Obj())
	if _, texts := send(); len(texts) != omissionEvents+1 {
		t.Errorf("%d events at once, want %d and the other namespace's", len(texts), omissionEvents)
	}
	for range 4 {
		clock.Step(omissionPeriod)
		if _, texts := send(); len(texts) != omissionEvents {
			t.Errorf("%d events in the next period, want %d", len(texts), omissionEvents)
		}
	}
	clock.Step(omissionPeriod)
	if _, texts := send(); len(texts) != 0 {
		t.Errorf("%d events more than objects", len(texts))
	}
	for i := range 50 {
		d.lose(builders.CapacityRequest("attacker", fmt.Sprint("bad-", i)).Obj())
	}
	if len(d.invalid) != 1 {
		t.Errorf("%d objects are remembered as invalid, want 1", len(d.invalid))
	}
}

// One of the omitted requests gets the event. Omitted requests are not acknowledged.
func TestANamespaceBeyondItsShareGetsAnEvent(t *testing.T) {
	d := newDemand()
	recorder := events.NewFakeRecorder(1000)
	o := &omissions{kind: objectLeftOut, recorder: recorder, clock: clocktesting.NewFakeClock(time.Unix(1_000_000, 0))}
	const shapes = podneeds.MaxNeedsSize >> 10
	for i := range shapes {
		d.see(builders.CapacityRequest("attacker", fmt.Sprint("cr-", i)).Requests("memory", fmt.Sprint(1+i)).Obj())
	}
	snapshot, included, left, _ := d.snapshot(time.Time{}, nil)
	if len(included) != len(snapshot.Needs) || len(included) == shapes {
		t.Errorf("%d requests would be acknowledged, of %d that are sent", len(included), len(snapshot.Needs))
	}
	o.announce(left)
	if texts := takeEvents(recorder); len(texts) != 1 || !strings.Contains(texts[0], "share") {
		t.Errorf("events %q, want one", texts)
	}
}

// If an object was replaced during a disconnect, the informer has only an update.
func TestAnInvalidObjectThatWasReplacedIsForgotten(t *testing.T) {
	d := newDemand()
	pods := follow(d, func(pod *corev1.Pod) {
		if pod.UID == "old" {
			d.recordInvalid(pod, errors.New("invalid"))
		}
	}, d.rollup.DeletePod)
	before := builders.Pod("a", "p").Obj()
	after := builders.Pod("a", "p").Obj()
	before.UID = "old"
	after.UID = "new"
	pods.OnAdd(before, false)
	pods.OnUpdate(before, after)
	if len(d.invalid) > 0 {
		t.Errorf("%v is left", d.invalid)
	}
}
