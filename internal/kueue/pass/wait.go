package pass

import (
	"time"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/backoff"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/checks"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/phase"
)

// releasedText precedes the timeout in the message of a Retry.
const releasedText = "; released its quota after "

// wait returns Pending, or Retry if the workload has held its quota for the timeout.
func wait(w *assess.Workload, world assess.World, reason, why string) Decision {
	if timeout := w.Config.Timeout.Duration; world.Now.Sub(w.QuotaReservedAt) >= timeout {
		return retry(w, world, reason, why, timeout)
	}
	return pending(w, reason, why)
}

// pending returns the decision that the workload keeps its quota.
func pending(w *assess.Workload, reason, why string) Decision {
	return Decision{State: kueue.CheckStatePending, Reason: reason, Message: messages.WithNextCheck(why, w.Config.CheckPeriod.Duration)}
}

// retry returns the decision that the workload releases its quota, because a timeout has expired.
func retry(w *assess.Workload, world assess.World, reason, why string, timeout time.Duration) Decision {
	after := Backoff(w.Config, w.Retries, world.Random)
	if timeout > 0 {
		why += releasedText + timeout.String()
	}
	return Decision{State: kueue.CheckStateRetry, Reason: reason, Message: messages.WithPause(why, after), RequeueAfter: after}
}

// Backoff returns the pause before a workload is queued again. It is doubled with each retry, up to the configured maximum,
// with a jitter of up to a fifth.
func Backoff(config fleetv1alpha1.CapacityCheckConfigSpec, retries int32, random func() float64) time.Duration {
	most := config.BackoffMax.Duration
	d := backoff.Doubled(config.BackoffBase.Duration, int(retries), most)
	jitter := time.Duration(0.2 * random() * float64(d))
	if d > most-jitter {
		d = most - jitter
	} else {
		d += jitter
	}
	return max(d.Round(time.Second), time.Second)
}

// wait returns Pending, or Retry if the time is up and that ends the phase. The next pass reads from the workload whether it backs off.
func (e *entry) wait(reason, why string) Decision {
	if limit, up := e.timeIsUp(); up && e.phase.After(phase.TimeIsUp) == phase.BackingOff {
		return retry(&e.w, e.world, reason, why, limit)
	}
	return pending(&e.w, reason, why)
}

// largerNodeText follows the reason why a pod is too large.
const largerNodeText = "; it waits for a larger node"

// isTooLarge reports whether a pod of the workload fits no node and no offering of its flavors.
func (e *entry) isTooLarge() bool {
	return e.phase == phase.Unfit && e.assessment.Reason == assess.ReasonPodTooLarge
}

// awaitLargerNode returns the decision for a workload that is too large. It releases its quota at once, and stays inadmissible until it would fit.
func (e *entry) awaitLargerNode() Decision {
	why := e.assessment.Text + largerNodeText
	if !e.world.FixedNodes {
		why += " or offering"
	}
	return retry(&e.w, e.world, assess.ReasonPodTooLarge, why, 0)
}

// timeIsUp returns the timeout that applies to the workload, and whether it has passed.
func (e *entry) timeIsUp() (limit time.Duration, up bool) {
	timeout := e.w.Config.Timeout.Duration
	switch {
	case e.pass.cluster.approved(e.object) && !e.exceedsTheStock():
		return timeout, false
	case e.phase == phase.TimedOut:
		return e.w.Config.LaunchTimeout.Duration, true
	case e.phase == phase.Launching && e.launchOutlastsTimeout():
		return timeout, false
	}
	return timeout, e.world.Now.Sub(e.w.QuotaReservedAt) >= timeout
}

// exceedsTheStock reports whether a known stock is too small for the workload, even when all jobs have ended.
func (e *entry) exceedsTheStock() bool {
	return e.assessment.Reason == assess.ReasonCapacityShort && !e.assessment.OnUnknownStock() && !e.wouldFit(&e.assessment, e.world)
}

// launchOutlastsTimeout reports whether a launch continues after the workload's timeout. It is false only if the workload always requests nodes.
// Even such a workload gets launchTimeout if the timeout leaves no time for a launch: the timeout is 0s, or the workload has spent it on
// collecting.
func (e *entry) launchOutlastsTimeout() bool {
	if e.keepsQuota() || !e.alwaysRequests(&e.assessment) {
		return true
	}
	since := e.world.Now
	if e.history.phase == phase.Launching {
		since = e.history.since
	}
	noTime := e.w.Config.Timeout.Duration == 0 || collector(&e.w).Eligible(since)
	return noTime && e.world.Now.Sub(since) < e.w.Config.LaunchTimeout.Duration
}

// suspend returns the decision while the check has a problem. A launch goes on and keeps its nodes, so that nothing is lost if the problem
// is mended in time.
func (e *entry) suspend(problem string) Decision {
	why := "the admission check is not active: " + problem
	if !e.launch.exists() || !e.world.Now.Before(e.launchEnds()) {
		return e.wait(checks.ReasonBadParameters, why)
	}
	a := assess.WithLaunch(&e.w, e.world, true)
	a.Assume(e.world, ledger.Launching)
	return pending(&e.w, checks.ReasonBadParameters, why)
}

// nextDeadline returns when the decision about a Pending workload may change without an event.
func (e *entry) nextDeadline() (next time.Time) {
	w := &e.w
	world := e.world
	moments := []time.Time{world.Now.Add(w.Config.CheckPeriod.Duration), w.QuotaReservedAt.Add(w.Config.Timeout.Duration), world.RejectsFrom(),
		collector(w).EligibleAt(), e.history.start.By, e.history.irrevocableUntil, w.PodsCompleteAt}
	if e.launch.exists() || e.phase == phase.Launching {
		moments = append(moments, e.launchEnds(), e.history.progressAt.Add(settleAfterFailure), e.history.progressAt.Add(settle))
	}
	for _, at := range moments {
		if at.After(world.Now) {
			next = timeutil.Earliest(next, at)
		}
	}
	return next
}
