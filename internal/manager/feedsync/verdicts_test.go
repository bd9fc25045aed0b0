package feedsync

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/runtime"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/plan"
)

// mergingRecorder drops the notes that the recorder of client-go drops.
type mergingRecorder struct {
	seen  map[string]bool
	notes []string
}

func (r *mergingRecorder) Eventf(regarding, _ runtime.Object, kind, reason, action, note string, args ...any) {
	key := kind + reason + action + regarding.(client.Object).GetResourceVersion()
	if !r.seen[key] {
		r.notes = append(r.notes, fmt.Sprintf(note, args...))
	}
	r.seen[key] = true
}

func TestTheEventOfAShortNeedFollowsItsText(t *testing.T) {
	c := fake.NewClientBuilder().WithScheme(testScheme()).WithObjects(builders.CapacityRequest("default", "web").Obj()).Build()
	clk := clocktesting.NewFakeClock(time.Unix(1_000_000, 0))
	recorder := &mergingRecorder{seen: map[string]bool{}}
	v := &verdicts{client: c, recorder: recorder, clock: clk, log: logr.Discard(), needOf: func(client.ObjectKey) string { return "need" }}
	show := func(after time.Duration, verdict fleetclient.Verdict) (lastNote string) {
		clk.Step(after)
		v.show(t.Context(), &fleetclient.State{Verdicts: map[string]fleetclient.Verdict{"need": verdict}})
		return recorder.notes[len(recorder.notes)-1]
	}
	short := func(pods int32, reason string) fleetclient.Verdict {
		return fleetclient.Verdict{State: plan.VerdictShort, Short: pods, Reason: reason}
	}
	for _, step := range []struct {
		rule    string
		after   time.Duration
		verdict fleetclient.Verdict
		want    string
	}{
		{"the first reason", 0, short(1, "no offering"), "no offering"},
		{"another reason waits", time.Second, short(1, "no stock"), "no offering"},
		{"and follows", minUpdateInterval, short(1, "no stock"), "no stock"},
		{"the first reason again", minUpdateInterval, short(1, "no offering"), "no offering"},
		{"more pods", minUpdateInterval, short(2, "no offering"), "2 pods"},
		{"updates do not delay the end", minEventInterval - 3*minUpdateInterval, fleetclient.Verdict{State: plan.VerdictInFlight}, "has capacity"},
	} {
		if got := show(step.after, step.verdict); !strings.Contains(got, step.want) {
			t.Errorf("%s: the last event says %q, want %q", step.rule, got, step.want)
		}
	}

	before := len(recorder.notes)
	for i := range 3600 {
		show(time.Second, short(1, fmt.Sprint("reason ", i)))
	}
	if got := len(recorder.notes) - before; got > 20 {
		t.Errorf("a reason that changes every second got %d events in an hour, want at most 20", got)
	}
	if got := show(updatePeriod, short(1, "the last reason")); !strings.Contains(got, "the last reason") {
		t.Errorf("after many changes, the last event says %q", got)
	}
}
