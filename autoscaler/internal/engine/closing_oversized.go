package engine

import (
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/fit"
)

// A machine is oversized if a far cheaper node would hold its pods. See plan.Retiring. If Jobs run there, no saving evicts them. The retiring
// taint does not help either: a scheduler puts the next Job there while no other node has room. So such a machine is closed, too.

const (
	// oversizedDelay is how long a machine has to be oversized before it is closed. The last Jobs of a peak often end within that time.
	oversizedDelay = 5 * time.Minute
	// oversizedPause is how long it stays open after closing it has not paid.
	oversizedPause = time.Hour
)

// followRetiring records from when on each oversized machine may be closed. It is called after each plan.
func (c closing) followRetiring(now time.Time) {
	for _, m := range c.machines.Sorted() {
		isTracked := !m.Closure.Get().OversizedFrom.IsZero()
		switch {
		case isOversized(m) && !isTracked:
			m.Closure.Edit().OversizedFrom = now.Add(oversizedDelay)
			c.RequeueAfter(now, oversizedDelay)
		case !isOversized(m) && isTracked:
			m.Closure.Edit().OversizedFrom = time.Time{}
			c.setClosed(now, m, m.Closed && m.Due())
		}
	}
}

func isOversized(m *machine.Machine) bool { return m.Retiring != nil && m.Retiring.Oversized }

// shouldCloseOversized is shouldClose for a machine that need not be replaced.
func (c closing) shouldCloseOversized(now time.Time, m *machine.Machine) bool {
	from := m.Closure.Get().OversizedFrom
	if !isOversized(m) || from.IsZero() || c.RequeueIfBefore(now, from) {
		return false
	}
	hasLastingPods := c.demand.Last.Standing[m.ID][unmovablePods] > c.endingPods(m)
	if hasLastingPods || c.mustStayOpenForNow(now, m) {
		return false
	}
	// A closed machine stays closed after its last Job has ended. Otherwise the next Job would arrive before the drain starts.
	return c.endingPods(m) > 0 || m.Closed
}

// pauseIfInVain keeps an oversized machine open for a while, if closing it has not paid. That is so if its Jobs have not ended within
// closingTurn, or if the demand is back: the nodes that were launched in its place cost more than half of its price.
func (c closing) pauseIfInVain(now time.Time, m *machine.Machine) {
	from := m.Closure.Get().OversizedFrom
	if !m.Closed || from.IsZero() {
		return
	}
	turnIsOver := !c.RequeueIfBefore(now, from.Add(closingTurn))
	if turnIsOver || c.costOfSubstitutes(m, from) > m.Cost/2 {
		m.Closure.Edit().OversizedFrom = now.Add(oversizedPause)
	}
}

// costOfSubstitutes returns the price of the machines that were requested since some time, for pods that a closed machine would have taken.
func (c closing) costOfSubstitutes(closed *machine.Machine, since time.Time) (cost float64) {
	emptyNode := fit.Cluster{}.New(closed.ID, closed.KnownLabels(), closed.Taints, closed.KnownAllocatable())
	wouldTake := func(need *capacity.Need) bool {
		room, _ := emptyNode.Fits(&fit.Pod{Profile: need.Profile})
		return room > 0
	}
	for _, m := range c.machines.Sorted() {
		isForNewPods := !m.RequestedAt.Before(since) && !holdsMovedPods(m.Allotment)
		if isForNewPods && c.demand.NeedOf(m.Allotment.Pods, wouldTake) != nil {
			cost += m.Cost
		}
	}
	return cost
}
