package pace

import (
	"time"

	"github.com/drover-sh/drover/internal/base/times"
)

// timePerLoad is about five times the CPU time of a step, for each load of its cluster.
const timePerLoad = 16 * time.Microsecond

// Schedule gives the steps of all clusters their times, in the order in which they become due. So the steps take a bounded share of the cores,
// whatever the number of clusters, and none waits for a core with an input that gets old.
type Schedule struct {
	// Cores is the number of cores; 0: no step waits for another.
	Cores int
	// freeAt is the earliest time for the next step.
	freeAt time.Time
}

// book returns the time for a step of a cluster with so many loads.
func (s *Schedule) book(now time.Time, loads int) time.Time {
	if s.Cores == 0 {
		return now
	}
	at := times.Latest(now, s.freeAt)
	s.freeAt = at.Add(time.Duration(loads) * timePerLoad / time.Duration(s.Cores))
	return at
}
