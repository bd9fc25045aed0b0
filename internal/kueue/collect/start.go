package collect

import (
	"time"

	"github.com/drover-sh/drover/internal/kueue/timeline"
)

// Basis is what a start follows from.
type Basis int

const (
	// NoLimits is the basis of an unknown start, and of one that only waits for a launch.
	NoLimits Basis = iota
	// TimeLimits is the basis of a start that follows from the time limits of the pods for whose room the workload waits.
	TimeLimits
)

// Protection says whether other workloads can delay a start.
type Protection int

// The values of Protection.
const (
	MayBeOvertaken Protection = iota
	Protected
)

// Start is the start that a waiting workload is shown. It outlasts a pass.
type Start struct {
	timeline.Estimate
	Protection Protection
}

// Update applies the result of a pass. Only a protected start outlasts passes that do not confirm it.
func (s *Start) Update(slot timeline.Slot, found bool, now time.Time) {
	var grace time.Duration
	if s.Protection == Protected {
		grace = timeline.Grace
	}
	s.Estimate.Update(slot, found, now, grace)
}

// LendsUntil returns until when other workloads may use what is collected; zero: not at all.
func (s *Start) LendsUntil(strictFIFO bool) time.Time {
	if strictFIFO {
		return time.Time{}
	}
	return s.Free
}

// YieldsTo reports whether a workload leaves its place for one with another start. That has to be much earlier, as it loses what it has
// collected.
func (s *Start) YieldsTo(other timeline.Estimate) bool {
	return s.By.Sub(other.By) >= timeline.Grace
}
