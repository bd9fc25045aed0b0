package pass

import (
	"slices"
	"time"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/timeline"
)

// role is how a waiter is served.
type role int

const (
	roleCheck role = iota
	roleClass
	roleWithoutQuota
	// rolePlaceholder only keeps the nodes that a workload collects in flavors in which it has no quota. The workload also has another waiter.
	rolePlaceholder
)

// waiter is an item with its place in the order of one pass, and with what earlier passes have seen of it.
type waiter struct {
	*item
	role    role
	rank    rank
	launch  launch
	history *history
}

// waitersOf returns the workloads of a queue in the order of decision.
func waitersOf(c *cluster, waiting []*item, histories map[string]*history) []*waiter {
	var failed []*fleetv1alpha1.UpcomingNode
	for i := range c.Upcoming {
		if c.Upcoming[i].Status.Phase == fleetv1alpha1.UpcomingNodeFailed {
			failed = append(failed, &c.Upcoming[i])
		}
	}
	out := make([]*waiter, 0, len(waiting))
	for _, it := range waiting {
		var w *waiter
		if it.phase.HasQuota() {
			w = resume(it, histories[it.w.Key], c.Now)
			w.launch = w.readLaunch(c, failed)
		} else {
			w = &waiter{item: it, role: roleWithoutQuota, history: &history{}}
		}
		w.rank = c.rankOf(w, waiting)
		out = append(out, w)
		if needsPlaceholder(c, it, c.Now) {
			placeholderRank := rank{precedence: notYielding | awaitsNoCheck, priority: it.w.Priority, firmSince: timeline.Never, age: old}
			out = append(out, &waiter{item: it, role: rolePlaceholder, rank: placeholderRank, history: &history{}})
		}
	}
	slices.SortStableFunc(out, func(a, b *waiter) int { return a.rank.compare(&b.rank) })
	c.promotePreemptors(out)
	return out
}

// resume returns a workload with quota in the phase in which the last pass has left it. h may be nil.
func resume(it *item, h *history, now time.Time) *waiter {
	if h == nil || !h.quotaReservedAt.Equal(it.w.QuotaReservedAt) {
		h = historyOf(it, now)
	}
	it.phase = h.phase
	it.w.StartBasis = h.startBasis
	if it.request != nil {
		return &waiter{item: it, role: roleClass, history: h}
	}
	return &waiter{item: it, role: roleCheck, history: h}
}
