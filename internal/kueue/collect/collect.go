// Package collect decides whether a workload collects: whether it keeps the capacity that becomes free from later workloads, until it has
// enough. Otherwise small workloads could overtake a large one for ever. The package also decides for how long, which of several places is
// best, and until when others may borrow that capacity.
//
// The admission check and the dispatcher call it. They find out where the pods would fit, and take the capacity in package ledger. This
// package knows no nodes, and does no I/O. Start reading at Workload.HasTurn.
package collect

import (
	"math"
	"time"

	"github.com/drover-sh/drover/internal/base/backoff"
)

// Policy has the times of collecting.
type Policy struct {
	// after is the age from which a workload collects.
	after time.Duration
	// firstTurn doubles with each turn, so that it outlasts long jobs. extension is added to each.
	firstTurn, extension time.Duration
	// pause follows each turn. With pausesAsLong, the pause is as long as the turn instead.
	pause        time.Duration
	pausesAsLong bool
}

func (p Policy) pauseAfter(turn time.Duration) time.Duration {
	if p.pausesAsLong {
		return turn
	}
	return p.pause
}

const longestTurn = 7 * 24 * time.Hour

// OfCheck returns the policy of the admission check. Its turn begins with the quota, so it is longer by the wait before collecting.
func OfCheck(after, pause time.Duration) Policy {
	return Policy{after: after, firstTurn: 6 * time.Hour, extension: after, pause: pause}
}

// OfDispatcher returns the policy of the dispatcher. Its turn is shorter, as each further machine begins it again: see Workload.TurnWith.
func OfDispatcher(after time.Duration) Policy {
	return Policy{after: after, firstTurn: time.Hour, pausesAsLong: true}
}

// Shape is what a workload waits for.
type Shape int

const (
	// Gang is several pods that are admitted together.
	Gang Shape = iota
	// SinglePod collects only to keep a start that it is shown.
	SinglePod
	// Growth is the added pods of an elastic job. It never collects, as it would wait for the nodes of the job's other pods.
	Growth
	// Unapproved waits for another admission check, so it would leave the nodes idle.
	Unapproved
)

// Workload is a workload without capacity.
type Workload struct {
	Policy  Policy
	Shape   Shape
	Created time.Time
	// Interrupted: it was running until it lost a node, so it need not wait before it collects.
	Interrupted bool
	Basis       Basis
	Turn        Turn
}

// From returns when the workload has waited long enough.
func (w Workload) From() time.Time { return w.Created.Add(w.Policy.after) }

// Eligible reports whether the workload collects in its turns.
func (w Workload) Eligible(now time.Time) bool {
	if w.Shape == Growth || w.Shape == Unapproved || (w.Shape == SinglePod && w.Basis != TimeLimits) {
		return false
	}
	return w.Interrupted || !now.Before(w.From())
}

// HasTurn reports whether the workload collects now, in a place where it would fit when the running pods have ended. Without time limits,
// these may never end. So it then collects in turns, and leaves the capacity to others in between.
func (w Workload) HasTurn(now time.Time) bool {
	return w.Eligible(now) && (w.Basis == TimeLimits || !now.Before(w.turnAt(now).Since))
}

// KeepsPlace reports whether a workload that does not collect may still keep its place in a queue, or idle nodes. That lasts for one turn.
func (w Workload) KeepsPlace(now time.Time) bool { return now.Sub(w.Created) < w.Policy.firstTurn }

// Turn is a time in which a workload collects.
type Turn struct {
	// Number counts the turns before it. Before Since, the workload pauses.
	Number int
	Since  time.Time
	// fewest is the fewest machines that the workload has lacked in it.
	fewest int32
}

// turnAt returns the turn that lasts at a time, or in a pause the next one.
func (w Workload) turnAt(now time.Time) Turn {
	for t := w.Turn; ; {
		length := backoff.Doubled(w.Policy.firstTurn, t.Number, longestTurn) + w.Policy.extension
		if now.Sub(t.Since) < length {
			return t
		}
		t = Turn{Number: t.Number + 1, Since: t.Since.Add(length).Add(w.Policy.pauseAfter(length)), fewest: math.MaxInt32}
	}
}

// TurnWith returns the turn of a workload that lacks so many machines. It begins again whenever they are fewer than before.
func (w Workload) TurnWith(missing int32, now time.Time) Turn {
	t := w.Turn
	if t.Since.IsZero() || (!now.Before(t.Since) && missing < t.fewest) {
		return Turn{Number: t.Number, Since: now, fewest: missing}
	}
	return w.turnAt(now)
}

// Interrupt ends a turn without a pause. A pause that has begun goes on.
func (t *Turn) Interrupt(now time.Time) {
	if !now.Before(t.Since) {
		t.Since = time.Time{}
	}
}
