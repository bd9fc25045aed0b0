package machine

import (
	"time"

	"github.com/drover-sh/drover/internal/base/timeutil"
)

// Closure is when a machine was closed.
type Closure struct {
	// TurnSince is the start of its last turn, in which it may also be open at times.
	TurnSince time.Time
	// OpenedAt is when Closed last ended, and SpreadAt when a spread last needed the machine.
	OpenedAt, SpreadAt time.Time
	// LastTurnAt is TurnSince after the pause.
	LastTurnAt time.Time
	Oversize   Oversize
	Turnover   Turnover
}

// Oversize is the state of a machine that may be closed for a saving. It is not stored.
type Oversize struct {
	// ClosedAt is when it was last closed.
	ClosedAt time.Time
	// Since is when it became oversized, or when a closing was last given up. It is zero while it is not oversized.
	Since time.Time
	// Delay is how long it has to be oversized before it is closed. It is 0 until a closing has been in vain.
	Delay time.Duration
	// OldestJob is when its oldest Job started. It is zero if the last roll-up shows no Job, or has no survey.
	OldestJob time.Time
	// LongestRun is the longest measured run time of a Job. Only the oldest Job is measured, when it ends.
	LongestRun time.Duration
}

// FollowOldestJob records when the oldest Job began. If that is later than before, or zero, the previous one has ended.
func (o *Oversize) FollowOldestJob(now, began time.Time) {
	hasEnded := !o.OldestJob.IsZero() && (began.IsZero() || began.After(o.OldestJob))
	if hasEnded {
		o.LongestRun = max(o.LongestRun, now.Sub(o.OldestJob))
	}
	o.OldestJob = began
}

// Turnover measures how fast the pods that hold a machine end. It is not stored.
type Turnover struct {
	since time.Time
	pods  int32
	// Rounds grows by 1 when as many pods have ended as run at a time.
	Rounds float64
}

// Follow records how many pods hold the machine now.
func (t *Turnover) Follow(now time.Time, pods int32) {
	t.since = timeutil.Earliest(t.since, now)
	if pods < t.pods {
		t.Rounds += float64(t.pods-pods) / float64(t.pods)
	}
	t.pods = pods
}

// SecondsPerRound returns about how long one of these pods runs.
func (t Turnover) SecondsPerRound(now time.Time) float64 {
	return now.Sub(t.since).Seconds() / max(t.Rounds, 1)
}
