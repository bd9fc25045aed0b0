package engine

import (
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/autoscaler/internal/engine/scope"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
)

const (
	// reviewPeriod is the least time between two searches for savings, unless twice consolidationDelay is less. mergePeriod is that for merges.
	reviewPeriod = time.Minute
	mergePeriod  = 10 * time.Minute
)

var consolidation = removalOf(capacity.RemovalConsolidated)

// reviews decides when the plans of a cluster search for savings, and when they may move pods.
type reviews struct {
	*scope.Scope
	brakes *brakes
	// reviewedAt and mergedAt are the times of the last search, and of the last one for merges that found none.
	reviewedAt, mergedAt time.Time
	// wastefulSince is since when moving pods would save enough; zero: it would not.
	wastefulSince time.Time
	// needsSurvey: the last search that was due needed one.
	needsSurvey bool
	// unfinished: a saving is carried out in steps.
	unfinished bool
}

// describe sets Review, Consolidate and MaxMoves. With wait, no pods move.
func (r *reviews) describe(now time.Time, in *plan.Cluster, wait bool) {
	wasteful := !r.wastefulSince.IsZero()
	in.Consolidate = wasteful && !in.Held && !wait && !r.Before(now, r.wastefulSince.Add(r.Policy.ConsolidationDelay))
	if moves := r.brakes.budget(now, consolidation); moves != unlimited {
		in.Consolidate, in.MaxMoves = in.Consolidate && moves > 0, moves
	}
	next := r.reviewedAt.Add(min(reviewPeriod, 2*r.Policy.ConsolidationDelay))
	in.Review = &plan.Review{Skip: !in.Consolidate && r.Before(now, next), EvictionPrice: r.Policy.EvictionPrice,
		Merge: wasteful || now.Sub(r.mergedAt) >= mergePeriod, Step: r.brakes.defaultStep(), Resume: r.unfinished}
}

// record takes the result of a plan.
func (r *reviews) record(now time.Time, in *plan.Cluster, p *plan.Plan) {
	if in.Review.Skip {
		return
	}
	if r.needsSurvey = p.NeedsStanding && (!p.Reviewed || p.Wasteful); !p.Reviewed {
		return
	}
	lastStep := in.Consolidate && p.Wasteful && !in.Held
	goesOn := r.unfinished && !lastStep && (p.Wasteful || r.brakes.machines.Count(isMoving) > 0)
	r.unfinished = p.Unfinished || goesOn
	switch r.reviewedAt = now; {
	case !p.Wasteful || in.Consolidate:
		if r.wastefulSince = (time.Time{}); in.Review.Merge {
			r.mergedAt = now
		}
	case r.wastefulSince.IsZero():
		r.wastefulSince = now
		r.After(now, r.Policy.ConsolidationDelay)
	}
}

func isMoving(m *machine.Machine) bool {
	return m.State == machine.Reclaiming || m.State == machine.Active && m.Allotment.Leaving
}
