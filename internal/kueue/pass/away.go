package pass

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/flavorfallback"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// This file has the turns at collecting of workloads that change their flavors.

// collectIn notes that the workload collects the nodes of a choice, also while it does not have it.
func collectIn(w *assess.Workload, c *flavorfallback.Course, choice string) {
	c.Turn = &flavorfallback.Turn{In: choice, Since: turnSince(w, c).UTC()}
}

// spentIn returns the choice in which the workload has spent a turn that is over; empty if it is not. Only a move changes Turn, so this is
// the assigned choice if the workload has had that for most of the turn.
func spentIn(w *assess.Workload, c *flavorfallback.Course, assigned string, now time.Time) string {
	switch {
	case !collector(w).Eligible(now) || hasTurn(w, c, now):
		return ""
	case c.Turn != nil && now.Sub(w.Reserved) < w.Reserved.Sub(c.Turn.Since):
		return c.Turn.In
	}
	return assigned
}

// isAway reports whether a workload keeps the nodes of flavors that it does not have: on its way there, or for the time of one launch
// in other flavors, which may fail.
func isAway(in *cluster, it *item, now time.Time) bool {
	c := it.course
	if c.Turn == nil || c.Check != it.check {
		return false
	}
	if !it.phase.HasQuota() {
		return c.InTransit(now) && !workloads.InBackoff(it.object, now)
	}
	c = flavorfallback.Continued(in.courseOf(it.object), it.object, it.check, c.Class)
	q, _ := queueOf(in, c.Queue)
	return !c.Ignored() && !c.CollectsIn(flavors.Assigned(it.object.Status.Admission, q).Name()) &&
		now.Before(c.Moved.Add(it.w.Config.LaunchTimeout.Duration+flavorfallback.Transit))
}

// collectAway takes the nodes of the workload's turn from the world.
func collectAway(s *scale, it *item, c *flavorfallback.Course) {
	choices := s.cluster.choicesIn(c.Queue, it).allowed
	i := slices.IndexFunc(choices, func(choice flavors.Choice) bool { return c.CollectsIn(choice.Name()) })
	if i < 0 {
		return
	}
	w := movedTo(s.cluster, it, c, choices[i])
	if !hasTurn(&w, c, s.world.Now) {
		return
	}
	a := assess.Of(&w, s.world)
	a.Hold(s.world, ledger.Waiting)
	if a.Outlook < assess.CertainStock && a.Outlook != assess.Never {
		if a.Outlook == assess.LaunchFirst {
			a.Launch = assess.Declined // the rest of the stock is not needed
		}
		assess.CloseIn("", it.check, &w, &a, s.world)
	}
}
