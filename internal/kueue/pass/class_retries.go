package pass

import (
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/flavorfallback"
	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/phase"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// This file has the back-off of a workload of the class. It replaces the failure of the last ProvisioningRequest, after which Kueue would
// deactivate the workload for good.

// setBackoff gives a workload of the class the pauses of its retryStrategy.
func setBackoff(w *assess.Workload, r booking.Retries) {
	if r.Check != "" {
		w.Config.BackoffBase = &metav1.Duration{Duration: r.BackoffBase}
		w.Config.BackoffMax = &metav1.Duration{Duration: r.BackoffMax}
	}
}

// afterLastAttempt replaces the decision for a request without nodes by a back-off, if Kueue has no retry left and the time is up. As with the
// check, a workload that collects nodes keeps its quota.
func (t *turn) afterLastAttempt(d Decision) Decision {
	q := t.request
	if !q.Retries.EndsInBackoff() || q.TimedOut {
		return d
	}
	deadline := timeutil.Latest(timeutil.Latest(q.Request.CreationTimestamp.Time, t.w.Reserved), t.history.behind).Add(q.Timeout)
	if t.world.Now.Before(deadline) {
		t.round.againAt(deadline)
		return d
	}
	if t.phase.After(phase.TimeIsUp) != phase.BackingOff {
		return d
	}
	return retry(&t.w, t.world, d.Reason, d.Message, q.Timeout)
}

// backOffExpired lets a workload back off if its last booking has expired before Kueue has admitted it, as when it waits for another check.
func (r *round) backOffExpired(b booking.Booked) {
	if !b.Retries.EndsInBackoff() || b.Expires.IsZero() || !workloads.Reserved(b.Workload) ||
		apimeta.IsStatusConditionTrue(b.Workload.Status.Conditions, kueue.WorkloadAdmitted) {
		return
	}
	if r.now.Before(b.Expires) {
		r.againAt(b.Expires)
		return
	}
	it := &item{object: b.Workload, check: b.Retries.Check, state: &kueue.AdmissionCheckState{}}
	it.w = r.cluster.workload(b.Workload, checkOf(r.cluster, &flavorfallback.Course{Check: it.check, Class: true}), it.state)
	setBackoff(&it.w, b.Retries)
	why := messages.LastBookingExpired(b.Retries.Limit)
	d := retry(&it.w, assess.World{Random: r.cluster.Random}, reasonOtherCheck, why, 0)
	d.options = d.Message
	r.do(courseActions(it, d, r.now)...)
}
