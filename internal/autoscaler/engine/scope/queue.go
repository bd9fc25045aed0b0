package scope

import (
	"maps"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/base/maputil"
)

// Queue has the large clusters that are due, and have no pending pods. They are planned in turn while a core is free. One of them may be
// planned in any case, so that clusters with pending pods cannot starve them.
type Queue struct {
	// Cores is the number of cores; 0: no cluster waits.
	Cores   int
	waiting []queued
	// hasWaited has the large clusters that may be being planned.
	hasWaited map[*Scope]bool
}

type queued struct {
	*Scope
	since time.Time
}

// Admit reports whether a large cluster is planned now. If not, it keeps its place or gets the last one.
func (q *Queue) Admit(now time.Time, s *Scope, hasPending bool) bool {
	if q.Cores == 0 {
		return true
	}
	if hasPending {
		q.begin(s, false)
		return true
	}
	if !slices.ContainsFunc(q.waiting, func(w queued) bool { return w.Scope == s }) {
		q.waiting = append(q.waiting, queued{Scope: s, since: now})
	}
	return false
}

// Due returns since when the cluster waits that Next would return; zero if there is none.
func (q *Queue) Due() time.Time {
	if len(q.waiting) == 0 {
		return time.Time{}
	}
	plans := 0
	fromQueue := false
	for s, waited := range q.hasWaited {
		if usesCore(s) {
			plans++
			fromQueue = fromQueue || waited
		}
	}
	if plans >= q.Cores && fromQueue {
		return time.Time{}
	}
	return q.waiting[0].since
}

// Next returns the cluster whose turn it is; nil if all have to wait.
func (q *Queue) Next() *Scope {
	if q.Due().IsZero() {
		return nil
	}
	s := q.waiting[0].Scope
	q.begin(s, true)
	return s
}

// Remove takes a cluster out of the queue.
func (q *Queue) Remove(s *Scope) {
	q.waiting = slices.DeleteFunc(q.waiting, func(w queued) bool { return w.Scope == s })
}

func (q *Queue) begin(s *Scope, waited bool) {
	q.Remove(s)
	maps.DeleteFunc(q.hasWaited, func(s *Scope, _ bool) bool { return !usesCore(s) })
	maputil.Put(&q.hasWaited, s, waited)
}

// usesCore leaves out the steps that yield, which have their own bound.
func usesCore(s *Scope) bool { return s.QueueEntry.Phase == Planning || s.QueueEntry.Phase == Outdated }
