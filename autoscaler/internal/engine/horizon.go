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
	// maxFallHorizon is the longest time that a saving is expected to last because the demand falls. It is limited because the same pods
	// may have to move again before the fall ends.
	maxFallHorizon = 80 * time.Minute
	// steadyTolerance is the fraction of its pods that a machine may gain or lose and still count as unchanged.
	steadyTolerance = 0.25
	// unstableDemandDivisor shortens the expected time of a saving that needs new machines, if the demand of the machine's needs has returned
	// before. The new machines would suit only the present pods. The factor does not apply to a machine that has lost half of its pods.
	unstableDemandDivisor = 10
	// movedPodsStayTime is how long pods stay on a machine after a consolidation has moved them there. See keepsHasExpired.
	movedPodsStayTime = time.Hour
	// historyRetention is how long the history of a need without pods is kept.
	historyRetention = time.Hour
)

// savingHorizon estimates how long a saving would last. It assumes that the saving lasts as long as its cause has lasted so far, and
// uses the longest of three times:
//
//   - how long the machine has been unchanged,
//   - how long ago demand last returned after a fall,
//   - how long the demand has been falling.
//
// With this estimate, a machine never wastes much more money than the eviction of its pods would have cost. The state is not stored,
// so a restart counts as a return of the demand.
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
	// returnedNeeds is the set of needs that have grown after a fall, within the last longestSaving.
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

// update records how the demand has changed since the last plan.
func (h *savingHorizon) update(now time.Time) {
	h.trend.advance(now, h.totalPods)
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

// prune removes the old histories of needs without pods. It runs at most once per historyRetention.
func (h *savingHorizon) prune(now time.Time) {
	if now.Sub(h.prunedAt) <= historyRetention {
		return
	}
	h.prunedAt = now
	maps.DeleteFunc(h.needs, func(_ string, history needHistory) bool {
		return history.pods == 0 && now.Sub(history.fellAt) > historyRetention
	})
}

// recordPodCount records that a need has a new number of pods, and returns the need's updated history.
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

// recordMovedPods remembers how many pods the cluster had when a consolidation moved pods to the machine.
func (h *savingHorizon) recordMovedPods(m *machine.Machine) {
	if m.Allotment.Keeps == 0 {
		m.Steady.ClusterPodsAtMove = 0
	} else if m.Steady.ClusterPodsAtMove == 0 {
		m.Steady.ClusterPodsAtMove = h.totalPods
	}
}

// describe sets Retiring and SavingLasts in the planner's input for an Active machine. It clears Allotment.Keeps once the machine's pods
// may be moved again.
func (h *savingHorizon) describe(now time.Time, m *machine.Machine, in *plan.Machine) {
	in.Retiring = m.Retiring
	podsFitElsewhere := in.Retiring != nil && in.Retiring.Fits
	steadyTime := h.updateSteadyTime(now, m, podsFitElsewhere)
	in.SavingLasts = min(max(steadyTime, h.fallHorizon(), now.Sub(h.returnedAt)), longestSaving)
	switch {
	case m.Allotment.Keeps == 0:
		m.Steady.MovedPodsSince = time.Time{}
	case m.Steady.MovedPodsSince.IsZero():
		m.Steady.MovedPodsSince = now
	case h.mayMoveAgain(now, &m.Steady, podsFitElsewhere):
		in.Allotment.Keeps = 0
	}
}

// mayMoveAgain reports whether pods that a consolidation has moved to a machine may be moved again.
//
// They may move after keepsDuration if the demand has changed. At constant demand, they may move after twice that time, and only if
// the scheduler has left the machine so empty that they fit on other machines.
func (h *savingHorizon) mayMoveAgain(now time.Time, steady *machine.Steadiness, podsFitElsewhere bool) bool {
	// The drains of the consolidation change the demand for a moment. So a change during drainTime counts only if it has lasted.
	const drainTime = movedPodsStayTime / 4
	demandChanged := h.changedAt.Sub(steady.MovedPodsSince) > drainTime || h.totalPods != steady.ClusterPodsAtMove
	age := now.Sub(steady.MovedPodsSince)
	if demandChanged {
		return age >= movedPodsStayTime
	}
	return podsFitElsewhere && age >= 2*movedPodsStayTime
}

// fallHorizon returns how long a saving is expected to last because the demand is falling. The limit is lower for a scheduler that
// ignores plans: kube-scheduler sends evicted pods to the emptiest nodes, and those nodes are drained next.
func (h *savingHorizon) fallHorizon() time.Duration {
	if h.demand.IgnoresPlans {
		return min(h.trend.fallDuration, maxFallHorizon/2)
	}
	return min(h.trend.fallDuration, maxFallHorizon)
}

// updateSteadyTime records whether a machine has changed. It returns how long a saving is expected to last because the machine has
// been unchanged.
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
	hasMostOfItsPods := pods > steady.Most/2
	if !podsFitElsewhere && hasMostOfItsPods && maputil.Overlap(m.Allotment.Pods, h.returnedNeeds) {
		return now.Sub(steady.Since) / unstableDemandDivisor
	}
	return now.Sub(steady.Since)
}
