package scope

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/base/timeutil"
)

// PlanQueue says which clusters are planned when.
type PlanQueue struct {
	// Due are the clusters to plan at PassAt, because of an input. PassAt is zero if there was none.
	Due    []*Scope
	PassAt time.Time
	// Timers are the clusters that wait for a deadline, the earliest first.
	Timers []*Scope
	// Short are the clusters that are short of machines. They are planned again when stock was freed.
	Short map[string]*Scope
	freed bool
	Queue Queue
}

// Phase is how far a cluster's next plan has got.
type Phase int8

// The last three phases are between Begin and Finish.
const (
	// Idle: the cluster waits for an input, its timer, or its turn in the Queue.
	Idle Phase = iota
	// Due: it is in PlanQueue.Due.
	Due
	// Planning: there was no input since Begin.
	Planning
	// Yielding is Planning for a plan that the next input ends.
	Yielding
	// Outdated: there was an input since Begin, so another plan follows.
	Outdated
)

// Begun reports whether a plan is in progress.
func (p Phase) Begun() bool { return p >= Planning }

// PlanQueueEntry is a cluster's entry in the PlanQueue.
type PlanQueueEntry struct {
	Phase Phase
	// Woken: there was an input since the last plan began.
	Woken           bool
	MachinesAtBegin int
	// Slack is how long after its time the plan for RequeueWithSlackIfBefore may be made.
	Slack time.Duration
	// Deadline is the earliest time that a rule has waited for since Begin, and Timer the time for which it is in PlanQueue.Timers.
	Deadline, Timer time.Time
}

// StockFreed schedules a pass for the clusters that are short.
func (a *PlanQueue) StockFreed(at time.Time) {
	if len(a.Short) > 0 {
		a.freed = true
		a.PassAt = timeutil.Earliest(a.PassAt, at)
	}
}

// SetTimer sets the time at which a cluster is due without an input; zero: never.
func (a *PlanQueue) SetTimer(s *Scope, at time.Time) {
	order := func(a, b *Scope) int {
		return cmp.Or(a.QueueEntry.Timer.Compare(b.QueueEntry.Timer), cmp.Compare(a.ID, b.ID))
	}
	if i, found := slices.BinarySearchFunc(a.Timers, s, order); found {
		a.Timers = slices.Delete(a.Timers, i, i+1)
	}
	s.QueueEntry.Timer = at
	if !at.IsZero() {
		i, _ := slices.BinarySearchFunc(a.Timers, s, order)
		a.Timers = slices.Insert(a.Timers, i, s)
	}
}

// Take returns up to n of the clusters that are due.
func (a *PlanQueue) Take(now time.Time, n int) (due []*Scope) {
	if a.freed {
		a.freed = false
		for _, id := range slices.Sorted(maps.Keys(a.Short)) {
			a.Short[id].Wake(now)
		}
	}
	for len(a.Timers) > 0 && !a.Timers[0].QueueEntry.Timer.After(now) {
		a.Timers[0].schedule(now)
		a.SetTimer(a.Timers[0], time.Time{})
	}
	n = min(n, len(a.Due))
	due = a.Due[:n]
	a.Due = a.Due[n:]
	if len(a.Due) == 0 {
		a.Due = nil
		a.PassAt = time.Time{}
	}
	for _, s := range due {
		s.QueueEntry.Phase = Idle
	}
	return due
}

// Forget removes a cluster.
func (a *PlanQueue) Forget(s *Scope) {
	a.SetTimer(s, time.Time{})
	a.Due = slices.DeleteFunc(a.Due, func(o *Scope) bool { return o == s })
	delete(a.Short, s.ID)
	a.Queue.Remove(s)
}
