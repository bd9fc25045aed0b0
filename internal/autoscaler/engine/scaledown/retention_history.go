package scaledown

import (
	"slices"
	"time"
)

// idleHistory records when machines of a pool became idle, and how soon the pool needed them again. It makes no difference whether
// an idle machine was used again, or was reclaimed and another one launched. So keeping a machine does not hide the reason to keep it.
type idleHistory struct {
	// idle is how many machines are idle now.
	idle int
	// idlePeriods are sorted by their start.
	idlePeriods []idlePeriod
}

// idlePeriod is a time in which machines that became idle together were not needed.
type idlePeriod struct {
	start time.Time
	// end is when the first of them was needed again. It is valid if needed is above 0.
	end time.Time
	// needed is how many were needed again, and unneeded how many were not, or not yet.
	needed, unneeded int
}

const (
	// lullSpread is the time within which machines count as becoming idle together.
	lullSpread = time.Minute
	// maxLulls and lullMemory bound the history, so that it follows a change of the load.
	maxLulls   = 12
	lullMemory = 2 * time.Hour
	// longestIdlePeriod is the longest idle period through which a machine is kept.
	longestIdlePeriod = 30 * time.Minute
)

// setIdle records how many machines are idle. If there are fewer than before, the others are in use again.
func (h *idleHistory) setIdle(now time.Time, n int, least time.Duration) {
	for ; h.idle > n; h.idle-- {
		h.needed(now, least)
	}
	if n == h.idle {
		return
	}
	if last := len(h.idlePeriods) - 1; last < 0 || h.idlePeriods[last].needed > 0 || now.Sub(h.idlePeriods[last].start) >= lullSpread {
		h.idlePeriods = append(h.idlePeriods[max(0, len(h.idlePeriods)+1-maxLulls):], idlePeriod{start: now})
	}
	h.idlePeriods[len(h.idlePeriods)-1].unneeded += n - h.idle
	h.idle = n
}

// reclaimed records that an idle machine is removed. Its idle period goes on.
func (h *idleHistory) reclaimed() { h.idle = max(h.idle-1, 0) }

// needed records that the pool needs one more machine. That is the one that became idle last. If it was idle for less than the least
// time for which machines are kept anyway, it says nothing about keeping them longer.
func (h *idleHistory) needed(now time.Time, least time.Duration) {
	for i, l := range slices.Backward(h.idlePeriods) {
		if l.unneeded == 0 {
			continue
		}
		l.unneeded--
		if now.Sub(l.start) > least {
			l.needed++
			if l.needed == 1 {
				l.end = now
			}
		}
		h.idlePeriods[i] = l
		if l.needed+l.unneeded == 0 {
			h.idlePeriods = slices.Delete(h.idlePeriods, i, i+1)
		}
		return
	}
}

// forget removes old idle periods, and reports whether nothing is left.
func (h *idleHistory) forget(now time.Time) (empty bool) {
	h.idlePeriods = slices.DeleteFunc(h.idlePeriods, func(l idlePeriod) bool { return now.Sub(l.start) >= lullMemory })
	return len(h.idlePeriods) == 0 && h.idle == 0
}

// keepTerms are what keeping a machine of a pool costs and gains.
type keepTerms struct {
	// least is how long every idle machine is kept.
	least time.Duration
	// launch is the pool's launch time, and worth the idle time that costs as much as a launch does.
	launch, worth time.Duration
}

// best returns how long to keep how many idle machines. It is the time that would have gained most in the recorded idle periods.
// If none would have gained, it returns the least time and no machines.
func (h *idleHistory) best(now time.Time, terms keepTerms) (keep time.Duration, machines int) {
	keep = terms.least
	var most time.Duration
	for _, l := range h.idlePeriods {
		length := l.end.Sub(l.start)
		if l.needed == 0 || length > longestIdlePeriod {
			continue
		}
		// Pods that find a machine start and end earlier by the launch time, so the next idle period may be longer by as much.
		candidate := (length + length/10 + terms.launch).Round(10 * time.Second)
		if gain, n := h.replay(now, candidate, terms); n > 0 && candidate > terms.least && gain > most {
			keep = candidate
			machines = n
			most = gain
		}
	}
	return keep, machines
}

// replay returns what keeping one machine for a time would have gained, as idle time. machines is how many were needed again in that
// time on two separate occasions: a single return of the load is no pattern.
func (h *idleHistory) replay(now time.Time, keep time.Duration, terms keepTerms) (gain time.Duration, machines int) {
	for i, l := range h.idlePeriods {
		length := l.end.Sub(l.start)
		switch {
		case l.needed > 0 && length <= keep:
			gain += terms.worth - (length - terms.least)
			for _, earlier := range h.idlePeriods[:i] {
				if earlier.needed > 0 && earlier.end.Sub(earlier.start) <= keep && !earlier.end.After(l.start) {
					machines = max(machines, min(l.needed, earlier.needed))
				}
			}
		case now.Sub(l.start) >= keep: // a younger idle period may still end in time
			gain -= keep - terms.least
		}
	}
	return gain, machines
}
