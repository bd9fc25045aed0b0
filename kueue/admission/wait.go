package admission

import (
	"fmt"
	"time"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/backoff"
)

// pauseText precedes the pause in the message of a Retry.
const pauseText = "; queued again in "

// wait returns Pending, or Retry if the workload has held its quota for the timeout.
func wait(w *Workload, world World, reason, why string) Decision {
	if timeout := w.Config.Timeout.Duration; world.Now.Sub(w.Reserved) >= timeout {
		return retry(w, world, reason, why, timeout)
	}
	return pending(w, reason, why)
}

// pending returns the decision that the workload keeps its quota.
func pending(w *Workload, reason, why string) Decision {
	return Decision{State: kueue.CheckStatePending, Reason: reason,
		Message: fmt.Sprintf("%s; next check in %s", why, seconds(w.Config.CheckPeriod.Duration))}
}

// retry returns the decision that the workload releases its quota, because a timeout has expired.
func retry(w *Workload, world World, reason, why string, timeout time.Duration) Decision {
	after := Backoff(w.Config, w.Retries, world.Random)
	if timeout > 0 {
		why += releasedText + timeout.String()
	}
	return Decision{State: kueue.CheckStateRetry, Reason: reason, Message: why + pauseText + seconds(after), RequeueAfter: after}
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
