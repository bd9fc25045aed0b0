package timeline

import (
	"cmp"
	"time"
)

const (
	// Admission is allowed from a decision until Kueue admits the workload, which is when its time limit begins to run.
	Admission = 10 * time.Second
	// margin is allowed for Kueue to end the workloads before one, to admit it, and for its pods to get their nodes.
	margin = 30 * time.Second
	// step is the least by which a shown time becomes earlier, as each change is a write.
	step = time.Minute
	// settle is how long an earlier start has to last.
	settle = 10 * time.Second
)

// LaunchBound returns how long a launch takes at most, if it usually takes some time.
func LaunchBound(usual time.Duration) time.Duration { return usual + usual/4 }

// Estimate is the start that a waiting workload is shown. It outlasts a pass, and the zero value is none.
type Estimate struct {
	// By is the shown time. Until Free, others may use the workload's idle machines without delaying it.
	By, Free time.Time
	// shownFree is the Free on which By rests.
	shownFree time.Time
	// unconfirmedSince is since when no pass has confirmed the start. earlierSince is since when all passes have found a much earlier start.
	// Each is zero if it does not apply to the last pass.
	unconfirmedSince, earlierSince time.Time
}

// Exists reports whether there is an estimate.
func (e *Estimate) Exists() bool { return !e.By.IsZero() }

// Grace is how long a shown start usually outlasts passes that do not confirm it.
const Grace = time.Minute

// Update applies the result of a pass. For a moment, a machine that is launched or returned may be in no list, or in two. So a later start
// counts only when it has lasted for the grace period, and an earlier one after settle. Backfill never relies on a later time than the shown
// one.
func (e *Estimate) Update(slot Slot, found bool, now time.Time, grace time.Duration) {
	fresh := Estimate{By: slot.Start.Add(margin).Truncate(time.Second), Free: slot.Free, shownFree: slot.Free}
	confirmed := found && !slot.Start.After(e.By)
	e.unconfirmedSince = since(e.unconfirmedSince, !confirmed, now)
	e.earlierSince = since(e.earlierSince, confirmed && e.By.Sub(fresh.By) >= step, now)
	switch {
	case !e.earlierSince.IsZero() && now.Sub(e.earlierSince) >= min(settle, grace):
		*e = fresh
	case confirmed && now.Before(e.By):
		e.Free = e.shownFree
		if slot.Free.Before(e.Free) {
			e.Free = slot.Free
		}
	case now.Before(e.By) && now.Sub(e.unconfirmedSince) < grace: // the shown start stays for now
	case found && now.Before(fresh.By):
		*e = fresh
	default:
		*e = Estimate{}
	}
}

// since returns since when something has been true; zero if it is not.
func since(before time.Time, isTrue bool, now time.Time) time.Time {
	if !isTrue {
		return time.Time{}
	}
	return cmp.Or(before, now)
}

// Starts describes the estimate.
func (e *Estimate) Starts() string {
	return "it starts by " + Format(e.By) + " unless a higher priority arrives"
}

// Unless describes a start that other workloads can delay.
func (e *Estimate) Unless(others string) string {
	return Unknown(others) + " (if none does: " + Format(e.By) + ")"
}

// NoSlot is why a start is unknown if Earliest has found none.
const NoSlot = "a job before it has no time limit, is slow to stop, or may run for over a week"

// Unknown describes that no start can be shown.
func Unknown(why string) string { return "its start is unknown, as " + why }

// Format returns a time for messages.
func Format(t time.Time) string { return t.UTC().Format(time.RFC3339) }
