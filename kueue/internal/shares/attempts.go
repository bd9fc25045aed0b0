package shares

import (
	"maps"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/base/backoff"
	"github.com/drover-sh/drover/internal/base/times"
)

const (
	// offerTime is how long Kueue may take to give a workload the quota that is there for it.
	offerTime = 10 * time.Second
	// The pause after an attempt in vain doubles from firstPause to longestPause.
	firstPause, longestPause = 15 * time.Second, 10 * time.Minute
)

// Attempts remembers where Kueue has not done what Divide expected. Kueue has reasons that Divide does not know, such as a stopped
// LocalQueue, a namespace selector or a topology. The zero value is ready to use.
type Attempts struct {
	offers, requeues map[types.UID]attempt
}

type attempt struct {
	// since is when the present offer began; zero if there is none.
	since time.Time
	// count is the number of pauses so far, and until the end of the last one.
	count int
	until time.Time
}

func (a attempt) paused(now time.Time) attempt {
	return attempt{count: a.count + 1, until: now.Add(backoff.Doubled(firstPause, a.count, longestPause))}
}

// Divide is the function Divide, with two limits. A workload that has not taken its quota counts as absent for a pause, so that it keeps no
// machines from others. A workload is queued again only after a pause since the last time.
func (a *Attempts) Divide(in Input) Result {
	all, now := in.Workloads, in.Now
	in.Workloads = nil
	var next time.Time
	offers := map[types.UID]attempt{}
	for _, wl := range all {
		offer, known := a.offers[wl.UID]
		if known && wl.Status.Admission == nil {
			if !offer.since.IsZero() && now.Sub(offer.since) >= offerTime {
				offer = offer.paused(now)
			}
			offers[wl.UID] = attempt{count: offer.count, until: offer.until}
			a.offers[wl.UID] = offer
		}
		if until := offers[wl.UID].until; until.After(now) {
			next = times.Earliest(next, until)
		} else {
			in.Workloads = append(in.Workloads, wl)
		}
	}
	result := Divide(in)
	for _, wl := range result.offered {
		offer := offers[wl.UID]
		offer.since = now
		if before := a.offers[wl.UID].since; !before.IsZero() {
			offer.since = before
		}
		offers[wl.UID] = offer
		next = times.Earliest(next, offer.since.Add(offerTime))
	}
	a.offers = offers

	exist := sets.New[types.UID]()
	for _, wl := range all {
		exist.Insert(wl.UID)
	}
	maps.DeleteFunc(a.requeues, func(uid types.UID, _ attempt) bool { return !exist.Has(uid) })
	var due []*kueue.Workload
	for _, wl := range result.Requeue {
		if until := a.requeues[wl.UID].until; until.After(now) {
			next = times.Earliest(next, until)
		} else {
			due = append(due, wl)
		}
	}
	result.Requeue, result.Next = due, times.Earliest(result.Next, next)
	return result
}

// Requeued records that a workload was queued again.
func (a *Attempts) Requeued(wl *kueue.Workload, now time.Time) {
	if a.requeues == nil {
		a.requeues = map[types.UID]attempt{}
	}
	a.requeues[wl.UID] = a.requeues[wl.UID].paused(now)
}
