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
	lines  []line
	assign assigner
	// notBefore delays workloads.
	notBefore starts
	// limitless is how long a workload without a time limit lasts.
	limitless time.Duration
	// victimsStop lies between the moment at which a workload fits and its start. No other workload starts meanwhile.
	victimsStop time.Duration
}

// line is a queue in a scenario.
type line struct {
	holder  *Holder
	strict  bool
	running []Running
	waiting []*Job
}

func lineOf(q *Queue) line {
	return line{holder: &q.Holder, strict: q.Strict, running: q.Running, waiting: q.planned()}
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
	holder  *Holder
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
	sim.lines = slices.Clone(s.lines)
	for i := range sim.lines {
		l := &sim.lines[i]
		l.waiting = slices.Clone(l.waiting)
		for _, r := range l.running {
			sim.usage.take(l.holder, r.Uses)
			sim.releases = append(sim.releases, release{at: s.limited(r.End), holder: l.holder, amounts: r.Uses})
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
		return s.limitless
	}
	return d
}

// advance goes to the next end of a workload, and reports whether more workloads may start.
func (s *simulation) advance() bool {
	waits := slices.ContainsFunc(s.lines, func(l line) bool { return len(l.waiting) > 0 })
	if !waits || len(s.releases) == 0 || s.releases[0].at == Never {
		return false
	}
	s.now = s.releases[0].at
	for len(s.releases) > 0 && s.releases[0].at == s.now {
		s.usage.release(s.releases[0].holder, s.releases[0].amounts)
		s.releases = s.releases[1:]
	}
	return true
}

// nominee is the first workload of a line that fits.
type nominee struct {
	line    *line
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
	for i := range s.lines {
		if n := s.nominate(&s.lines[i]); n != nil && (best == nil || n.precedes(best)) {
			best = n
		}
	}
	if best == nil {
		return false
	}
	best.line.waiting = slices.DeleteFunc(best.line.waiting, func(job *Job) bool { return job == best.job })
	s.lastStart = after(s.now, s.victimsStop)
	s.starts[best.job] = s.lastStart
	s.usage.take(best.line.holder, best.amounts)
	s.add(release{at: after(s.lastStart, s.limited(best.job.Lasts)), holder: best.line.holder, amounts: best.amounts})
	if s.lastStart > s.now {
		s.add(release{at: s.lastStart})
	}
	return true
}

func (s *simulation) add(end release) {
	i, _ := slices.BinarySearchFunc(s.releases, end.at, func(r release, at time.Duration) int { return cmp.Compare(r.at, at) })
	s.releases = slices.Insert(s.releases, i, end)
}

func (s *simulation) nominate(l *line) *nominee {
	for _, job := range l.waiting {
		s.steps++
		amounts, fits := s.assign(s.usage, l.holder, job)
		if fits && s.notBefore[job] <= s.now {
			return &nominee{line: l, job: job, amounts: amounts, borrows: s.usage.borrows(l.holder, amounts)}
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
