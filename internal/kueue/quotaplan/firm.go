package quotaplan

import (
	"maps"
	"slices"
	"time"
)

// This file finds the starts that stay valid whatever other queues do, and however early workloads end.
//
// In a StrictFIFO queue, a workload starts when all before it have started, and it fits. If none of those starts later than planned, none
// ends later than planned. So it fits at its planned time, if it needs only quota that no other queue can keep from it.

// guarantee is what the other queues of a cohort leave to one.
type guarantee struct {
	// quotas are the part of its nominal quota that they cannot keep from it.
	quotas map[Cell]Quota
	// reclaimed has the cells in which they preempt its workloads if it borrows.
	reclaimed map[Cell]bool
	// victimsStop is how long their workloads keep its quota after it has preempted them.
	victimsStop time.Duration
	// maySkip is true if its head may fit by borrowing, so that Kueue preempts nothing, and be skipped for the head of another queue.
	maySkip bool
}

// firmStarts returns the firm starts of a StrictFIFO queue. Only its first workloads have one.
func (q *Queue) firmStarts(g guarantee) starts {
	alone := q.alone(g.quotas)
	safe := q.planned()[:q.beforeReclaim(g)]
	alone.queues[0].waiting = safe
	alone.victimsStop = g.victimsStop
	waits, _ := alone.run()
	if len(safe) == 0 || !q.preemptsFor(q.Waiting[0]) {
		return waits
	}
	top := q.Waiting[0].Priority
	alone.queues[0].running = q.without(top)
	alone.queues[0].waiting = slices.DeleteFunc(slices.Clone(safe), func(job *Job) bool { return job.Priority < top })
	preempts, _ := alone.run()
	for job, at := range preempts {
		if at >= waits.of(job) {
			continue
		}
		// Its victims return to the queue, before the lower priorities that wait.
		if g.maySkip {
			maps.DeleteFunc(waits, func(job *Job, _ time.Duration) bool { return job.Priority < top })
			return waits
		}
		alone.victimsStop = max(g.victimsStop, q.longestStopBelow(top))
		withStops, _ := alone.run()
		return withStops
	}
	return waits
}

// beforeReclaim returns how many of the first workloads start before the queue may borrow quota that another one reclaims. The victims of
// that would return to the front of the queue.
func (q *Queue) beforeReclaim(g guarantee) int {
	used := Amounts{}
	for _, r := range q.Running {
		used.add(r.Uses)
	}
	for i, job := range q.planned() {
		for cell := range g.reclaimed {
			if used[cell] > q.Quotas[cell].Nominal {
				return i
			}
		}
		used.add(job.most())
	}
	return len(q.planned())
}

// alone returns the scenario in which the queue has the given quota, and no cohort.
func (q *Queue) alone(quotas map[Cell]Quota) scenario {
	l := stateOf(q)
	l.owner = &QuotaOwner{Quotas: quotas}
	return scenario{tree: newTree(&Cohort{Cohorts: []*QuotaOwner{l.owner}}), queues: []queueState{l}, assign: worstFit, unlimitedLasts: Never}
}

func (c *Cohort) guaranteeOf(q *Queue) guarantee {
	g := guarantee{quotas: map[Cell]Quota{}, reclaimed: map[Cell]bool{}}
	for cell, quota := range q.Quotas {
		borrowsIt := func(other *Queue) bool { return other != q && other.mayBorrow(cell) }
		switch {
		case !slices.ContainsFunc(c.Queues, borrowsIt):
			g.quotas[cell] = Quota{Nominal: quota.Nominal}
		case c.mayOverbook(q, cell):
		case q.Reclaim == ReclaimAny:
			g.quotas[cell] = Quota{Nominal: quota.Nominal}
			for _, other := range c.Queues {
				if borrowsIt(other) {
					g.victimsStop = max(g.victimsStop, other.longestStop())
				}
			}
		case quota.Lending != nil:
			g.quotas[cell] = Quota{Nominal: max(quota.Nominal-*quota.Lending, 0)}
		}
		reservesIt := func(other *Queue) bool { return other != q && other.reserves(cell) }
		g.maySkip = g.maySkip || (q.mayBorrow(cell) && slices.ContainsFunc(c.Queues, reservesIt))
		reclaimsIt := func(other *Queue) bool {
			_, usesIt := other.Quotas[cell]
			return other != q && usesIt && other.Reclaim != ReclaimNever
		}
		if q.mayBorrow(cell) && slices.ContainsFunc(c.Queues, reclaimsIt) {
			g.reclaimed[cell] = true
		}
	}
	return g
}

// mayOverbook reports whether Kueue may reserve the queue's unused quota for the head of a second queue, whose own quota a third one has
// borrowed. The queue's head then fits, so Kueue preempts nothing for it, and yet skips it.
func (c *Cohort) mayOverbook(q *Queue, cell Cell) bool {
	return slices.ContainsFunc(c.Queues, func(second *Queue) bool {
		borrowsIt := func(third *Queue) bool { return third != q && third != second && third.mayBorrow(cell) }
		return second != q && second.reserves(cell) && slices.ContainsFunc(c.Queues, borrowsIt)
	})
}

// longestStop returns the longest time for which a running or waiting workload would keep its quota after a preemption.
func (q *Queue) longestStop() (longest time.Duration) {
	for _, r := range q.Running {
		longest = max(longest, min(r.Stops, r.End))
	}
	for _, job := range q.Waiting {
		longest = max(longest, job.Stops)
	}
	return longest
}

// longestStopBelow is longestStop for the running workloads below a priority.
func (q *Queue) longestStopBelow(priority int32) time.Duration {
	victims := Queue{Running: slices.DeleteFunc(slices.Clone(q.Running), func(r Running) bool { return r.Priority >= priority })}
	return victims.longestStop()
}

// reserves reports whether Kueue may reserve quota in the cell for the queue's head.
func (q *Queue) reserves(cell Cell) bool {
	_, usesIt := q.Quotas[cell]
	return usesIt && q.hasReservation()
}

func (q *Queue) mayBorrow(cell Cell) bool {
	quota, found := q.Quotas[cell]
	return found && (quota.Borrowing == nil || *quota.Borrowing > 0)
}

// preemptsFor reports whether Kueue may preempt a running workload of the queue for the job.
func (q *Queue) preemptsFor(job *Job) bool {
	return q.PreemptsLower && slices.ContainsFunc(q.Running, func(r Running) bool { return r.Priority < job.Priority })
}

// without returns the running workloads that Kueue does not preempt for a priority.
func (q *Queue) without(priority int32) []Running {
	return slices.DeleteFunc(slices.Clone(q.Running), func(r Running) bool { return q.PreemptsLower && r.Priority < priority })
}

// whyNotFirm returns why the first workload of a StrictFIFO queue that has no firm start has none.
func (c *Cohort) whyNotFirm(q *Queue, job *Job) Uncertainty {
	if head := q.Waiting[0]; job.Priority < head.Priority && q.preemptsFor(head) {
		return Preemption
	}
	if slices.Index(q.Waiting, job) >= q.beforeReclaim(c.guaranteeOf(q)) {
		return Borrows
	}
	nominal := q.alone(q.Quotas)
	if withAll, _ := nominal.run(); withAll.of(job) < Never {
		return Lent
	}
	nominal.assign = firstFit
	if asExpected, _ := nominal.run(); asExpected.of(job) < Never {
		return Flavors
	}
	return Borrows
}
