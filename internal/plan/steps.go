package plan

import (
	"math"

	"github.com/drover-sh/drover/internal/plan/model"
)

// The methods in this file divide a saving into steps, so that its new nodes do not wait idle for the drains.

// stepLeft returns Review.Step without the machines whose pods are still to move.
func (c consolidation) stepLeft() int32 {
	if c.in.Review == nil || c.in.Review.Step == 0 {
		return math.MaxInt32
	}
	left := c.in.Review.Step
	for _, h := range c.Hosts[:len(c.Machines)] {
		if h.Reclaiming() && len(h.Machine.Running) > 0 {
			left--
		}
	}
	return max(left, 0)
}

// stepCheck returns a function that reports whether the moves since this call have to be made in steps. A saving that halves the cost of
// half-empty machines is made at once: their pods are packed better together, and each delay costs more than the idle nodes.
func (c consolidation) stepCheck(step int32) func() bool {
	before := len(c.Hosts)
	fullness := map[*model.Host]float64{}
	for _, h := range c.Hosts {
		if !h.Leaving {
			fullness[h] = h.Used()
		}
	}
	return func() bool {
		var vacated, used, launched float64 // costs
		for _, h := range c.Hosts[:before] {
			if share, stayed := fullness[h]; stayed && h.Leaving {
				vacated += h.Cost
				used += share * h.Cost
			}
		}
		for _, h := range c.Hosts[before:] {
			launched += h.Cost
		}
		return len(c.Hosts)-before > int(step) && max(used, launched) > vacated/2
	}
}
