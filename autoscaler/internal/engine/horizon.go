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
	// longestSaving is the most that a saving is expected to last.
	longestSaving = scaledown.LongestSaving
	// maxFallCredit is the most that it is expected to last because the demand falls. The same pods may have to move again before the fall ends.
	maxFallCredit = 80 * time.Minute
	// steadyShare is the part of its pods that a machine may gain or lose and still count as unchanged.
	steadyShare = 0.25
	// turnoverFactor divides the expected time of a saving that takes new machines, if the machine's needs return: the new machines suit only
	// the present pods. It does not apply to a machine that has lost half of its pods.
	turnoverFactor = 10
	// keepsDuration is how long pods that a consolidation has moved stay where they are. If the demand does not change, they stay for
	// ever, except on a machine that the scheduler has left so empty that they fit on others: there they stay twice as long.
	keepsDuration = time.Hour
)

// savingHorizon estimates how long a saving would last: as long as its cause has lasted. That is the longest of three times: for which a machine has
// been as it is, since demand that had fallen last returned, and for which the demand has been falling. So a machine never wastes much more than
// the eviction of its pods would have cost. The outlook is not stored, so a restart counts as a return.
type savingHorizon struct {
	demand *rollups.Demand
	trend  trend
	// returnedAt is zero if no demand has returned.
	returnedAt time.Time
	// changedAt is when a need last grew or shrank.
	changedAt time.Time
	// totalPods is the sum of all needs.
	totalPods int64
	needs     map[string]needHistory
	// returned has the needs that have returned within longestSaving.
	returned map[string]bool
	prunedAt time.Time
}

// needHistory is the number of a need's pods in the last plan, and since when it is below an earlier one.
type needHistory struct {
	startup    needStartup
	pods, peak int32
	fellAt     time.Time
	// returnedAt is when it last grew after a fall.
	returnedAt time.Time
}

// update compares the demand with that of the last plan.
func (o *savingHorizon) update(now time.Time) {
	o.trend.advance(now, o.totalPods)
	for id, c := range o.needs {
		if c.pods > 0 && o.demand.Needs[id] == nil {
			o.needs[id] = o.withPodCount(now, id, 0)
		}
	}
	o.totalPods = 0
	for id, n := range o.demand.Needs {
		o.totalPods += int64(n.Count)
		if c := o.needs[id]; !c.startup.finished {
			c.startup.update(now, c.pods, n)
			o.needs[id] = c
		}
		if o.needs[id].pods != n.Count {
			o.needs[id] = o.withPodCount(now, id, n.Count)
		}
	}
	if now.Sub(o.prunedAt) > time.Hour {
		o.prunedAt = now
		maps.DeleteFunc(o.needs, func(_ string, c needHistory) bool { return c.pods == 0 && now.Sub(c.fellAt) > time.Hour })
	}
	o.returned = map[string]bool{}
	for id, c := range o.needs {
		if !c.returnedAt.IsZero() && now.Sub(c.returnedAt) < longestSaving {
			o.returned[id] = true
		}
	}
}

func (o *savingHorizon) withPodCount(now time.Time, need string, pods int32) needHistory {
	c := o.needs[need]
	if c.startup.finished {
		o.trend.recordChange(need, c.pods, pods)
	}
	if pods > c.pods && !c.fellAt.IsZero() && now.Sub(c.fellAt) >= minDipDuration {
		o.returnedAt = now
		c.returnedAt = now
	}
	c.pods = pods
	o.changedAt = now
	if pods >= c.peak {
		c.peak = pods
		c.fellAt = time.Time{}
	} else if c.fellAt.IsZero() {
		c.fellAt = now
	}
	return c
}

// recordKeeps records the demand for which a consolidation has chosen a machine.
func (o *savingHorizon) recordKeeps(m *machine.Machine) {
	if m.Allotment.Keeps == 0 {
		m.Steady.KeptFor = 0
	} else if m.Steady.KeptFor == 0 {
		m.Steady.KeptFor = o.totalPods
	}
}

// describe sets Retiring and SavingLasts of an Active machine, and ends its Keeps after keepsFor.
func (o *savingHorizon) describe(now time.Time, m *machine.Machine, in *plan.Machine) {
	in.Retiring = m.Retiring
	s := &m.Steady
	retires := in.Retiring != nil && in.Retiring.Fits
	in.SavingLasts = min(max(o.updateSteadyTime(now, m, retires), o.fallCredit(), now.Sub(o.returnedAt)), longestSaving)
	// The drains of a consolidation change the demand for a moment, so an early change counts only if it lasts.
	demandChanged := o.changedAt.Sub(s.KeepsSince) > keepsDuration/4 || o.totalPods != s.KeptFor
	switch {
	case m.Allotment.Keeps == 0:
		s.KeepsSince = time.Time{}
	case s.KeepsSince.IsZero():
		s.KeepsSince = now
	case now.Sub(s.KeepsSince) >= keepsDuration && demandChanged, now.Sub(s.KeepsSince) >= 2*keepsDuration && retires:
		in.Allotment.Keeps = 0
	}
}

// fallCredit returns how much of the present fall counts. kube-scheduler sends evicted pods to the emptiest nodes, which are drained next.
func (o *savingHorizon) fallCredit() time.Duration {
	if o.demand.IgnoresPlans {
		return min(o.trend.fallDuration, maxFallCredit/2)
	}
	return min(o.trend.fallDuration, maxFallCredit)
}

// updateSteadyTime updates since when a machine has been as it is, and returns how much of that time counts.
func (o *savingHorizon) updateSteadyTime(now time.Time, m *machine.Machine, retires bool) time.Duration {
	s := &m.Steady
	pods := m.PlannedPods()
	changed := math.Abs(float64(pods-s.Pods)) > steadyShare*float64(s.Pods)
	if s.Since.IsZero() || changed || (retires && !s.Retiring) {
		s.Since = now
		s.Pods = pods
	}
	s.Retiring = retires
	s.Most = max(s.Most, pods)
	if !retires && pods > s.Most/2 && maputil.Overlap(m.Allotment.Pods, o.returned) {
		return now.Sub(s.Since) / turnoverFactor
	}
	return now.Sub(s.Since)
}
