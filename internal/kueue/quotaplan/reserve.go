package quotaplan

import (
	"maps"
	"slices"
)

// This file models the quota that Kueue reserves for a blocked head. In each cycle it goes through the heads of the cohort: first those
// within their nominal quota, then by priority, then by time. If a head could only fit by a preemption and has no victims, Kueue counts its
// quota as used for the heads that follow.

// hasReservation reports whether Kueue keeps reserving quota for the queue's blocked head. A BestEffortFIFO queue has its head for only one cycle.
func (q *Queue) hasReservation() bool { return q.Strict && q.Reclaim != ReclaimAny }

// isSkipped reports whether the reservations for other queues leave a moved workload too little quota. m.now must not include it.
func (m *mover) isSkipped(c move) bool {
	own := &c.queue.QuotaOwner
	borrows := m.now.borrows(own, c.uses)
	reserved := usage{tree: m.tree, used: maps.Clone(m.now.used)}
	for _, q := range m.cohort.Queues {
		if q == c.queue || !q.hasReservation() || len(q.Waiting) == 0 {
			continue
		}
		head := q.Waiting[0]
		amounts, headBorrows := m.reservation(q, head)
		isFirst := borrows
		if borrows == headBorrows {
			isFirst = head.Priority > c.job.Priority // a moved workload has the earliest time
		}
		if isFirst {
			reserved.take(&q.QuotaOwner, amounts)
		}
	}
	for cell, amount := range c.uses {
		s := slot{owner: own, cell: cell}
		if reserved.free(s) < min(amount, m.now.free(s)) {
			return true
		}
	}
	return false
}

// reservation returns the most that Kueue reserves for a head, and whether the head borrows with any choice of flavors. Kueue reserves
// nothing for one that fits, or that lacks more than its nominal quota.
func (m *mover) reservation(q *Queue, head *Job) (amounts Amounts, borrows bool) {
	if _, fits := firstFit(m.now, &q.QuotaOwner, head); fits {
		return nil, false
	}
	isOutOfReach := func(o Option) bool {
		for cell, amount := range o.Least {
			if amount > max(q.Quotas[cell].Nominal, m.now.free(slot{owner: &q.QuotaOwner, cell: cell})) {
				return true
			}
		}
		return false
	}
	amounts = Amounts{}
	for _, part := range head.Parts {
		within := slices.DeleteFunc(slices.Clone(part), isOutOfReach)
		if len(within) == 0 {
			return nil, false
		}
		amounts.add(within.most())
		borrows = borrows || !slices.ContainsFunc(within, func(o Option) bool { return !m.now.borrows(&q.QuotaOwner, o.Least) })
	}
	return amounts, borrows
}

// borrowsFromUnordered reports whether a workload borrows in a cell for which workloads without a known order may wait.
func (m *mover) borrowsFromUnordered(c move) bool {
	return m.now.borrows(&c.queue.QuotaOwner, c.uses) && slices.ContainsFunc(m.cohort.Queues, func(q *Queue) bool {
		for cell := range c.uses {
			if _, usesIt := q.Quotas[cell]; usesIt && q.WaitsUnordered {
				return true
			}
		}
		return false
	})
}
