package unmanaged

import "time"

// A pending pod waits for another autoscaler for idleWait, or for up to launchWait while that is starting nodes. These may be for other pods.
const (
	idleWait   = time.Minute
	launchWait = 15 * time.Minute
)

// waitingPods are the pending pods of a need. A roll-up has only their number, so the oldest are assumed to be bound first.
type waitingPods struct {
	pending int32
	// recent are those whose wait has not ended, the oldest first.
	recent []arrival
}

type arrival struct {
	at   time.Time
	pods int32
}

// update takes the number of pending pods, and returns how many of them have waited too long. These never wait again.
func (w *waitingPods) update(now time.Time, pending int32, waits func(since time.Time) bool) (overdue int32) {
	if pending > w.pending {
		w.recent = append(w.recent, arrival{at: now, pods: pending - w.pending})
	}
	w.pending = pending
	overdue = pending
	first := len(w.recent)
	for ; first > 0 && overdue > 0 && waits(w.recent[first-1].at); first-- {
		a := &w.recent[first-1]
		a.pods = min(a.pods, overdue)
		overdue -= a.pods
	}
	w.recent = w.recent[first:]
	return overdue
}
