package admission

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

var lastAttempt = booking.Retries{Check: "class", Limit: 3, Made: 3, BacksOff: true, BackoffBase: 7 * time.Second, BackoffMax: time.Hour}

// askWithRetries lets the class have a request for a workload.
func (l *fleetOverTime) askWithRetries(name string, retries booking.Retries) {
	l.class = classOf(func() *recordingClass {
		class := &recordingClass{waiting: l.requestsOf(name), verdicts: map[types.UID]booking.Verdict{}}
		class.waiting[0].Retries = retries
		return class
	})
}

func (l *fleetOverTime) expectBackoff(name string, want bool) {
	l.t.Helper()
	due := workloads.QueuedAgainAt(l.workload(name))
	if due.IsZero() == want || (want && !due.Equal(l.clock.Now().Add(lastAttempt.BackoffBase))) {
		l.t.Fatalf("%s is queued again at %v; want a back-off: %t; %s", name, due, want, l.chosen(name).Message)
	}
}

func TestAWorkloadOfTheClassBacksOffInsteadOfItsLastFailure(t *testing.T) {
	earlier := lastAttempt
	earlier.Made = 2
	for name, c := range map[string]struct {
		retries booking.Retries
		// busy are nodes with jobs that will end.
		busy     int
		backsOff bool
	}{
		"the last attempt":                    {retries: lastAttempt, backsOff: true},
		"Kueue has retries left":              {retries: earlier},
		"the administrator lets Kueue end it": {retries: booking.Retries{Check: "class", Limit: 1, Made: 1}},
		"nodes are held for it":               {retries: lastAttempt, busy: 2},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTimeline(t, defaultSpec, exact, 0, changed(reservedFor("w", 2, 0), ofClass))
			l.busy(c.busy, "8", corev1.RestartPolicyNever)
			l.askWithRetries("w", c.retries)
			l.after(classTimeout - time.Second)
			l.expectBackoff("w", false)
			l.after(time.Second)
			l.expectBackoff("w", c.backsOff)
		})
	}
}

func TestAWorkloadOfTheClassThatIsTooLargeReleasesItsQuotaAtOnce(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 2, changed(reservedFor("w", 1, 0), ofClass, requesting("nvidia.com/gpu", "16")))
	first := lastAttempt
	first.Made = 0
	first.BacksOff = false // that is only about the last attempt
	l.askWithRetries("w", first)
	l.pass()
	l.expectBackoff("w", true)
}

func TestAWorkloadBacksOffIfItsLastBookingExpiresBeforeItsAdmission(t *testing.T) {
	for _, admitted := range []bool{false, true} {
		l := newTimeline(t, defaultSpec, exact, 0, changed(reservedFor("w", 1, 0), ofClass), &kueue.ClusterQueue{ObjectMeta: metav1.ObjectMeta{Name: "q"}})
		if admitted {
			l.admit("w")
		}
		l.class = classOf(func() *recordingClass {
			return &recordingClass{booked: []booking.Booked{{Workload: l.workload("w"), Expires: now.Add(time.Minute), Retries: lastAttempt}}}
		})
		l.pass()
		l.expectBackoff("w", false)
		l.after(time.Minute)
		l.expectBackoff("w", !admitted)
		if message := l.chosen("w").Message; strings.Contains(message, "all 3 retries (retryStrategy.backoffLimitCount)") == admitted {
			t.Errorf("admitted: %t, and the message is %q", admitted, message)
		}
	}
}
