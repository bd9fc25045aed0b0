package plan

import "math"

// The methods in this file divide a saving into steps, so that its new nodes do not wait idle for the drains.

// leastSaving returns the part of the cluster's cost that the consolidation has to save.
func (c consolidation) leastSaving() float64 {
	const anySaving = 1e-6
	if c.in.Review != nil && c.in.Review.Resume {
		return anySaving
	}
	return minSaving
}

// stepLeft returns Review.Step without the machines whose pods are still to move.
func (c consolidation) stepLeft() int32 {
	if c.in.Review == nil || c.in.Review.Step == 0 {
		return math.MaxInt32
	}
	left := c.in.Review.Step
	for _, h := range c.hosts[:len(c.machines)] {
		if h.reclaiming() && len(h.machine.running) > 0 {
			left--
		}
	}
	return max(left, 0)
}

// stepCheck returns a function that reports whether the moves since this call have to be made in steps. A saving that halves the cost of
// half-empty machines is made at once: their pods are packed better together, and each delay costs more than the idle nodes.
func (c consolidation) stepCheck(step int32) func() bool {
	before := len(c.hosts)
	fullness := map[*host]float64{}
	for _, h := range c.hosts {
		if !h.leaving {
			fullness[h] = h.used()
		}
	}
	return func() bool {
		var vacated, used, launched float64 // costs
		for _, h := range c.hosts[:before] {
			if share, stayed := fullness[h]; stayed && h.leaving {
				vacated += h.cost
				used += share * h.cost
			}
		}
		for _, h := range c.hosts[before:] {
			launched += h.cost
		}
		return len(c.hosts)-before > int(step) && max(used, launched) > vacated/2
	}
}
