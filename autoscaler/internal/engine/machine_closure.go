package engine

import (
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/times"
)

// closure is whether a machine is closed, so that it gets no new pods.
type closure struct {
	// Closed: the feed lists the machine as closed. TurnSince is the start of its last turn, in which it may also be open at times.
	Closed    bool
	TurnSince time.Time
	// openedAt is when Closed last ended, and spreadAt when a spread last needed the machine.
	openedAt, spreadAt time.Time
	// lastTurnAt is TurnSince after the pause.
	lastTurnAt time.Time
	turnover   turnover
}

// turnover measures how fast the pods that hold a machine end. It is not stored.
type turnover struct {
	since time.Time
	pods  int32
	// rounds grows by 1 when as many pods have ended as run at a time.
	rounds float64
}

func (t *turnover) follow(now time.Time, pods int32) {
	t.since = times.Earliest(t.since, now)
	if pods < t.pods {
		t.rounds += float64(t.pods-pods) / float64(t.pods)
	}
	t.pods = pods
}

func (t *turnover) secondsPerRound(now time.Time) float64 {
	return now.Sub(t.since).Seconds() / max(t.rounds, 1)
}
