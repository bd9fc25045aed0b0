package admission

import (
	"strings"
	"time"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/backoff"
	"github.com/drover-sh/drover/internal/base/times"
	"github.com/drover-sh/drover/kueue/internal/checks"
	"github.com/drover-sh/drover/kueue/internal/describe"
	"github.com/drover-sh/drover/kueue/internal/ledger"
)

// pauseText precedes the pause in the message of a Retry.
const pauseText = "; queued again in "

// releasedText precedes the timeout in the message of a Retry.
const releasedText = "; released its quota after "

// wait returns Pending, or Retry if the workload has held its quota for the timeout.
func wait(w *Workload, world World, reason, why string) Decision {
	if timeout := w.Config.Timeout.Duration; world.Now.Sub(w.Reserved) >= timeout {
		return retry(w, world, reason, why, timeout)
	}
	return pending(w, reason, why)
}

// pending returns the decision that the workload keeps its quota.
func pending(w *Workload, reason, why string) Decision {
	return Decision{State: kueue.CheckStatePending, Reason: reason, Message: why + nextCheckText + describe.Seconds(w.Config.CheckPeriod.Duration)}
}

// nextCheckText precedes the check period in the message of a Pending.
const nextCheckText = "; next check in "

// withNote adds a note to a message, before the time of the next check or the pause.
func withNote(message, note string) string {
	if i := max(strings.LastIndex(message, pauseText), strings.LastIndex(message, nextCheckText)); i >= 0 {
		return message[:i] + note + message[i:]
	}
	return message + note
}

// retry returns the decision that the workload releases its quota, because a timeout has expired.
func retry(w *Workload, world World, reason, why string, timeout time.Duration) Decision {
	after := Backoff(w.Config, w.Retries, world.Random)
	if timeout > 0 {
		why += releasedText + timeout.String()
	}
	return Decision{State: kueue.CheckStateRetry, Reason: reason, Message: why + pauseText + describe.Seconds(after), RequeueAfter: after}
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

// wait returns Pending for a workload that has to wait, or Retry when its time is over. requested is whether it keeps CapacityRequests.
func (it *waiter) wait(a *assessment, world World, requested bool, why string) Decision {
	w, limit := &it.w, it.w.Config.LaunchTimeout.Duration
	switch {
	case a.reason == reasonLaunchTimeout:
		return retry(w, world, a.reason, why, limit)
	case a.reason == reasonCollecting, a.reason == reasonPodsTerminating, requested && !it.standing(a):
		return pending(w, a.reason, why)
	}
	since := world.Now
	if it.history.reason == ReasonProvisioning {
		since = it.history.since
	}
	// The timeout applies, unless it leaves no time for the launch: it is 0s, or the workload has spent it on collecting.
	if a.reason == ReasonProvisioning && (w.Config.Timeout.Duration == 0 || w.mayCollect(since)) && world.Now.Sub(since) < limit {
		return pending(w, a.reason, why)
	}
	return wait(w, world, a.reason, why)
}

// suspend returns the decision while the check has a problem. A launch goes on and keeps its nodes, so that nothing is lost if the problem
// is mended in time.
func (it *waiter) suspend(world World, problem string) Decision {
	why := "the admission check is not active: " + problem
	if !it.launch.exists || !world.Now.Before(it.launchEnds()) {
		return wait(&it.w, world, checks.ReasonBadParameters, why)
	}
	a := assessWith(&it.w, world, true)
	a.hold(world, ledger.Launching)
	return pending(&it.w, checks.ReasonBadParameters, why)
}

// next returns when the decision about a Pending workload may change without an event.
func (it *waiter) next(world World) (next time.Time) {
	w := &it.w
	moments := []time.Time{world.Now.Add(w.Config.CheckPeriod.Duration), w.Reserved.Add(w.Config.Timeout.Duration), world.hintsCompleteAt(),
		w.collectsFrom(), it.history.start.By}
	if it.launch.exists || it.history.reason == ReasonProvisioning {
		moments = append(moments, it.launchEnds(), it.history.moved.Add(settleAfterFailure), it.history.moved.Add(settle))
	}
	for _, t := range moments {
		if t.After(world.Now) {
			next = times.Earliest(next, t)
		}
	}
	return next
}
