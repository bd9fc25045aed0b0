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
func (e *entry) afterLastAttempt(d Decision) Decision {
	q := e.request
	if !q.Retries.EndsInBackoff() || q.TimedOut {
		return d
	}
	since := timeutil.Latest(q.Request.CreationTimestamp.Time, e.w.QuotaReservedAt)
	deadline := timeutil.Latest(since, e.history.withheldAt).Add(q.Timeout)
	if e.world.Now.Before(deadline) {
		e.pass.requeueAt(deadline)
		return d
	}
	if e.phase.After(phase.TimeIsUp) != phase.BackingOff {
		return d
	}
	return retry(&e.w, e.world, d.Reason, d.Message, q.Timeout)
}

// backOffExpired lets a workload back off if its last booking has expired before Kueue has admitted it, as when it waits for another check.
func (p *pass) backOffExpired(b booking.Booked) {
	if !b.Retries.EndsInBackoff() || b.Expires.IsZero() || !workloads.HasActiveQuota(b.Workload) ||
		apimeta.IsStatusConditionTrue(b.Workload.Status.Conditions, kueue.WorkloadAdmitted) {
		return
	}
	if p.now.Before(b.Expires) {
		p.requeueAt(b.Expires)
		return
	}
	it := &item{object: b.Workload, check: b.Retries.Check, checkState: &kueue.AdmissionCheckState{}}
	it.w = p.cluster.workload(b.Workload, checkOf(p.cluster, &flavorfallback.State{Check: it.check, Class: true}), it.checkState)
	setBackoff(&it.w, b.Retries)
	why := messages.LastBookingExpired(b.Retries.Limit)
	d := retry(&it.w, assess.World{Random: p.cluster.Random}, reasonOtherCheck, why, 0)
	d.options = d.Message
	p.addChain(fallbackActions(it, d, p.now)...)
}
