package engine

import (
	"maps"
	"math"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/autoscaler/internal/engine/rollups"
	"github.com/drover-sh/drover/autoscaler/internal/engine/scaledown"
	"github.com/drover-sh/drover/capacity/plan"
	"github.com/drover-sh/drover/internal/base/maputil"
)

const (
	// longestSaving is the longest time that a saving is expected to last.
	longestSaving = scaledown.LongestSaving
	// maxFallHorizon limits how long a saving is expected to last because of falling demand. There is a limit because the same pods may have
	// to move again while the demand keeps falling.
	maxFallHorizon = 80 * time.Minute
	// steadyTolerance is the fraction of its pods that a machine may gain or lose and still count as unchanged.
	steadyTolerance = 0.25
	// unstableDemandDivisor shortens the expected duration of a saving on a machine whose needs shrink and grow again. See updateSteadyTime.
	unstableDemandDivisor = 10
	// movedPodsStayTime is how long pods stay on a machine after a consolidation has moved them there. See mayMoveAgain.
	movedPodsStayTime = time.Hour
	// historyRetention is how long the history of a need without pods is kept.
	historyRetention = time.Hour
)

// savingHorizon estimates how long the saving from removing a machine would last. The planner evicts pods only if the money saved in that time
// is more than the price of the evictions.
//
// The estimate assumes that the current situation will last as long again as it has lasted so far. It is the longest of three times:
//
//   - how long the machine has had about the same number of pods,
//   - how long ago the demand last grew again after a fall,
//   - how long the demand has been falling.
//
// With this estimate, waiting never wastes much more money than the evictions would have cost. The state is kept only in memory, so a restart
// counts as if the demand had just grown again.
type savingHorizon struct {
	demand *rollups.Demand
	trend  trend
	// returnedAt is when any need last grew after a fall. It is zero if that has never happened.
	returnedAt time.Time
	// changedAt is when a need last grew or shrank.
	changedAt time.Time
	// totalPods is the number of pods in all needs.
	totalPods int64
	needs     map[string]needHistory
	// returnedNeeds is the set of needs that have recently grown again after a fall. Recently means within longestSaving.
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
	// returnedAt is when the need last grew after a fall.
	returnedAt time.Time
}

// update compares the current needs with their histories, and records each need that has grown, shrunk or disappeared. It is called once
// before each plan.
func (h *savingHorizon) update(now time.Time) {
	h.trend.advance(now, h.totalPods)
	// A need that has disappeared has shrunk to 0 pods.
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

// prune deletes the history of each need that has no pods and fell below its peak more than historyRetention ago. It runs at most once per
// historyRetention.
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

// holdsMovedPods reports whether an allotment has pods that a consolidation has moved to the machine, or is about to move there.
// The planner does not move such pods again.
func holdsMovedPods(a plan.Allotment) bool { return a.Keeps > 0 }

// recordMovedPods remembers how many pods the whole cluster had when a consolidation moved pods to the machine. mayMoveAgain compares that
// number with the current one to detect a change of the demand.
func (h *savingHorizon) recordMovedPods(m *machine.Machine) {
	if !holdsMovedPods(m.Allotment) {
		m.Steady.ClusterPodsAtMove = 0
	} else if m.Steady.ClusterPodsAtMove == 0 {
		m.Steady.ClusterPodsAtMove = h.totalPods
	}
}

// describe sets Retiring and SavingLasts in the planner's input for an Active machine. If a consolidation has moved pods to the machine, it
// also tracks how long they have been there, and tells the planner when they may move again.
func (h *savingHorizon) describe(now time.Time, m *machine.Machine, in *plan.Machine) {
	in.Retiring = m.Retiring
	podsFitElsewhere := in.Retiring != nil && in.Retiring.Fits
	steadyTime := h.updateSteadyTime(now, m, podsFitElsewhere)
	sinceDemandReturned := now.Sub(h.returnedAt)
	in.SavingLasts = min(max(steadyTime, h.fallHorizon(), sinceDemandReturned), longestSaving)
	switch {
	case !holdsMovedPods(m.Allotment):
		m.Steady.MovedPodsSince = time.Time{}
	case m.Steady.MovedPodsSince.IsZero():
		m.Steady.MovedPodsSince = now
	case h.mayMoveAgain(now, &m.Steady, podsFitElsewhere):
		in.Allotment.Keeps = 0 // allows the planner to move the pods
	}
}

// mayMoveAgain reports whether pods that a consolidation has moved to a machine may be moved again.
//
// If the demand has changed since the move, the pods have to stay for movedPodsStayTime. If it has not changed, they have to stay twice as
// long, and they must also fit on the other existing machines.
func (h *savingHorizon) mayMoveAgain(now time.Time, steady *machine.Steadiness, podsFitElsewhere bool) bool {
	// The evictions of the consolidation itself change the demand for a moment. So a change within drainTime after the move counts only if the
	// cluster still has a different number of pods.
	const drainTime = movedPodsStayTime / 4
	demandChanged := h.changedAt.Sub(steady.MovedPodsSince) > drainTime || h.totalPods != steady.ClusterPodsAtMove
	age := now.Sub(steady.MovedPodsSince)
	if demandChanged {
		return age >= movedPodsStayTime
	}
	return podsFitElsewhere && age >= 2*movedPodsStayTime
}

// fallHorizon returns how long a saving is expected to last because the demand is falling.
//
// The limit is halved if the cluster's scheduler ignores plans. kube-scheduler sends evicted pods to the emptiest nodes. These nodes are
// drained next, so the same pods would be evicted again.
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
	// If the pods do not fit elsewhere, a saving needs new machines, which are sized for the current pods. They will not fit for long
	// if these needs tend to shrink and grow again. That matters less if the machine has already lost half of its pods.
	needsNewMachines := !podsFitElsewhere
	hasMostOfItsPods := pods > steady.Most/2
	if needsNewMachines && hasMostOfItsPods && maputil.Overlap(m.Allotment.Pods, h.returnedNeeds) {
		return now.Sub(steady.Since) / unstableDemandDivisor
	}
	return now.Sub(steady.Since)
}
