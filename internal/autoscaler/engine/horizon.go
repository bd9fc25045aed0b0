package engine

import (
	"maps"
	"math"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scaledown"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/plan"
)

const (
	// longestSaving is the longest time that a saving is expected to last.
	longestSaving = scaledown.LongestSaving
	// maxFallHorizon caps the expected duration of a saving when the estimate is based on falling demand. The cap is needed because the same
	// pods may have to move again if the demand keeps falling.
	maxFallHorizon = 100 * time.Minute
	// steadyTolerance is the fraction of its pods that a machine may gain or lose and still count as unchanged.
	steadyTolerance = 0.25
	// unstableDemandDivisor divides the expected duration of a saving if the demand for a machine's pods tends to shrink and then grow again.
	// See updateSteadyTime.
	unstableDemandDivisor = 10
	// movedPodsStayTime is how long pods stay on a machine after a consolidation has moved them there. See mayMoveAgain.
	movedPodsStayTime = time.Hour
	// halfOfCost is the value of Assignment.TargetUsage for pods that are worth half of their machine's cost.
	halfOfCost = 500
	// historyRetention is how long the history of a need without pods is kept.
	historyRetention = time.Hour
)

// savingHorizon estimates how long the saving from removing a machine would last. The planner evicts pods only if the money saved in that time
// is more than the price of the evictions.
//
// The estimate assumes that the current situation will continue for as long as it has already lasted. It is the longest of three durations:
//
//   - how long the machine has had about the same number of pods,
//   - how long ago the demand last grew again after a fall,
//   - how long the demand has been falling.
//
// With this estimate, the money lost by waiting is never much more than the evictions would have cost. The state is kept only in memory, so a
// restart is treated as if the demand had just grown again.
type savingHorizon struct {
	demand *rollups.Demand
	trend  trend
	// returnedAt is when any need last grew again after a fall. It is zero if that has never happened.
	returnedAt time.Time
	// changedAt is when a need last grew or shrank.
	changedAt time.Time
	// totalPods is the number of pods in all needs.
	totalPods int64
	needs     map[string]needHistory
	// returnedNeeds is the set of needs that have grown again after a fall within the last longestSaving.
	returnedNeeds map[string]bool
	prunedAt      time.Time
}

// needHistory records how the size of a need has changed.
type needHistory struct {
	startup needStartup
	// pods is the need's size in the last plan, and peak is its largest size so far.
	pods, peak int32
	// fellAt is when the need fell below its peak. It is zero while the need is at its peak.
	fellAt time.Time
	// returnedAt is when the need last grew again after a fall.
	returnedAt time.Time
}

// update compares the current needs with their histories, and records each need that has grown, shrunk or disappeared. It is called once
// before each plan.
func (h *savingHorizon) update(now time.Time) {
	h.trend.advance(now, h.totalPods)
	// Treat a need that has disappeared as if it had shrunk to 0 pods.
	for id, history := range h.needs {
		if history.pods > 0 && h.demand.Needs[id] == nil {
			h.needs[id] = h.recordPodCount(now, id, 0)
		}
	}
	h.totalPods = 0
	for id, need := range h.demand.Needs {
		h.totalPods += int64(need.Count)
		if history := h.needs[id]; !history.startup.finished {
			history.startup.update(now, history.pods, need)
			h.needs[id] = history
		}
		if h.needs[id].pods != need.Count {
			h.needs[id] = h.recordPodCount(now, id, need.Count)
		}
	}
	h.prune(now)
	h.returnedNeeds = map[string]bool{}
	for id, history := range h.needs {
		if !history.returnedAt.IsZero() && now.Sub(history.returnedAt) < longestSaving {
			h.returnedNeeds[id] = true
		}
	}
}

// prune deletes old histories. A need's history is old if the need has no pods, and fell below its peak more than historyRetention ago. The
// check runs at most once per historyRetention.
func (h *savingHorizon) prune(now time.Time) {
	if now.Sub(h.prunedAt) <= historyRetention {
		return
	}
	h.prunedAt = now
	maps.DeleteFunc(h.needs, func(_ string, history needHistory) bool {
		return history.pods == 0 && now.Sub(history.fellAt) > historyRetention
	})
}

// recordPodCount records that a need has a new number of pods. It updates the trend, and notes whether the need has grown again after a fall.
// It returns the need's new history, which the caller has to store.
func (h *savingHorizon) recordPodCount(now time.Time, need string, pods int32) needHistory {
	history := h.needs[need]
	if history.startup.finished {
		h.trend.recordChange(need, history.pods, pods)
	}
	wasInDip := !history.fellAt.IsZero() && now.Sub(history.fellAt) >= minDipDuration
	if wasInDip && pods > history.pods {
		h.returnedAt = now
		history.returnedAt = now
	}
	history.pods = pods
	h.changedAt = now
	if pods >= history.peak {
		history.peak = pods
		history.fellAt = time.Time{}
	} else if history.fellAt.IsZero() {
		history.fellAt = now
	}
	return history
}

// holdsMovedPods reports whether an assignment has pods that a consolidation has moved to the machine, or is about to move there.
// The planner does not move such pods again.
func holdsMovedPods(a plan.Assignment) bool { return a.TargetUsage > 0 }

// recordClusterSizeAtMove remembers the cluster's total number of pods at the time when a consolidation moved pods to the machine. Later,
// mayMoveAgain compares it with the current total to detect a change in demand.
func (h *savingHorizon) recordClusterSizeAtMove(m *machine.Machine) {
	if !holdsMovedPods(m.Assignment) {
		m.Steady.ClusterPodsAtMove = 0
	} else if m.Steady.ClusterPodsAtMove == 0 {
		m.Steady.ClusterPodsAtMove = h.totalPods
	}
}

// describe sets Retiring and SavingsHorizon in the planner's input for an Active machine. If a consolidation has moved pods to the machine, it
// also tracks how long the pods have been there, and tells the planner once they may be moved again.
func (h *savingHorizon) describe(now time.Time, m *machine.Machine, in *plan.Machine) {
	in.Retiring = m.Retiring
	podsFitElsewhere := in.Retiring != nil && in.Retiring.Fits
	steadyTime := h.updateSteadyTime(now, m, podsFitElsewhere)
	sinceDemandReturned := now.Sub(h.returnedAt)
	in.SavingsHorizon = min(max(steadyTime, h.fallHorizon(), sinceDemandReturned), longestSaving)
	switch {
	case !holdsMovedPods(m.Assignment):
		m.Steady.MovedPodsSince = time.Time{}
		m.Steady.PodsBeforeMove = m.PlannedPods()
	case m.Steady.MovedPodsSince.IsZero():
		m.Steady.MovedPodsSince = now
	case h.mayMoveAgain(now, m, podsFitElsewhere):
		in.Assignment.TargetUsage = 0 // allows the planner to move the pods
	}
}

// mayMoveAgain reports whether pods that a consolidation has moved to a machine may be moved again.
//
// If the demand has changed since the move, the pods have to stay for movedPodsStayTime. If it has not changed, they have to stay twice as
// long, and they must also fit on the other existing machines. That does not apply to a machine that was only a possible target and got no pod,
// if it costs more than twice what its pods are worth.
func (h *savingHorizon) mayMoveAgain(now time.Time, m *machine.Machine, podsFitElsewhere bool) bool {
	steady := &m.Steady
	// The consolidation's own evictions change the demand briefly. So ignore changes within drainTime after the move, unless the cluster's
	// total number of pods still differs from the total at the move.
	const drainTime = movedPodsStayTime / 4
	demandChanged := h.changedAt.Sub(steady.MovedPodsSince) > drainTime || h.totalPods != steady.ClusterPodsAtMove
	age := now.Sub(steady.MovedPodsSince)
	gotNoPod := m.PlannedPods() <= steady.PodsBeforeMove
	isFarTooDear := m.Assignment.TargetUsage < halfOfCost
	if demandChanged || (gotNoPod && isFarTooDear) {
		return age >= movedPodsStayTime
	}
	return podsFitElsewhere && age >= 2*movedPodsStayTime
}

// fallHorizon estimates how long a saving would last, based on how long the demand has been falling.
//
// The cap on the estimate is halved if the cluster's scheduler ignores Drover's plans. kube-scheduler sends evicted pods to the emptiest
// nodes. These nodes are drained next, so the same pods would be evicted again.
func (h *savingHorizon) fallHorizon() time.Duration {
	if h.demand.IgnoresPlans {
		return min(h.trend.fallDuration, maxFallHorizon/2)
	}
	return min(h.trend.fallDuration, maxFallHorizon)
}

// updateSteadyTime returns how long a machine has been unchanged, which is one estimate of how long a saving would last. The time restarts if
// the number of the machine's pods changes by more than steadyTolerance, or if its pods begin to fit on other machines.
func (h *savingHorizon) updateSteadyTime(now time.Time, m *machine.Machine, podsFitElsewhere bool) time.Duration {
	steady := &m.Steady
	pods := m.PlannedPods()
	podsChanged := math.Abs(float64(pods-steady.Pods)) > steadyTolerance*float64(steady.Pods)
	startsRetiring := podsFitElsewhere && !steady.Retiring
	if steady.Since.IsZero() || podsChanged || startsRetiring {
		steady.Since = now
		steady.Pods = pods
	}
	steady.Retiring = podsFitElsewhere
	steady.Most = max(steady.Most, pods)
	// If the pods do not fit on other machines, a saving requires new machines that are sized for the current pods. That size will soon be
	// wrong if the demand for these pods tends to shrink and grow again, so shorten the estimate. This matters less if the machine has already
	// lost half of its pods.
	needsNewMachines := !podsFitElsewhere
	hasMostOfItsPods := pods > steady.Most/2
	if needsNewMachines && hasMostOfItsPods && maputil.Overlap(m.Assignment.Pods, h.returnedNeeds) {
		return now.Sub(steady.Since) / unstableDemandDivisor
	}
	return now.Sub(steady.Since)
}
