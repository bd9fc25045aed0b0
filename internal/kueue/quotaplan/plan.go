package quotaplan

import "time"

// Uncertainty is why a start is not firm.
type Uncertainty int

// The values of Uncertainty.
const (
	// Firm starts are delayed only by a higher priority or a failure.
	Firm Uncertainty = iota
	// NoTimeLimit means that the workload waits for one without a time limit.
	NoTimeLimit
	// BestEffort queues let later workloads overtake.
	BestEffort
	// Borrows means that the workload or an earlier one may need more than the nominal quota of the queue.
	Borrows
	// Lent means that other queues may borrow the quota that it needs, and keep it.
	Lent
	// Flavors means that its pod sets may take each other's flavors.
	Flavors
	// Preemption means that a higher priority is going to preempt workloads, which then come before this one.
	Preemption
)

// Start is when a workload gets its quota.
type Start struct {
	// At is Never if the start is unknown.
	At          time.Duration
	Uncertainty Uncertainty
	// Due is true if the workload is at the head of its queue and fits now, or will be when those before it are admitted.
	Due bool
}

// Plan is the result for a cohort.
type Plan struct {
	// Starts has the first Depth waiting workloads of each queue. It does not rely on any move.
	Starts map[*Job]Start
	// Moves are the workloads that belong at the front of their queues. Together they fit now, and delay no earlier start.
	Moves []*Job
}

// Plan finds the starts and the moves. It does not change the cohort.
func (c *Cohort) Plan() Plan {
	t := newTree(c)
	expected, _ := c.expected(t).run()
	plan := Plan{Starts: map[*Job]Start{}}
	for _, q := range c.Queues {
		c.addStarts(plan.Starts, q, expected)
	}
	plan.Moves = newMover(c, t, expected, plan.Starts).moves()
	return plan
}

// expected is the scenario of the whole cohort.
func (c *Cohort) expected(t tree) scenario {
	s := scenario{tree: t, assign: firstFit, unlimitedLasts: Never}
	for _, q := range c.Queues {
		s.queues = append(s.queues, stateOf(q))
	}
	return s
}

// addStarts gives each workload of a queue its firm start if it has one, and else the expected one.
func (c *Cohort) addStarts(all map[*Job]Start, q *Queue, expected starts) {
	var (
		firm    starts
		earlier Uncertainty
	)
	if q.Strict {
		firm = q.firmStarts(c.guaranteeOf(q))
	}
	for _, job := range q.planned() {
		start := Start{At: expected.of(job), Due: expected.of(job) == 0}
		at, isFirm := firm[job]
		// If other queues use more than there is, as after a quota was lowered, only a preemption gets it back.
		isFirm = isFirm && (start.At <= at || q.Reclaim == ReclaimAny || q.preemptsFor(job) || len(c.Queues) == 1)
		switch {
		case isFirm && earlier == Firm:
			start.At = at
		case start.At == Never:
			start.Uncertainty = NoTimeLimit
		case !q.Strict:
			start.Uncertainty = BestEffort
		case earlier != Firm:
			start.Uncertainty = earlier
		default:
			start.Uncertainty = c.whyNotFirm(q, job)
		}
		earlier = start.Uncertainty
		all[job] = start
	}
}
