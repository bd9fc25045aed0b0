package day

import (
	"errors"
	"fmt"
	"math"

	"github.com/drover-sh/drover/internal/simulate"
)

// Summary has the figures of several days.
type Summary struct {
	// BillRatio is the mean of the bill over its lower bound. Lowest and Highest are its range.
	BillRatio, Lowest, Highest float64
	// Evictions and Launches are means.
	Evictions, Launches float64
	Harm                Harm
}

// Harm has the sums of those figures of simulate.Result that must be 0.
type Harm struct {
	Pending, EvictionsOfJobs, ExcessEvictions, NodesKilled int
	OutageSeconds                                          float64
}

func (h Harm) String() string {
	if h == (Harm{}) {
		return "none"
	}
	return fmt.Sprintf("%d pending pods, %d evictions of Jobs, %d excess evictions, %d killed nodes, %g s of outage",
		h.Pending, h.EvictionsOfJobs, h.ExcessEvictions, h.NodesKilled, h.OutageSeconds)
}

// Summarize needs at least one result.
func Summarize(results ...*simulate.Result) Summary {
	s := Summary{Lowest: math.Inf(1)}
	for _, r := range results {
		ratio := r.CostTotal / r.BoundTotal
		s.BillRatio += ratio
		s.Lowest = min(s.Lowest, ratio)
		s.Highest = max(s.Highest, ratio)
		s.Evictions += float64(r.Evictions)
		s.Launches += float64(r.Launches)
		s.Harm.Pending += r.Pending
		s.Harm.EvictionsOfJobs += r.EvictionsOfJobs
		s.Harm.ExcessEvictions += r.ExcessEvictions
		s.Harm.NodesKilled += r.NodesKilled
		s.Harm.OutageSeconds += r.OutageSeconds
	}
	days := float64(len(results))
	s.BillRatio /= days
	s.Evictions /= days
	s.Launches /= days
	return s
}

// Check returns an error that names each exceeded limit.
func (s Summary) Check(shape Shape, scheduler Scheduler) error {
	var errs []error
	if s.BillRatio > shape.maxBillRatio[scheduler] {
		errs = append(errs, fmt.Errorf("the bill is %.3f times the bound, want at most %.2f", s.BillRatio, shape.maxBillRatio[scheduler]))
	}
	if s.Evictions > shape.maxEvictions {
		errs = append(errs, fmt.Errorf("%.1f evictions in a day on average, want at most %.0f", s.Evictions, shape.maxEvictions))
	}
	if s.Harm != (Harm{}) {
		errs = append(errs, fmt.Errorf("%s, want no harm", s.Harm))
	}
	return errors.Join(errs...)
}
