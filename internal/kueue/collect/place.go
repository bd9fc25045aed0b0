package collect

import (
	"time"

	"github.com/drover-sh/drover/internal/kueue/inflight"
)

// Evidence is why a workload is expected to fit. A greater one is better.
type Evidence int

const (
	// WithStock depends on counts, which do not show the domains of the machines.
	WithStock Evidence = iota
	// OnNodes needs only nodes that exist.
	OnNodes
)

// Fit is when a workload was last seen to fit after the end of the running pods, with the best evidence so far.
type Fit struct {
	At       time.Time
	Evidence Evidence
}

// Confirm records that the workload would fit.
func (f *Fit) Confirm(e Evidence, now time.Time) { *f = Fit{At: now, Evidence: max(f.Evidence, e)} }

// IsRecent reports whether the workload has fitted so recently that the machines that it lacks may be on their way back into the stock. A new
// count cannot end that time early: a node that is drained or not Ready goes missing before its machine is terminated.
func (f *Fit) IsRecent(now time.Time) bool { return now.Before(inflight.ReturnsBy(f.At, time.Time{})) }

// Chance is how well a workload can collect in a place. A greater one is better.
type Chance int

// The values of Chance.
const (
	NoChance Chance = iota
	// BehindOthers: an earlier workload collects there.
	BehindOthers
	// Failed: it has collected there for a whole period without success.
	Failed
	Untried
	// Begun: it collects there, and would lose its nodes by collecting elsewhere.
	Begun
	// NotNeeded: enough pods are terminating there, or can be preempted.
	NotNeeded
)

// Place is what is known of a place in which a workload would fit. The fields have the meanings of the chances.
type Place struct{ BehindOthers, Begun, Failed bool }

// Chance ranks the place.
func (p Place) Chance() Chance {
	switch {
	case p.BehindOthers:
		return BehindOthers
	case p.Begun:
		return Begun
	case p.Failed:
		return Failed
	}
	return Untried
}
