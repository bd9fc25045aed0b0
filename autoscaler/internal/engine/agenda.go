package engine

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/times"
)

// agenda says which clusters are planned when.
type agenda struct {
	// due are the clusters to plan at passAt, because of an input. passAt is zero if there was none.
	due    []*scope
	passAt time.Time
	// timers are the clusters that wait for a deadline, the earliest first.
	timers []*scope
	// short are the clusters that are short of machines. They are planned again when stock was freed.
	short map[string]*scope
	freed bool
}

// turn is a cluster's part of the agenda.
type turn struct {
	// due: it is in agenda.due. planning: it is between Begin and Finish. again: there was an input since Begin.
	due, planning, again bool
	machinesAtBegin      int
	// deadline is the earliest time that a rule has waited for since Begin, and timer the time for which it is in agenda.timers.
	deadline, timer time.Time
}

// stockFreed schedules a pass for the clusters that are short.
func (a *agenda) stockFreed(at time.Time) {
	if len(a.short) > 0 {
		a.freed, a.passAt = true, times.Earliest(a.passAt, at)
	}
}

// setTimer sets the time at which a cluster is due without an input; zero: never.
func (a *agenda) setTimer(s *scope, at time.Time) {
	order := func(a, b *scope) int { return cmp.Or(a.turn.timer.Compare(b.turn.timer), cmp.Compare(a.id, b.id)) }
	if i, found := slices.BinarySearchFunc(a.timers, s, order); found {
		a.timers = slices.Delete(a.timers, i, i+1)
	}
	if s.turn.timer = at; !at.IsZero() {
		i, _ := slices.BinarySearchFunc(a.timers, s, order)
		a.timers = slices.Insert(a.timers, i, s)
	}
}

// take returns up to n of the clusters that are due.
func (a *agenda) take(now time.Time, n int) (due []*scope) {
	if a.freed {
		a.freed = false
		for _, id := range slices.Sorted(maps.Keys(a.short)) {
			a.short[id].wake(now)
		}
	}
	for len(a.timers) > 0 && !a.timers[0].turn.timer.After(now) {
		a.timers[0].wake(now)
		a.setTimer(a.timers[0], time.Time{})
	}
	n = min(n, len(a.due))
	if due, a.due = a.due[:n], a.due[n:]; len(a.due) == 0 {
		a.due, a.passAt = nil, time.Time{}
	}
	for _, s := range due {
		s.turn.due = false
	}
	return due
}

func (a *agenda) forget(s *scope) {
	a.setTimer(s, time.Time{})
	a.due = slices.DeleteFunc(a.due, func(o *scope) bool { return o == s })
	delete(a.short, s.id)
}
