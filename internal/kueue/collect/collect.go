// Package collect decides whether a workload collects: whether it keeps the capacity that becomes free from later workloads, until it has
// enough. Otherwise small workloads could overtake a large one for ever. The package also decides for how long, which of several places is
// best, and until when others may borrow that capacity.
//
// The admission check and the dispatcher call it. They find out where the pods would fit, and take the capacity in package ledger. This
// package knows no nodes, and does no I/O. Start reading at Workload.CollectsNow.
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
	// firstPeriod is the length of the first collection period. The length doubles with each period, so that it outlasts long jobs. extension is
	// added to each period.
	firstPeriod, extension time.Duration
	// pause follows each period. With pausesAsLong, the pause is as long as the period instead.
	pause        time.Duration
	pausesAsLong bool
}

func (p Policy) pauseAfter(period time.Duration) time.Duration {
	if p.pausesAsLong {
		return period
	}
	return p.pause
}

const longestPeriod = 7 * 24 * time.Hour

// OfCheck returns the policy of the admission check. Its periods begin when the workload gets quota, so they also include the wait before
// collecting.
func OfCheck(after, pause time.Duration) Policy {
	return Policy{after: after, firstPeriod: 6 * time.Hour, extension: after, pause: pause}
}

// OfDispatcher returns the policy of the dispatcher. Its periods are shorter, as each further machine restarts the period: see
// Workload.PeriodWith.
func OfDispatcher(after time.Duration) Policy {
	return Policy{after: after, firstPeriod: time.Hour, pausesAsLong: true}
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
	Period      Period
}

// EligibleAt returns when the workload has waited long enough.
func (w Workload) EligibleAt() time.Time { return w.Created.Add(w.Policy.after) }

// Eligible reports whether the workload may collect at all. CollectsNow also considers the pauses.
func (w Workload) Eligible(now time.Time) bool {
	if w.Shape == Growth || w.Shape == Unapproved || (w.Shape == SinglePod && w.Basis != TimeLimits) {
		return false
	}
	return w.Interrupted || !now.Before(w.EligibleAt())
}

// CollectsNow reports whether the workload collects now, in a place where it would fit when the running pods have ended. Pods without time
// limits may never end. In that case the workload collects only for a period, and then leaves the capacity to others during a pause.
func (w Workload) CollectsNow(now time.Time) bool {
	return w.Eligible(now) && (w.Basis == TimeLimits || !now.Before(w.periodAt(now).Since))
}

// KeepsPlace reports whether a workload that does not collect may still keep its place in a queue, or idle nodes. That lasts as long as the
// first collection period.
func (w Workload) KeepsPlace(now time.Time) bool { return now.Sub(w.Created) < w.Policy.firstPeriod }

// Period is a collection period: a time in which a workload collects.
type Period struct {
	// Number counts the periods before it. Before Since, the workload pauses.
	Number int
	Since  time.Time
	// fewest is the fewest machines that the workload has lacked in it.
	fewest int32
}

// periodAt returns the period that includes the given time. During a pause, it returns the next period.
func (w Workload) periodAt(now time.Time) Period {
	for p := w.Period; ; {
		length := backoff.Doubled(w.Policy.firstPeriod, p.Number, longestPeriod) + w.Policy.extension
		if now.Sub(p.Since) < length {
			return p
		}
		p = Period{Number: p.Number + 1, Since: p.Since.Add(length).Add(w.Policy.pauseAfter(length)), fewest: math.MaxInt32}
	}
}

// PeriodWith returns the period of a workload that lacks the given number of machines. The period restarts whenever that number reaches a new
// low.
func (w Workload) PeriodWith(missing int32, now time.Time) Period {
	p := w.Period
	if p.Since.IsZero() || (!now.Before(p.Since) && missing < p.fewest) {
		return Period{Number: p.Number, Since: now, fewest: missing}
	}
	return w.periodAt(now)
}

// Interrupt ends a period without a pause. A pause that has begun goes on.
func (p *Period) Interrupt(now time.Time) {
	if !now.Before(p.Since) {
		p.Since = time.Time{}
	}
}
