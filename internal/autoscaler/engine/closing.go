package engine

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/autoscaler/engine/lifecycle"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// The autoscaler chooses the nodes to close, as it has the budgets. These alternatives are worse:
//
//   - Closing every node that has to go. A node with a protected service never goes, so its room would be paid for twice.
//   - A cordon. Operators such as CloudNativePG react to it, and a user's cordon cannot be told from Drover's.
//   - A soft taint. No other node is launched, so the next Job lands there.
//   - One budget for closed and draining nodes. One long Job would stop all replacements of a small cluster.
//
// Beside a long Job, closing an oversized node only adds the price of the nodes for the next Jobs. So such a node is closed only while its oldest
// Job is younger than 1.5 times the longest Job measured there. Rules that use a fixed time or cost were dearer in scenario 625 or 633. Jobs are
// measured only while the autoscaler gets surveys, so not while all nodes are well used. If the Jobs of a peak are short and the later ones take an
// hour, the node stays for about two hours. After a restart, the node stays open until its oldest Job has ended.

const (
	// closingTurn is the longest time that a machine may stay closed to new pods. This period is called the machine's turn. It begins when the
	// machine is first closed, and the machine has to be reopened when it ends.
	closingTurn = 24 * time.Hour
	// closingPause is how long a machine has to stay open after closingTurn has expired, before it may be closed again.
	closingPause = 24 * time.Hour
)

// closing chooses which machines are closed to new pods. A machine is closed if its replacement is blocked by pods that will finish on their
// own, such as Jobs. If the machine stayed open, new Jobs would keep arriving, and it would never be replaced. The same holds for a
// machine that is far too large for its Jobs. See shouldCloseOversized.
//
// The manager may still reopen a closed node for a pod that cannot get any other node.
type closing struct {
	*scope.Scope
	demand   *rollups.Demand
	machines *lifecycle.Machines
	brakes   *brakes
}

// update decides for each machine whether it is closed. It closes at most as many machines as may be replaced at a time.
func (c closing) update(now time.Time) {
	spreadNeeds := c.pendingHostSpreadNeeds()
	var candidates []*machine.Machine
	for _, m := range c.machines.Sorted() {
		if blockedByPods := m.DueState.Get().Held; blockedByPods || isOversized(m) {
			c.observeBlocked(now, m, spreadNeeds)
		}
		c.followOldestJob(now, m)
		c.giveUpIfInVain(now, m)
		c.endPause(now, m)
		if c.shouldClose(now, m) {
			candidates = append(candidates, m)
		} else {
			c.setClosed(now, m, false)
		}
	}
	if len(candidates) > 0 {
		sortForClosing(now, candidates)
		c.closeWithinBudgets(now, candidates)
	}
}

// observeBlocked is called for a machine whose pods block its removal. It records how quickly these pods finish, and whether pending pods
// with a topology spread need the machine to stay open.
func (c closing) observeBlocked(now time.Time, m *machine.Machine, spreadNeeds []*podneeds.Need) {
	m.Closure.Edit().Turnover.Follow(now, c.endingPods(m))
	if slices.ContainsFunc(spreadNeeds, func(n *podneeds.Need) bool { return c.mustStayOpenFor(m, n) }) {
		m.Closure.Edit().SpreadAt = now
	}
}

// closeWithinBudgets closes the candidates in order, as far as the budgets allow. It opens the remaining candidates.
func (c closing) closeWithinBudgets(now time.Time, candidates []*machine.Machine) {
	left := c.brakes.replacementsAtOnce(now)
	closedInGroup := map[string]int32{}
	groupAllows := func(m *machine.Machine) bool {
		cause := consolidation.Cause
		if m.Due() {
			cause = replacement.Cause
		}
		return m.NodeGroup == nil || closedInGroup[m.GroupName()] < c.brakes.groups.budgetSize(now, m.NodeGroup, cause)
	}
	for _, m := range candidates {
		allowed := left > 0 && groupAllows(m)
		if allowed {
			left--
			closedInGroup[m.GroupName()]++
		}
		c.setClosed(now, m, allowed)
	}
}

// endPause allows a machine to be closed again once both closingTurn and closingPause have passed. It does so by clearing TurnSince, the time
// when the machine was first closed.
//
// While removals are disabled or the cluster is unreachable, no machine is closed. It then clears TurnSince immediately, so that the machine
// gets a whole turn afterwards.
func (c closing) endPause(now time.Time, m *machine.Machine) {
	turnStart := m.Closure.Get().TurnSince
	if turnStart.IsZero() {
		return
	}
	if removalsEnabled := c.brakes.disabledReason() == ""; removalsEnabled {
		tooEarly := c.RequeueIfBefore(now, turnStart.Add(closingTurn+closingPause))
		if tooEarly {
			return
		}
	}
	c.setClosed(now, m, false)
	m.Closure.Edit().LastTurnAt = turnStart
	m.Closure.Edit().TurnSince = time.Time{}
	c.ScheduleSave()
}

// shouldClose reports whether a machine should be closed now, ignoring budgets. It should if closing helps to replace the machine, and nothing
// requires it to stay open.
func (c closing) shouldClose(now time.Time, m *machine.Machine) bool {
	if c.demand.HasLocalVolume(m) {
		return false
	}
	if needsReplacement := m.Due(); !needsReplacement {
		return c.shouldCloseOversized(now, m)
	}
	if m.DueState.Get().DueFor.Kind == machine.ReplacedNoRoom {
		return false // a DaemonSet pod is pending on the machine, and should get the room that a Job leaves
	}
	if c.mustStayOpenForNow(now, m) || c.hasPermanentlyProtectedPods(m) {
		return false
	}
	if c.brakes.keepsPods(m) {
		return false // its drain would be refused, so another machine gets the turn
	}
	// A closed machine stays closed after its last Job has ended. Otherwise the next Job would arrive before the drain starts.
	blockedByPods := m.DueState.Get().Held
	return blockedByPods || m.Closed
}

// mustStayOpenForNow reports whether a temporary reason keeps a machine open. It schedules a plan for when the answer may change.
func (c closing) mustStayOpenForNow(now time.Time, m *machine.Machine) bool {
	closure := m.Closure.Get()
	if !closure.TurnSince.IsZero() {
		turnIsOver := !c.RequeueIfBefore(now, closure.TurnSince.Add(closingTurn))
		if turnIsOver {
			return true
		}
	}
	// Closing does not help if the machine's other pods cannot be moved. A recently refused drain or a postponed replacement indicates that.
	pauses := m.Pauses.Get()
	if recentlyRefused := c.RequeueIfBefore(now, pauses.DoNotMoveUntil); recentlyRefused {
		return true
	}
	if recentlyPostponed := c.RequeueIfBefore(now, pauses.PostponedAt.Add(replanPeriod)); recentlyPostponed {
		return true
	}
	recentlyNeededBySpread := c.RequeueIfBefore(now, closure.SpreadAt.Add(replanPeriod))
	return recentlyNeededBySpread
}

// hasPermanentlyProtectedPods reports whether a machine has pods that must not be evicted and will not finish on their own.
func (c closing) hasPermanentlyProtectedPods(m *machine.Machine) bool {
	rollUp := c.demand.Last
	unmovable := rollUp.Standing[m.ID][unmovablePods]
	evictableForReplacement := rollUp.Unprotected[m.ID]
	temporarilyProtected := rollUp.Transient[m.ID]
	if m.IsDeadline(m.DueState.Get().DueFor.Kind) {
		evictableForReplacement += rollUp.Degraded[m.ID]
	}
	return unmovable-evictableForReplacement-temporarilyProtected > 0
}

// pendingHostSpreadNeeds returns the needs whose pending pods could be blocked by a closed node. These needs have a DoNotSchedule topology
// spread by host name that ignores taints.
//
// The scheduler includes a closed node when it computes the skew of such a spread. If the closed node runs none of the need's pods, each
// pending pod needs a node of its own.
func (c closing) pendingHostSpreadNeeds() (needs []*podneeds.Need) {
	countsClosedNodes := func(spread podneeds.Spread) bool {
		isHardByHost := spread.TopologyKey == corev1.LabelHostname && spread.WhenUnsatisfiable == corev1.DoNotSchedule
		return isHardByHost && !spread.HonorTaints
	}
	for i := range c.demand.Last.Needs {
		need := &c.demand.Last.Needs[i]
		if need.Pending > 0 && slices.ContainsFunc(need.Profile.Spread, countsClosedNodes) {
			needs = append(needs, need)
		}
	}
	return needs
}

// mustStayOpenFor reports whether a machine has to stay open for the pending pods of a need with a hard spread by host name. It does if such a
// pod would fit on the machine when empty, unless pods of the same need are blocking the replacement.
func (c closing) mustStayOpenFor(m *machine.Machine, need *podneeds.Need) bool {
	runningPods := c.demand.Last.Standing[m.ID]
	var totalPods int32
	for id, count := range runningPods {
		if id != unmovablePods {
			totalPods += count
		}
	}
	// Do not keep the machine open for more of the Jobs that block it, or it would never be replaced. The roll-up does not say which need the
	// Jobs belong to. But if this need's pods outnumber the machine's long-running pods, some of them must be Jobs.
	longRunningPods := max(totalPods-c.endingPods(m), 0)
	if runningPods[need.ID] > longRunningPods {
		return false
	}
	emptyNode := fit.Cluster{}.New(m.ID, m.KnownLabels(), m.Taints, m.KnownAllocatable())
	room, _ := emptyNode.Fits(&fit.Pod{Profile: need.Profile})
	return room > 0
}

// endingPods counts the pods on a machine that block its replacement only for a while. These are Jobs, and pods whose protection expires.
func (c closing) endingPods(m *machine.Machine) int32 {
	return c.demand.Last.Transient[m.ID] + c.demand.Last.Jobs[m.ID]
}

// setClosed closes or opens a machine, and logs the change. For a machine that has to be replaced, closing also starts the closingTurn
// period, unless it is already running.
func (c closing) setClosed(now time.Time, m *machine.Machine, closed bool) {
	if closed && m.Due() && m.Closure.Get().TurnSince.IsZero() {
		m.Closure.Edit().TurnSince = now
		c.ScheduleSave()
	}
	if closed == m.Closed {
		return
	}
	m.Closed = closed
	c.ScheduleSaveAndPublish()
	if closed {
		m.Closure.Edit().Oversize.ClosedAt = now
		why := "a far cheaper node would hold them"
		if m.Due() {
			why = m.DueState.Get().DueFor.Detail
		}
		c.machines.Remark(m, "it takes no new pods, and stays until its pods have ended: "+why)
		return
	}
	m.Closure.Edit().OpenedAt = now
	if m.Up() {
		c.machines.Remark(m, "it takes new pods again")
	}
}

// closedIDs returns the IDs of the closed machines.
func (c closing) closedIDs() (ids []string) {
	for _, m := range c.machines.Sorted() {
		if m.Closed {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// A machine is oversized if a far cheaper node would hold its pods. See plan.Retiring. If Jobs run there, no saving evicts them. The retiring
// taint does not help either: a scheduler puts the next Job there while no other node has room. So such a machine is closed, too.
//
// Closing costs money until the last Job has ended, because the next Jobs need other nodes. The roll-up does not say when a Job ends. So a
// machine is closed only while its oldest Job has not run much longer than earlier Jobs on that machine.

// withMargin returns 1.5 times a measured time, because the next Job or the next gap between peaks may be somewhat longer.
func withMargin(measured time.Duration) time.Duration { return measured + measured/2 }

// followOldestJob measures how long the Jobs of a machine run.
func (c closing) followOldestJob(now time.Time, m *machine.Machine) {
	known := m.Closure.Get().Oversize.OldestJob
	if _, surveyed := c.demand.PodsOn(m); !surveyed || c.demand.Silent {
		if !known.IsZero() { // the Job may end long before the next survey, so its time cannot be measured
			m.Closure.Edit().Oversize.OldestJob = time.Time{}
		}
		return
	}
	if began := c.demand.Last.OldestJob(m.ID); !began.Equal(known) {
		m.Closure.Edit().Oversize.FollowOldestJob(now, began)
	}
}

// hasLongJob reports whether a Job has run far longer than all that were measured on its machine. It schedules a plan for when that will be
// so. A Job also counts as long if its start is unknown.
func (c closing) hasLongJob(now time.Time, m *machine.Machine) bool {
	state := m.Closure.Get().Oversize
	return c.endingPods(m) > 0 && !c.RequeueIfBefore(now, state.OldestJob.Add(withMargin(state.LongestRun)))
}

// followRetiring records since when each machine is oversized, and opens the machines that no longer are. It is called after each plan.
func (c closing) followRetiring(now time.Time) {
	for _, m := range c.machines.Sorted() {
		isTracked := !m.Closure.Get().Oversize.Since.IsZero()
		switch {
		case isOversized(m) && !isTracked:
			m.Closure.Edit().Oversize.Since = now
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
	if (!m.Closed && !isOversized(m)) || !c.allowsSaving(m) {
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
	if m.Closed {
		return true
	}
	state := m.Closure.Get().Oversize
	return c.endingPods(m) > 0 && !c.hasLongJob(now, m) && !c.RequeueIfBefore(now, state.Since.Add(state.Delay))
}

// allowsSaving reports whether a saving may keep pods off a machine. It may not while savings are stopped, or while a spread needs the machine.
func (c closing) allowsSaving(m *machine.Machine) bool {
	neededBySpread := m.Retiring != nil && m.Retiring.Untainted
	return !neededBySpread && !c.brakes.stops(consolidation) && !c.brakes.failuresKeepOpen(m)
}

// giveUpIfInVain opens a machine that is closed for a saving, if it has a long Job, if it has been closed for closingTurn, or if the nodes
// that were launched in its place cost more than half of its price.
//
// In the last two cases, it also delays the next closing. The delay is 1.5 times the time for which the machine has just been oversized.
// So the machine stays open between regular peaks.
func (c closing) giveUpIfInVain(now time.Time, m *machine.Machine) {
	closedAt := m.Closure.Get().Oversize.ClosedAt
	if !isClosedForSaving(m) || closedAt.IsZero() { // it is zero after a restart
		return
	}
	turnIsOver := !c.RequeueIfBefore(now, closedAt.Add(closingTurn))
	switch {
	case turnIsOver || c.costOfSubstitutes(m, closedAt) > m.Cost/2:
		state := &m.Closure.Edit().Oversize
		oversizedFor := now.Sub(cmp.Or(state.Since, closedAt))
		state.Delay = withMargin(max(state.Delay, oversizedFor))
		state.Since = now
		c.setClosed(now, m, false)
	case c.hasLongJob(now, m):
		c.setClosed(now, m, false)
	}
}

// costOfSubstitutes returns the price of the machines that were requested since some time, for pods that a closed machine would have taken.
func (c closing) costOfSubstitutes(closed *machine.Machine, since time.Time) (cost float64) {
	emptyNode := fit.Cluster{}.New(closed.ID, closed.KnownLabels(), closed.Taints, closed.KnownAllocatable())
	wouldTake := func(need *podneeds.Need) bool {
		room, _ := emptyNode.Fits(&fit.Pod{Profile: need.Profile})
		return room > 0
	}
	for _, m := range c.machines.Sorted() {
		isForNewPods := !m.RequestedAt.Before(since) && !holdsMovedPods(m.Assignment)
		if isForNewPods && c.demand.NeedOf(m.Assignment.Pods, wouldTake) != nil {
			cost += m.Cost
		}
	}
	return cost
}
