package simulate

import (
	"cmp"
	"container/heap"
	"time"

	"k8s.io/utils/clock"
)

// epoch is the time at which simulations start.
var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// agenda has the virtual time and the tasks that wait for it. Tasks for the same time run in the order in which they were added.
type agenda struct {
	clock.WithTicker // the scheduler's plugins call only Now
	now              time.Time
	tasks            tasks
	added            int
}

// Now implements clock.PassiveClock.
func (a *agenda) Now() time.Time { return a.now }

func (a *agenda) after(d time.Duration, do func()) {
	a.added++
	heap.Push(&a.tasks, task{a.now.Add(d), a.added, do})
}

// advance moves the time to the next task, but no further than the limit.
func (a *agenda) advance(limit time.Time) {
	a.now = limit
	if len(a.tasks) > 0 && a.tasks[0].at.Before(limit) {
		a.now = a.tasks[0].at
	}
}

// runDue runs the tasks for the current time, including those that they add.
func (a *agenda) runDue() {
	for len(a.tasks) > 0 && !a.tasks[0].at.After(a.now) {
		heap.Pop(&a.tasks).(task).do()
	}
}

type task struct {
	at    time.Time
	order int
	do    func()
}

// tasks implements heap.Interface.
type tasks []task

func (t tasks) Len() int      { return len(t) }
func (t tasks) Swap(i, j int) { t[i], t[j] = t[j], t[i] }
func (t *tasks) Push(x any)   { *t = append(*t, x.(task)) }
func (t tasks) Less(i, j int) bool {
	return cmp.Or(t[i].at.Compare(t[j].at), cmp.Compare(t[i].order, t[j].order)) < 0
}

func (t *tasks) Pop() any {
	last := (*t)[len(*t)-1]
	*t = (*t)[:len(*t)-1]
	return last
}
