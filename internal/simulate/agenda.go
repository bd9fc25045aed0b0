package simulate

import (
	"cmp"
	"time"

	"k8s.io/utils/clock"
	"k8s.io/utils/third_party/forked/golang/btree"
)

// epoch is the time at which simulations start.
var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// agenda has the virtual time and the tasks that wait for it. Tasks for the same time run in the order in which they were added.
type agenda struct {
	clock.WithTicker // the scheduler's plugins call only Now
	now              time.Time
	tasks            *btree.BTree[task]
	added            int
}

type task struct {
	at    time.Time
	order int
	do    func()
}

func newAgenda() *agenda {
	const degree = 16
	return &agenda{now: epoch, tasks: btree.New(degree, func(a, b task) bool { return cmp.Or(a.at.Compare(b.at), a.order-b.order) < 0 })}
}

// Now implements clock.PassiveClock.
func (a *agenda) Now() time.Time { return a.now }

func (a *agenda) after(d time.Duration, do func()) {
	a.added++
	a.tasks.ReplaceOrInsert(task{at: a.now.Add(d), order: a.added, do: do})
}

// every runs a task now, and then after each period.
func (a *agenda) every(period time.Duration, do func()) {
	var run func()
	run = func() {
		do()
		a.after(period, run)
	}
	a.after(0, run)
}

// next returns the time of the next task, but no later one than the limit.
func (a *agenda) next(limit time.Time) time.Time {
	if next, ok := a.tasks.Min(); ok && next.at.Before(limit) {
		return next.at
	}
	return limit
}

// advance moves the time to the next task, but no further than the limit.
func (a *agenda) advance(limit time.Time) { a.now = a.next(limit) }

// runDue runs the tasks for the current time, including those that they add.
func (a *agenda) runDue() {
	for next, ok := a.tasks.Min(); ok && !next.at.After(a.now); next, ok = a.tasks.Min() {
		a.tasks.DeleteMin()
		next.do()
	}
}
