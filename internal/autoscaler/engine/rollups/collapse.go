package rollups

import (
	"fmt"
	"time"
)

// level is a size of the demand that was valid until end.
type level struct {
	end  time.Time
	pods int64
}

// demandHistory detects a collapse of the demand: reclaims are held while the demand is less than a fraction of the largest
// within the last CollapseHold. This does not depend on how often roll-ups arrive or in how many steps the demand falls. The
// end of a large job delays reclaims by CollapseHold at most.
type demandHistory struct {
	current int64
	// past levels, with decreasing size and increasing end.
	past []level
}

func (h *demandHistory) set(now time.Time, pods int64) {
	if pods != h.current {
		h.push(level{end: now, pods: h.current})
		h.current = pods
	}
}

func (h *demandHistory) push(l level) {
	for n := len(h.past); n > 0 && h.past[n-1].pods <= l.pods; n-- {
		h.past = h.past[:n-1]
	}
	h.past = append(h.past, l)
}

// collapsed returns why reclaims are held, and until when; empty if they are not.
func (h *demandHistory) collapsed(now time.Time, hold time.Duration, fraction float64) (reason string, again time.Time) {
	for len(h.past) > 0 && !h.past[0].end.Add(hold).After(now) {
		h.past = h.past[1:]
	}
	if len(h.past) == 0 {
		return "", time.Time{}
	}
	peak := h.past[0].pods
	again = h.past[0].end.Add(hold)
	if float64(h.current) < (1-fraction)*float64(peak) || (h.current == 0 && peak > 0) {
		return fmt.Sprintf("the demand fell from %d to %d pods; no node is removed until %s",
			peak, h.current, again.UTC().Format(time.TimeOnly)), again
	}
	return "", time.Time{}
}

// AssumePast records that the demand was so many pods until now.
func (d *Demand) AssumePast(now time.Time, pods int64) { d.history.push(level{end: now, pods: pods}) }

// Collapsed returns why a collapse of the demand holds reclaims, and until when; empty if it does not.
func (d *Demand) Collapsed(now time.Time) (reason string, until time.Time) {
	return d.history.collapsed(now, d.Policy.CollapseHold, d.Policy.CollapseFraction)
}
