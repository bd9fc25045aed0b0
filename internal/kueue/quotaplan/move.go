package quotaplan

import (
	"cmp"
	"slices"
	"time"
)

// This file chooses the workloads that move to the front. It tries each one: it simulates the cohort as if the workload ran, and compares
// the starts.

const (
	// maxSteps bounds the work of the trials in one plan.
	maxSteps = 1_000_000
	// soon is how far ahead an end can still change the flavor that Kueue gives a moved workload.
	soon = 10 * time.Second
)

// mover has the state of the search.
type mover struct {
	cohort *Cohort
	tree   tree
	// expected and starts are those without any move.
	expected starts
	starts   map[*Job]Start
	// earliest has the starts if the workloads without a time limit end at once. They replace the unknown starts.
	earliest starts
	// now has the running and the chosen workloads. least has only the running ones that do not end soon.
	now, least usage
	chosen     []move
	steps      int
}

// move is a workload at the front of its queue, with the most quota that Kueue may give it now.
type move struct {
	queue *Queue
	job   *Job
	uses  Amounts
}

func newMover(c *Cohort, t tree, expected starts, shown map[*Job]Start) *mover {
	m := &mover{cohort: c, tree: t, expected: expected, starts: shown, now: newUsage(t), least: newUsage(t)}
	for _, q := range c.Queues {
		for _, r := range q.Running {
			m.now.take(&q.QuotaOwner, r.Uses)
			if r.End > soon {
				m.least.take(&q.QuotaOwner, r.Uses)
			}
		}
	}
	return m
}

func (m *mover) moves() (jobs []*Job) {
	candidates := m.candidates()
	if len(candidates) > 0 {
		m.earliest, _ = m.withoutUnlimited(m.cohort.expected(m.tree)).run()
	}
	for _, c := range candidates {
		if (m.steps > maxSteps || len(m.chosen) >= Depth) && !c.job.Moved {
			break
		}
		if !m.fitsNow(c) {
			continue
		}
		c.uses = m.mayTake(c)
		if m.isSkipped(c) || m.crowdsOut(c) || m.mayPreempt(c) {
			continue
		}
		if m.borrowsFromUnordered(c) || c.job.Lasts > m.deadline(c) || m.delaysAny(c) {
			continue
		}
		m.now.take(&c.queue.QuotaOwner, c.uses)
		m.chosen = append(m.chosen, c)
		jobs = append(jobs, c.job)
	}
	return jobs
}

// candidates returns the workloads that are at the front already, and then the others, the shortest first. A queue whose head fits has none:
// either Kueue is about to admit it, or it waits for something that the model does not know.
func (m *mover) candidates() (all []move) {
	for _, q := range m.cohort.Queues {
		if !q.Strict || !q.Backfills || len(q.Waiting) == 0 {
			continue
		}
		head := q.Waiting[0]
		for _, job := range q.Waiting[1:] {
			isOpen := job.Movable && job.Priority == head.Priority && job.Lasts < Never
			if isOpen && (job.Moved || !m.starts[head].Due) {
				all = append(all, move{queue: q, job: job})
			}
		}
	}
	slices.SortFunc(all, func(a, b move) int {
		if a.job.Moved != b.job.Moved {
			if a.job.Moved {
				return -1
			}
			return 1
		}
		return cmp.Or(cmp.Compare(b.job.Priority, a.job.Priority), cmp.Compare(a.job.Lasts, b.job.Lasts), cmp.Compare(a.job.Rank, b.job.Rank))
	})
	return all
}

// fitsNow reports whether all pods of the workload fit, whichever flavors its first parts get.
func (m *mover) fitsNow(c move) bool {
	taken := Amounts{}
	for _, part := range c.job.Parts {
		if !slices.ContainsFunc(part, func(o Option) bool { return m.now.fits(&c.queue.QuotaOwner, o.All, taken) }) {
			return false
		}
		taken.add(m.open(c.queue, part).most())
	}
	return true
}

// crowdsOut reports whether a workload that was chosen may not fit if Kueue admits this one first. Kueue takes them in any order.
func (m *mover) crowdsOut(c move) bool {
	m.now.take(&c.queue.QuotaOwner, c.uses)
	defer m.now.release(&c.queue.QuotaOwner, c.uses)
	return slices.ContainsFunc(m.chosen, func(other move) bool {
		m.now.release(&other.queue.QuotaOwner, other.uses)
		defer m.now.take(&other.queue.QuotaOwner, other.uses)
		return !m.fitsNow(other) || m.isSkipped(other)
	})
}

// mayTake returns the most quota that Kueue may give the workload now.
func (m *mover) mayTake(c move) Amounts {
	uses := Amounts{}
	for _, part := range c.job.Parts {
		uses.add(m.open(c.queue, part).most())
	}
	return uses
}

// open returns the options among which Kueue chooses now.
func (m *mover) open(q *Queue, part Part) Part {
	return slices.DeleteFunc(slices.Clone(part), func(o Option) bool { return !m.least.fits(&q.QuotaOwner, o.Least, nil) })
}

// mayPreempt reports whether Kueue might preempt for the workload at the front, although the model has room for it.
func (m *mover) mayPreempt(c move) bool {
	hasChoice := slices.ContainsFunc(c.job.Parts, func(p Part) bool { return len(p) > 1 })
	mayNeedVictims := c.job.Inexact || (hasChoice && c.queue.PreemptsFirst)
	return mayNeedVictims && (c.queue.preemptsFor(c.job) || m.reclaimsFor(c.queue, c.job))
}

// reclaimsFor reports whether Kueue may preempt a workload of another queue for the job.
func (m *mover) reclaimsFor(q *Queue, job *Job) bool {
	for _, other := range m.cohort.Queues {
		for _, r := range other.Running {
			allowed := q.Reclaim == ReclaimAny || (q.Reclaim == ReclaimLowerPriority && r.Priority < job.Priority)
			if other != q && allowed && m.isBorrowed(other, r.Uses) {
				return true
			}
		}
	}
	return false
}

// isBorrowed reports whether a queue uses more than its nominal quota in one of the cells.
func (m *mover) isBorrowed(q *Queue, cells Amounts) bool {
	for cell := range cells {
		if m.now.used[slot{owner: &q.QuotaOwner, cell: cell}] > q.Quotas[cell].Nominal {
			return true
		}
	}
	return false
}

// deadline returns when the workload has to have ended, for the effects that a simulation does not show.
func (m *mover) deadline(c move) time.Duration {
	q := c.queue
	planned := q.planned()
	place := slices.Index(planned, c.job)
	deadline := Never
	if place < 0 {
		// The workloads that have no start come after the last one that has.
		deadline = m.lowerBound(planned[len(planned)-1])
		place = len(planned)
	}
	// From the first inexact workload on, it is unknown what is left.
	if i := slices.IndexFunc(planned[:place], func(job *Job) bool { return job.Inexact }); i >= 0 {
		deadline = min(deadline, m.lowerBound(planned[i]))
	}
	if c.job.Inexact {
		deadline = min(deadline, m.lowerBound(planned[0]))
	}
	// If the workload still ran when the head preempts, there might be more victims.
	if c.uses.overlaps(planned[0].most()) {
		deadline = min(deadline, m.preemptsAt(q))
	}
	return deadline
}

// lowerBound returns the expected start of a workload, or the earliest one if that is unknown.
func (m *mover) lowerBound(job *Job) time.Duration {
	if at, known := m.expected[job]; known {
		return at
	}
	return m.earliest[job]
}

// preemptsAt returns when Kueue is expected to preempt for the head of a queue; Never if it is not.
func (m *mover) preemptsAt(q *Queue) time.Duration {
	head := q.Waiting[0]
	var scenarios []scenario
	if q.preemptsFor(head) {
		scenarios = append(scenarios, m.cohort.expected(m.tree))
	}
	if m.reclaimsFor(q, head) {
		scenarios = append(scenarios, q.alone(q.Quotas))
	}
	at := Never
	for _, s := range scenarios {
		for i := range s.queues {
			if l := &s.queues[i]; slices.Contains(l.waiting, head) {
				l.running = q.without(head.Priority)
				l.waiting = l.waiting[:1]
			}
		}
		at = min(at, m.run(s).of(head))
	}
	if at == m.expected.of(head) {
		return Never
	}
	return at
}

// delaysAny reports whether the workload, together with those that were chosen, makes a start later that it has to respect.
func (m *mover) delaysAny(c move) bool {
	moves := append(slices.Clone(m.chosen), c)
	isMoved := func(job *Job) bool {
		return slices.ContainsFunc(moves, func(other move) bool { return other.job == job })
	}
	trial := m.cohort.expected(m.tree)
	for i, q := range m.cohort.Queues {
		trial.queues[i].running = withMoves(q, moves)
		trial.queues[i].waiting = slices.DeleteFunc(slices.Clone(q.planned()), isMoved)
	}
	known, unknown := m.protected(c, trial.queues)
	if isLater(known, m.run(trial), m.expected) {
		return true
	}
	if len(unknown) > 0 && isLater(unknown, m.run(m.withoutUnlimited(trial)), m.earliest) {
		return true
	}
	own := *c.queue
	own.Running = withMoves(c.queue, moves)
	own.Waiting = slices.DeleteFunc(slices.Clone(own.planned()), isMoved)
	firm := own.firmStarts(m.cohort.guaranteeOf(c.queue))
	return slices.ContainsFunc(own.Waiting, func(job *Job) bool { return m.starts[job].Uncertainty == Firm && firm.of(job) > m.starts[job].At })
}

// withMoves returns the workloads that run in a queue after the moves.
func withMoves(q *Queue, moves []move) []Running {
	running := slices.Clone(q.Running)
	for _, c := range moves {
		if c.queue == q {
			running = append(running, Running{Uses: c.uses, Priority: c.job.Priority, End: c.job.Lasts, Stops: c.job.Stops})
		}
	}
	return running
}

// protected returns the workloads whose starts a move has to respect, those with an expected start and those without. They are the earlier
// ones. If the move borrows, they are also all of other queues. If it does not, an unknown start in another queue does not count.
func (m *mover) protected(c move, queues []queueState) (known, unknown []*Job) {
	borrows := m.now.borrows(&c.queue.QuotaOwner, c.uses)
	for _, l := range queues {
		isOwn := l.owner == &c.queue.QuotaOwner
		for _, job := range l.waiting {
			isEarlier := job.Rank < c.job.Rank
			lends := borrows && !isOwn
			fitsNow := !isOwn && m.expected.of(job) == 0 // it might preempt if it lost that quota
			switch hasStart := m.expected.of(job) < Never; {
			case hasStart && (isEarlier || lends || fitsNow):
				known = append(known, job)
			case lends || (isEarlier && isOwn):
				unknown = append(unknown, job)
			}
		}
	}
	return known, unknown
}

func isLater(jobs []*Job, now, before starts) bool {
	return slices.ContainsFunc(jobs, func(job *Job) bool { return now.of(job) > before.of(job) })
}

// withoutUnlimited returns the scenario in which the workloads without a time limit end at once, and no known start is earlier for that.
func (m *mover) withoutUnlimited(s scenario) scenario {
	s.unlimitedLasts = time.Second
	s.notBefore = m.expected
	return s
}

func (m *mover) run(s scenario) starts {
	result, steps := s.run()
	m.steps += steps
	return result
}
