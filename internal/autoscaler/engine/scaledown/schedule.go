package scaledown

import (
	"time"

	"github.com/drover-sh/drover/internal/base/timeutil"
)

const (
	// timePerLoad is about five times the CPU time of a step, for each load of its cluster.
	timePerLoad = 16 * time.Microsecond
	// A pass that begins late by overloadDelay shows that the cores are in use. No step is taken for overloadPause then.
	overloadDelay = 500 * time.Millisecond
	overloadPause = 10 * time.Second
)

// Schedule gives the steps of all clusters their times, in the order in which they become due. So the steps take a bounded share of the cores,
// whatever the number of clusters, and none waits for a core with an input that gets old.
type Schedule struct {
	// Cores is the number of cores; 0: no step waits for another.
	Cores int
	// freeAt is the earliest time for the next step.
	freeAt time.Time
	// overloadedUntil is the end of the last overloadPause.
	overloadedUntil time.Time
}

// PassBegins records when a pass begins that was due at a time.
func (s *Schedule) PassBegins(now, due time.Time) {
	if s.Cores > 0 && !due.IsZero() && now.Sub(due) >= overloadDelay {
		s.overloadedUntil = now.Add(overloadPause)
	}
}

// cancels reports whether a step that has the time at needs a new one.
func (s *Schedule) cancels(now, at time.Time) bool {
	return !now.Before(at) && now.Before(s.overloadedUntil)
}

// book returns the time for a step of a cluster with so many loads. One that moves pods takes no turn. In an overload it asks again after each
// overloadPause, and would put off all other steps for hours.
func (s *Schedule) book(now time.Time, loads int, moves bool) time.Time {
	earliest := timeutil.Latest(now, s.overloadedUntil)
	if s.Cores == 0 || moves {
		return earliest
	}
	at := timeutil.Latest(earliest, s.freeAt)
	s.freeAt = at.Add(time.Duration(loads) * timePerLoad / time.Duration(s.Cores))
	return at
}
