package engine

import (
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/fit"
	"github.com/drover-sh/drover/internal/base/backoff"
)

// A machine is oversized if a far cheaper node would hold its pods. See plan.Retiring. If Jobs run there, no saving evicts them. The retiring
// taint does not help either: a scheduler puts the next Job there while no other node has room. So such a machine is closed, too.

const (
	// oversizedDelay is how long a machine has to be oversized before it is closed. The last Jobs of a peak often end within that time, or the
	// next peak begins.
	oversizedDelay = 10 * time.Minute
	// oversizedStake bounds what one closing may cost, in the time for which the machine itself could be paid with that money.
	oversizedStake = 30 * time.Minute
	// oversizedPause is how long a machine stays open after the first closing that has not paid. It doubles each time, up to closingPause.
	oversizedPause = 4 * time.Hour
)

// followRetiring records since when each machine is oversized. It is called after each plan.
func (c closing) followRetiring(now time.Time) {
	for _, m := range c.machines.Sorted() {
		isTracked := !m.Closure.Get().Oversize.Since.IsZero()
		switch {
		case isOversized(m) && !isTracked:
			m.Closure.Edit().Oversize.Since = now
			c.RequeueAfter(now, oversizedDelay)
		case !isOversized(m) && isTracked:
			m.Closure.Edit().Oversize.Since = time.Time{}
		}
		if isClosedForSaving(m) && !c.shouldCloseOversized(now, m) {
			c.setClosed(now, m, false)
		}
	}
}

func isOversized(m *machine.Machine) bool { return m.Retiring != nil && m.Retiring.Oversized }

func isClosedForSaving(m *machine.Machine) bool { return m.Closed && !m.Due() }

// shouldCloseOversized is shouldClose for a machine that need not be replaced.
func (c closing) shouldCloseOversized(now time.Time, m *machine.Machine) bool {
	state := m.Closure.Get().Oversize
	if (!m.Closed && !isOversized(m)) || c.RequeueIfBefore(now, state.PausedUntil) || !c.allowsSaving(m) {
		return false
	}
	// An empty machine stays closed until it is gone. It does not retire any more once its drain has begun.
	pods, surveyed := c.demand.PodsOn(m)
	if m.Closed && m.Up() && surveyed && len(pods) == 0 {
		return true
	}
	hasLastingPods := pods[unmovablePods] > c.endingPods(m)
	if !isOversized(m) || hasLastingPods || c.mustStayOpenForNow(now, m) {
		return false
	}
	// A closed machine stays closed after its last Job has ended. Otherwise the next Job would arrive before the drain starts.
	return m.Closed || (c.endingPods(m) > 0 && !c.RequeueIfBefore(now, state.Since.Add(oversizedDelay)))
}

// allowsSaving reports whether a saving may keep pods off a machine. It may not while savings are stopped, or while a spread needs the machine.
func (c closing) allowsSaving(m *machine.Machine) bool {
	neededBySpread := m.Retiring != nil && m.Retiring.Untainted
	return !neededBySpread && !c.brakes.stops(consolidation) && c.demand.Successors.StopReason() == ""
}

// pauseIfInVain keeps a machine open for a while, if closing it for a saving has not paid. Nobody knows when its Jobs end, so that depends on
// the nodes that were launched in its place: the demand is back if they cost more than half of its price, and they may use up oversizedStake.
func (c closing) pauseIfInVain(now time.Time, m *machine.Machine) {
	if !isClosedForSaving(m) || m.Closure.Get().Oversize.ClosedAt.IsZero() { // it is zero after a restart
		return
	}
	state := &m.Closure.Edit().Oversize
	perHour := c.costOfSubstitutes(m, state.ClosedAt)
	state.Spend(now, perHour)
	turnIsOver := !c.RequeueIfBefore(now, state.ClosedAt.Add(closingTurn))
	if turnIsOver || perHour > m.Cost/2 || state.Spent > m.Cost*oversizedStake.Hours() {
		state.PausedUntil = now.Add(backoff.Doubled(oversizedPause, state.Pauses, closingPause))
		state.Pauses++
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
