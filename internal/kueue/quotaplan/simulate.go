package quotaplan

import (
	"cmp"
	"slices"
	"time"
)

// This file plays what Kueue does if no workload arrives, and each one lasts for its time limit.

// scenario is the input of one simulation.
type scenario struct {
	tree   tree
	queues []queueState
	assign assigner
	// notBefore delays workloads.
	notBefore starts
	// unlimitedLasts is how long a workload without a time limit lasts.
	unlimitedLasts time.Duration
	// victimsStop lies between the moment at which a workload fits and its start. No other workload starts meanwhile.
	victimsStop time.Duration
}

// queueState is a queue in a scenario.
type queueState struct {
	owner   *QuotaOwner
	strict  bool
	running []Running
	waiting []*Job
}

func stateOf(q *Queue) queueState {
	return queueState{owner: &q.QuotaOwner, strict: q.Strict, running: q.Running, waiting: q.planned()}
}

// starts has the workloads that start.
type starts map[*Job]time.Duration

func (s starts) of(job *Job) time.Duration {
	if at, found := s[job]; found {
		return at
	}
	return Never
}

// release is the end of a workload.
type release struct {
	at      time.Duration
	owner   *QuotaOwner
	amounts Amounts
}

// simulation is the state of a scenario at one moment.
type simulation struct {
	scenario
	now time.Duration
	// lastStart is the start of the workload that was admitted last.
	lastStart time.Duration
	usage     usage
	// releases are sorted by time.
	releases []release
	starts   starts
	// steps counts the attempts to fit a workload, and the releases.
	steps int
}

// run returns the starts, and how many steps that took.
func (s scenario) run() (starts, int) {
	sim := &simulation{scenario: s, usage: newUsage(s.tree), starts: starts{}}
	sim.queues = slices.Clone(s.queues)
	for i := range sim.queues {
		l := &sim.queues[i]
		l.waiting = slices.Clone(l.waiting)
		for _, r := range l.running {
			sim.usage.take(l.owner, r.Uses)
			sim.releases = append(sim.releases, release{at: s.limited(r.End), owner: l.owner, amounts: r.Uses})
		}
	}
	for _, at := range s.notBefore {
		sim.releases = append(sim.releases, release{at: at})
	}
	slices.SortFunc(sim.releases, func(a, b release) int { return cmp.Compare(a.at, b.at) })
	sim.steps = len(sim.releases)
	for {
		for sim.admitNext() {
		}
		if !sim.advance() {
			return sim.starts, sim.steps
		}
	}
}

func (s *scenario) limited(d time.Duration) time.Duration {
	if d == Never {
		return s.unlimitedLasts
	}
	return d
}

// advance goes to the next end of a workload, and reports whether more workloads may start.
func (s *simulation) advance() bool {
	waits := slices.ContainsFunc(s.queues, func(l queueState) bool { return len(l.waiting) > 0 })
	if !waits || len(s.releases) == 0 || s.releases[0].at == Never {
		return false
	}
	s.now = s.releases[0].at
	for len(s.releases) > 0 && s.releases[0].at == s.now {
		s.usage.release(s.releases[0].owner, s.releases[0].amounts)
		s.releases = s.releases[1:]
	}
	return true
}

// nominee is the first workload of a queue that fits.
type nominee struct {
	queue   *queueState
	job     *Job
	amounts Amounts
	borrows bool
}

// admitNext admits one workload, and reports whether one fits. As in Kueue, a workload within its nominal quota comes before one that borrows.
func (s *simulation) admitNext() bool {
	if s.now < s.lastStart {
		return false
	}
	var best *nominee
	for i := range s.queues {
		if n := s.nominate(&s.queues[i]); n != nil && (best == nil || n.precedes(best)) {
			best = n
		}
	}
	if best == nil {
		return false
	}
	best.queue.waiting = slices.DeleteFunc(best.queue.waiting, func(job *Job) bool { return job == best.job })
	s.lastStart = after(s.now, s.victimsStop)
	s.starts[best.job] = s.lastStart
	s.usage.take(best.queue.owner, best.amounts)
	s.add(release{at: after(s.lastStart, s.limited(best.job.Lasts)), owner: best.queue.owner, amounts: best.amounts})
	if s.lastStart > s.now {
		s.add(release{at: s.lastStart})
	}
	return true
}

func (s *simulation) add(end release) {
	i, _ := slices.BinarySearchFunc(s.releases, end.at, func(r release, at time.Duration) int { return cmp.Compare(r.at, at) })
	s.releases = slices.Insert(s.releases, i, end)
}

func (s *simulation) nominate(l *queueState) *nominee {
	for _, job := range l.waiting {
		s.steps++
		amounts, fits := s.assign(s.usage, l.owner, job)
		if fits && s.notBefore[job] <= s.now {
			return &nominee{queue: l, job: job, amounts: amounts, borrows: s.usage.borrows(l.owner, amounts)}
		}
		if l.strict {
			break
		}
	}
	return nil
}

func (n *nominee) precedes(other *nominee) bool {
	if n.borrows != other.borrows {
		return other.borrows
	}
	return n.job.Rank < other.job.Rank
}
