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
	if timeout := w.Config.Timeout.Duration; world.Now.Sub(w.Reserved) >= timeout {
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
func (t *turn) wait(reason, why string) Decision {
	if limit, up := t.timeIsUp(); up && t.phase.After(phase.TimeIsUp) == phase.BackingOff {
		return retry(&t.w, t.world, reason, why, limit)
	}
	return pending(&t.w, reason, why)
}

// largerNodeText follows the reason why a pod is too large.
const largerNodeText = "; it waits for a larger node"

// isTooLarge reports whether a pod of the workload fits no node and no offering of its flavors.
func (t *turn) isTooLarge() bool {
	return t.phase == phase.Unfit && t.got.Reason == assess.ReasonPodTooLarge
}

// awaitLargerNode returns the decision for a workload that is too large. It releases its quota at once, and stays dormant until it would fit.
func (t *turn) awaitLargerNode() Decision {
	why := t.got.Text + largerNodeText
	if !t.world.FixedNodes {
		why += " or offering"
	}
	return retry(&t.w, t.world, assess.ReasonPodTooLarge, why, 0)
}

// timeIsUp returns the timeout that applies to the workload, and whether it has passed.
func (t *turn) timeIsUp() (limit time.Duration, up bool) {
	timeout := t.w.Config.Timeout.Duration
	switch {
	case t.round.cluster.approved(t.object) && !t.exceedsTheStock():
		return timeout, false
	case t.phase == phase.TimedOut:
		return t.w.Config.LaunchTimeout.Duration, true
	case t.phase == phase.Launching && t.launchOutlastsTimeout():
		return timeout, false
	}
	return timeout, t.world.Now.Sub(t.w.Reserved) >= timeout
}

// exceedsTheStock reports whether a known stock is too small for the workload, even when all jobs have ended.
func (t *turn) exceedsTheStock() bool {
	return t.got.Reason == assess.ReasonCapacityShort && !t.got.OnUnknownStock() && !t.wouldFit(&t.got, t.world)
}

// launchOutlastsTimeout is false only for standing requests. Even these get launchTimeout if the timeout leaves no time for a launch: it is
// 0s, or the workload has spent it on collecting.
func (t *turn) launchOutlastsTimeout() bool {
	if t.keepsQuota() || !t.standing(&t.got) {
		return true
	}
	since := t.world.Now
	if t.history.phase == phase.Launching {
		since = t.history.since
	}
	noTime := t.w.Config.Timeout.Duration == 0 || collector(&t.w).Eligible(since)
	return noTime && t.world.Now.Sub(since) < t.w.Config.LaunchTimeout.Duration
}

// suspend returns the decision while the check has a problem. A launch goes on and keeps its nodes, so that nothing is lost if the problem
// is mended in time.
func (t *turn) suspend(problem string) Decision {
	why := "the admission check is not active: " + problem
	if !t.launch.exists() || !t.world.Now.Before(t.launchEnds()) {
		return t.wait(checks.ReasonBadParameters, why)
	}
	a := assess.WithLaunch(&t.w, t.world, true)
	a.Hold(t.world, ledger.Launching)
	return pending(&t.w, checks.ReasonBadParameters, why)
}

// next returns when the decision about a Pending workload may change without an event.
func (t *turn) next() (next time.Time) {
	w := &t.w
	world := t.world
	moments := []time.Time{world.Now.Add(w.Config.CheckPeriod.Duration), w.Reserved.Add(w.Config.Timeout.Duration), world.RejectsFrom(),
		collector(w).From(), t.history.start.By, t.history.irrevocableUntil, w.PodsComplete}
	if t.launch.exists() || t.phase == phase.Launching {
		moments = append(moments, t.launchEnds(), t.history.moved.Add(settleAfterFailure), t.history.moved.Add(settle))
	}
	for _, at := range moments {
		if at.After(world.Now) {
			next = timeutil.Earliest(next, at)
		}
	}
	return next
}
