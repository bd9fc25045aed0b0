package engine

import (
	"cmp"
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
)

// start selects the machines to replace. Machines whose Node is not Ready are terminated. The others get no more pods, and are drained
// once their pods fit elsewhere.
func (s replacer) start(now time.Time) {
	s.daemons.Update(now)
	withoutRoom := s.daemons.Due(now)
	var expired []*machine.Machine
	for _, m := range s.machines.Sorted() {
		s.cancelIfObsolete(m)
		_, lacksRoom := withoutRoom[m]
		s.updateDueState(now, m, lacksRoom)
		if !m.Due() || m.DueState.Get().Held || m.Leaving() {
			continue
		}
		if m.State == machine.Reclaiming && !m.WasEmpty && s.brakes.mayEverReplace(now, m) {
			m.Replaced = m.DueState.Get().DueFor // so new demand does not end its drain
			s.machines.Leave(now, m, replacement.Cause, "it is replaced: "+m.ReplacedText())
		}
		if m.State == machine.Active && s.knowsPods(now, m, m.DueState.Get().DueFor.Kind) && !s.RequeueIfBefore(now, m.Pauses.Get().DoNotMoveUntil) {
			expired = append(expired, m)
		}
	}
	s.closing.update(now)
	s.repairs.run(now)
	if len(expired) == 0 {
		return
	}
	// Closed machines come first, and those that were tried in vain last. Of the others, empty ones come first.
	groups := s.brakes.groups
	noStock := s.brakes.groupsWithoutStock(now, replacement)
	slices.SortStableFunc(expired, func(a, b *machine.Machine) int {
		ofA := a.Pauses.Get()
		ofB := b.Pauses.Get()
		return cmp.Or(capacity.CompareBools(b.Closed, a.Closed), ofA.PostponedAt.Compare(ofB.PostponedAt), cmp.Compare(ofA.Refusals, ofB.Refusals),
			capacity.CompareBools(groups.isEmpty(b), groups.isEmpty(a)))
	})
	allowed := s.brakes.allowed(now, replacement)
	budget := groups.cachedBudgets(now)
	started := map[*provider.NodeGroup]int32{}
	drains := s.brakes.allowedByDefaultBudget(now)
	for _, m := range expired {
		forEmpty := min(groups.queuedEmpty[m.GroupName()], budget(m, capacity.RemovalSurplus))
		if allowed == 0 || started[m.NodeGroup]+forEmpty >= budget(m, replacement.Cause) || noStock[m.GroupName()] || s.renewals.delays(m) {
			continue
		}
		if s.brakes.hasDefaultBudget(m, replacement) {
			if drains == 0 {
				continue
			}
			drains--
		}
		allowed--
		started[m.NodeGroup]++
		m.Replaced = m.DueState.Get().DueFor
		if m.Replaced.Kind == machine.ReplacedNoRoom {
			s.daemons.Started(now, withoutRoom[m])
			// The scheduler may have placed pods elsewhere than planned, and the new nodes have to suit those that really leave.
			s.machines.FollowSurvey(s.demand.Last.Standing)
		}
		s.machines.Leave(now, m, replacement.Cause, "it is replaced: "+m.ReplacedText())
	}
}

// cancelIfObsolete cancels a replacement whose drain has not started, if its reason is gone or pods forbid it now.
func (s replacer) cancelIfObsolete(m *machine.Machine) {
	switch kind := m.Replaced.Kind; {
	case !m.AwaitsReplacement():
	case kind == machine.ReplacedNoRoom && s.demand.Reported && !s.daemons.WaitFor(m):
		s.cancel(m, "no pod of a DaemonSet waits for room on it")
	case kind == machine.ReplacedOutdated && m.Outdated == "":
		s.cancel(m, "it is no longer outdated")
	case s.heldByPods(m, kind):
		s.cancel(m, "it has protected pods")
	}
}
