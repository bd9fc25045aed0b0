package admission

import (
	"cmp"
	"context"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/pass"
)

// This file has the writes that can wait: messages and back-offs. A long queue has thousands of them, and the next decision must not wait
// until all are written.

const (
	// writeSlice is how long a pass spends on such writes. The next pass first decides again, and then continues.
	writeSlice = 200 * time.Millisecond

	// refreshRate is how many messages are refreshed in a second, on average, and refreshBurst how many at once.
	refreshRate  = 1
	refreshBurst = 30
	// refreshPeriod is the delay until the next pass while messages are outdated.
	refreshPeriod = 5 * time.Second
	// If a queue has more than fewMessages outdated messages, each has to be outdated for minOutdatedTime. Most such changes are undone in a few
	// seconds, as when a machine is reserved and then launched.
	fewMessages     = 10
	minOutdatedTime = 30 * time.Second
)

// refreshes limits how often the details of messages are rewritten.
type refreshes struct {
	limiter *rate.Limiter
	// outdatedSince is by pass.Later.Key. It has only the messages that the last pass has left outdated.
	outdatedSince map[string]time.Time
}

func newRefreshes() *refreshes {
	return &refreshes{limiter: rate.NewLimiter(refreshRate, refreshBurst)}
}

// timeSlice returns a function that reports whether there is time for another write that can wait. The first write always gets it.
func (w *writer) timeSlice() func() bool {
	var end time.Time
	return func() bool {
		if end.IsZero() {
			end = w.clock.Now().Add(writeSlice)
		}
		if w.clock.Now().Before(end) {
			return true
		}
		w.requeueAt(w.snapshot.Now)
		return false
	}
}

// writeLater carries out as many of w.later as one pass may.
func (w *writer) writeLater(ctx context.Context) {
	now := w.snapshot.Now
	type group struct {
		queue   string
		urgency pass.Urgency
	}
	sizes := map[group]int{}
	since := map[string]time.Time{}
	for _, l := range w.later {
		sizes[group{queue: l.Queue, urgency: l.Urgency}]++
		if l.Urgency == pass.Refresh {
			since[l.Key] = cmp.Or(w.refreshes.outdatedSince[l.Key], now)
		}
	}
	w.refreshes.outdatedSince = since
	size := func(l pass.Later) int { return sizes[group{queue: l.Queue, urgency: l.Urgency}] }
	isMany := func(l pass.Later) bool { return size(l) > fewMessages }
	// Queues with few writes come first, so that they never wait for a long queue. Equal ones stay in the order of the pass.
	slices.SortStableFunc(w.later, func(a, b pass.Later) int {
		return cmp.Or(podneeds.CompareBools(isMany(a), isMany(b)), cmp.Compare(a.Urgency, b.Urgency), since[a.Key].Compare(since[b.Key]))
	})
	hasTime := w.timeSlice()
	var batch [][]pass.Action
	for _, l := range w.later {
		if l.Urgency == pass.Refresh && !w.mayRefresh(since[l.Key], isMany(l)) {
			w.requeueAt(now.Add(refreshPeriod))
			continue
		}
		if !hasTime() {
			break
		}
		if l.Urgency == pass.Refresh {
			w.refreshes.limiter.AllowN(now, 1)
			delete(since, l.Key)
		}
		batch = append(batch, l.Actions)
		if len(batch) == w.writeWorkers {
			w.applyChains(ctx, batch)
			batch = nil
		}
	}
	w.applyChains(ctx, batch)
}

// mayRefresh reports whether a message that has been outdated since the given time may be written now. One of many leaves a part of the
// burst to the other queues.
func (w *writer) mayRefresh(since time.Time, oneOfMany bool) bool {
	tokens := w.refreshes.limiter.TokensAt(w.snapshot.Now)
	if oneOfMany {
		return tokens >= fewMessages+1 && w.snapshot.Now.Sub(since) >= minOutdatedTime
	}
	return tokens >= 1
}
