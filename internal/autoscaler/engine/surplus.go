package engine

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/failures"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/lifecycle"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scaledown"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/plan"
)

// surplus removes the machines that the plans of a cluster do not need. These removals have the cause Surplus or Consolidated.
type surplus struct {
	*scope.Scope
	flapping      *failures.Flapping
	idleRetention *scaledown.IdleRetention
	machines      *lifecycle.Machines
	reclaims      *reclaims
	brakes        *brakes
	reservations  *reservations
	idle          *idleMachines
	// surplusSince lists, for each pool, the times at which its machines became surplus, oldest first. The delay before a removal is measured
	// from these times. They are not tied to particular machines, so the delay does not restart if a later plan picks other machines of the
	// pool.
	surplusSince map[inventory.Pool][]time.Time
	// delayEnds lists, for each pool, the earliest times at which its surplus machines may be removed. It is parallel to surplusSince.
	delayEnds map[inventory.Pool][]time.Time
}

// resizeTimes returns the slice resized to n entries. It pads a short slice with the current time, and drops the newest entries of a long one.
func resizeTimes(times []time.Time, n int, now time.Time) []time.Time {
	for len(times) < n {
		times = append(times, now)
	}
	return times[:n]
}

func poolOfSet(set plan.ReclaimSet) inventory.Pool {
	return inventory.Pool{Offering: set.Offering, Domain: set.Domain}
}

// trackDelays keeps the waiting times of surplus machines up to date, but removes no machine. It is called instead of surplus.reclaim while a
// brake stops all removals.
func (s *surplus) trackDelays(now time.Time, sets []plan.ReclaimSet) {
	since := map[inventory.Pool][]time.Time{}
	s.delayEnds = map[inventory.Pool][]time.Time{}
	for _, set := range sets {
		pool := poolOfSet(set)
		since[pool] = resizeTimes(s.surplusSince[pool], int(set.Count), now)
		s.idleRetention.SetIdle(now, pool, s.countIdle(set))
		s.delayEnds[pool] = s.computeDelayEnds(now, pool, set, since[pool])
	}
	for pool := range s.surplusSince {
		if since[pool] == nil {
			s.idleRetention.SetIdle(now, pool, 0)
		}
	}
	s.surplusSince = since
}

// recordSelection records that the cluster has begun to drain a machine. The machine's pool then has one fewer surplus machine, so the pool's
// oldest waiting time is dropped. If the machine was idle, the drain is also recorded in s.idleRetention.
func (s *surplus) recordSelection(m *machine.Machine) {
	pool := m.Pool()
	if len(s.surplusSince[pool]) > 0 {
		s.surplusSince[pool] = s.surplusSince[pool][1:]
		s.delayEnds[pool] = s.delayEnds[pool][1:]
	}
	if wasIdle := !m.Assignment.Leaving; wasIdle {
		s.idleRetention.Reclaimed(pool)
	}
}

// countIdle returns how many surplus machines of a ReclaimSet are idle. A machine is not idle if a consolidation still has to move its
// pods.
func (s *surplus) countIdle(set plan.ReclaimSet) (idle int) {
	for _, id := range set.Surplus {
		m := s.machines.ByID[id]
		if m == nil || m.State != machine.Active {
			continue
		}
		if !m.Assignment.Leaving {
			idle++
		}
	}
	return idle
}

// computeDelayEnds returns when each surplus machine of a pool may be removed. startTimes lists when each machine began to wait, oldest first.
// A wait normally lasts for the pool's delay, with four exceptions:
//
//   - Machines that were kept idle wait at most for wantedDelay if a cluster wants their stock. They come first.
//   - Machines from an incomplete launch wait only for Policy.ConsolidationDelay. They come next.
//   - If the pool is likely to be needed again soon, some machines are retained for longer. They get the newest start times.
//   - Machines that a reservation needs wait at least until it ends. They also get the newest start times.
func (s *surplus) computeDelayEnds(now time.Time, pool inventory.Pool, set plan.ReclaimSet, startTimes []time.Time) []time.Time {
	longerDelay, retained := s.idleRetention.Longer(now, pool)
	if set.Cause == capacity.RemovalConsolidated {
		// Retain nothing during a consolidation. Only idle machines are worth retaining, but the cluster chooses which candidates to drain, so
		// the retained machine might be one that has pods.
		retained = 0
	}
	var wanted, partial int
	for _, id := range set.Surplus {
		switch m := s.machines.ByID[id]; {
		case s.idle.isWanted(m):
			wanted++
		case m != nil && m.Partial:
			partial++
		}
	}
	reserved, reservedUntil := s.reservations.keptMachines(pool)
	firstRetained := len(startTimes) - retained
	firstReserved := len(startTimes) - reserved
	ends := make([]time.Time, len(startTimes))
	for i, start := range startTimes {
		delay := s.flapping.Delay(pool)
		switch {
		case i < wanted:
			delay = min(s.Policy.ConsolidationDelay, wantedDelay)
		case i < wanted+partial:
			delay = s.Policy.ConsolidationDelay
		case i >= firstRetained:
			delay = max(delay, longerDelay)
		}
		ends[i] = start.Add(delay)
		if i >= firstReserved {
			ends[i] = timeutil.Latest(ends[i], reservedUntil)
		}
	}
	return ends
}

// reclaim applies a plan's list of surplus machines. For each pool, it updates the waiting times and the drain instruction.
func (s *surplus) reclaim(now time.Time, p *plan.Plan) {
	// When a plan launches an offering, it does not list that offering's idle machines as surplus. For a trial launch this is misleading,
	// because the idle machines are still not needed. So skip this plan, and leave the waiting times unchanged.
	launchesTrial := slices.ContainsFunc(p.Launches, func(l plan.Launch) bool { return len(l.Trial) > 0 })
	if launchesTrial {
		s.RequeueAfter(now, time.Second)
		return
	}
	s.brakes.groups.queuedEmpty = map[string]int32{}
	s.markOffered(p.Reclaims)
	sets := s.setsByPool(p.Reclaims)
	since := map[inventory.Pool][]time.Time{}
	s.delayEnds = map[inventory.Pool][]time.Time{}
	for _, pool := range s.poolsInBudgetOrder(sets) {
		if times := s.adjustInstruction(now, pool, sets[pool]); len(times) > 0 {
			since[pool] = times
		}
	}
	s.surplusSince = since
}

// markOffered sets Machine.Offered on the machines that the cluster may select for a drain, and clears it on all other machines.
func (s *surplus) markOffered(sets []plan.ReclaimSet) {
	for _, m := range s.machines.Sorted() {
		m.Offered = false
	}
	for _, set := range sets {
		for _, id := range set.Candidates {
			if m := s.machines.ByID[id]; m != nil { // the machine may have been removed during the plan
				m.Offered = slices.Contains(set.Surplus, id) || s.brakes.maySubstitute(m)
			}
		}
	}
}

// setsByPool maps each pool to its ReclaimSet in the plan. The caller also has to update pools that are no longer in the plan, but still have
// waiting times or a drain instruction. These pools get an empty ReclaimSet.
func (s *surplus) setsByPool(sets []plan.ReclaimSet) map[inventory.Pool]plan.ReclaimSet {
	byPool := map[inventory.Pool]plan.ReclaimSet{}
	for _, inst := range s.reclaims.all {
		if inst.isSaving() {
			byPool[inst.pool] = plan.ReclaimSet{}
		}
	}
	for pool := range s.surplusSince {
		byPool[pool] = plan.ReclaimSet{}
	}
	for _, set := range sets {
		byPool[poolOfSet(set)] = set
	}
	return byPool
}

// poolsInBudgetOrder returns the pools in the order in which they may use the disruption budgets. Pools whose machines have had the fewest
// refused drains come first. Otherwise machines that cannot be drained would use up the budget again and again. Ties are broken in favor of the
// largest saving.
func (s *surplus) poolsInBudgetOrder(sets map[inventory.Pool]plan.ReclaimSet) []inventory.Pool {
	fewestRefusals := map[inventory.Pool]int{}
	for pool, set := range sets {
		for i, id := range set.Surplus {
			m := s.machines.ByID[id]
			if m == nil {
				continue
			}
			if refusals := m.Pauses.Get().Refusals; i == 0 || refusals < fewestRefusals[pool] {
				fewestRefusals[pool] = refusals
			}
		}
	}
	pools := inventory.SortedPools(sets)
	slices.SortStableFunc(pools, func(a, b inventory.Pool) int {
		return cmp.Or(cmp.Compare(fewestRefusals[a], fewestRefusals[b]), cmp.Compare(sets[b].Savings, sets[a].Savings))
	})
	return pools
}

// adjustInstruction sets how many machines of a pool the cluster is asked to drain. The goal is the number of surplus machines that have
// waited long enough, but the brakes may allow fewer. It returns the pool's new value for surplusSince.
func (s *surplus) adjustInstruction(now time.Time, pool inventory.Pool, set plan.ReclaimSet) []time.Time {
	inst := s.reclaims.forSurplusIn(pool)
	if inst == nil {
		inst = &instruction{Removal: surplusRemoval, pool: pool}
	}
	draining, selectable := s.reclaims.candidates(now, inst)
	if set.Count > 0 {
		if changed := inst.updateFromPlan(set, len(draining) > 0); changed {
			inst.updateSaving(set)
			s.SchedulePublish()
		}
	}
	surplusCount := min(int(set.Count), len(selectable))
	usedAgain := len(s.surplusSince[pool]) - surplusCount
	s.flapping.Used(now, pool, usedAgain)
	s.idleRetention.SetIdle(now, pool, s.countIdle(set))
	since := resizeTimes(s.surplusSince[pool], surplusCount, now)
	s.lowerDrainCount(inst, selectable, surplusCount)
	s.delayEnds[pool] = s.computeDelayEnds(now, pool, set, since)
	// Count the machines whose delay has ended. The machines that the instruction already asks for need not be checked again.
	pastDelay := inst.LeftToSelect
	for int(pastDelay) < surplusCount && !s.brakes.isDelayed(now, inst.Removal, s.delayEnds[pool][pastDelay]) {
		pastDelay++
	}
	s.raiseDrainCount(now, inst, set, pastDelay)
	return since
}

// lowerDrainCount reduces how many machines an instruction asks the cluster to drain. It does so in two cases:
//
//   - The pool has fewer surplus machines than before, not counting the machines that reservations need.
//   - Pods have started on candidates that were empty. These machines are no longer exempt from the default disruption budget.
//
// To detect the second case, it updates inst.exemptCandidates.
func (s *surplus) lowerDrainCount(inst *instruction, selectable []*machine.Machine, surplusCount int) {
	alreadyWithinBudget := max(inst.LeftToSelect-inst.exemptCandidates, 0)
	exemptBefore := inst.exemptCandidates
	inst.exemptCandidates = 0
	for _, m := range selectable {
		if !s.brakes.hasDefaultBudget(m, inst.Removal) {
			inst.exemptCandidates++
		}
	}
	if inst.LeftToSelect > 0 && inst.exemptCandidates != exemptBefore {
		s.SchedulePublish() // the feed says how many drains are exempt
	}
	allowedByDefaultBudget := int(alreadyWithinBudget + inst.exemptCandidates)
	reserved, _ := s.reservations.keptMachines(inst.pool)
	removable := max(surplusCount-reserved, 0)
	limit := min(removable, allowedByDefaultBudget)
	if int(inst.LeftToSelect) > limit {
		inst.LeftToSelect = int32(limit)
		s.ScheduleSaveAndPublish()
	}
}

// raiseDrainCount raises the number of machines that an instruction asks for toward desiredCount, as far as the brakes allow. A new instruction
// is added to the cluster only when its count becomes positive.
func (s *surplus) raiseDrainCount(now time.Time, inst *instruction, set plan.ReclaimSet, desiredCount int32) {
	// If the brakes allow only some of the drains, the loop runs again. Checking the brakes again schedules a plan for when the remaining
	// drains may start.
	for inst.LeftToSelect < desiredCount {
		missing := desiredCount - inst.LeftToSelect
		spareExemptCandidates := max(inst.exemptCandidates-inst.LeftToSelect, 0)
		byDefaultBudget := spareExemptCandidates + s.brakes.allowedByDefaultBudget(now)
		increase := min(missing, byDefaultBudget, s.brakes.allowed(now, inst.Removal), s.brakes.groups.allowedInSet(now, set))
		if increase == 0 {
			s.brakes.groups.queueEmpty(set, missing)
			return
		}
		inst.LeftToSelect += increase
		inst.Reason = set.Reason
		inst.updateSaving(set)
		s.brakes.recordStart(now, inst.Removal, increase)
		if isNew := inst.ID == ""; isNew {
			s.reclaims.add(inst, fmt.Sprintf("%d of %s in %s", inst.LeftToSelect, inst.pool.Offering, inst.pool.Domain))
		}
	}
}
