package engine

import (
	"cmp"
	"maps"
	"math"
	"reflect"
	"slices"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/lifecycle"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/backoff"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/removal"
)

// instruction asks a cluster to drain machines of one pool. It lists candidates, and the cluster selects which of them to drain. A selected
// machine enters the Reclaiming state, and the instruction's ID is stored in Machine.Reclaim.
//
// The instruction ends when all selected machines are being terminated, or when pods need the machines again.
type instruction struct {
	removal.Removal
	ID, Reason string
	pool       inventory.Pool
	// LeftToSelect is how many machines the cluster still has to select.
	LeftToSelect int32
	// Excluded is the set of machines whose drain was cancelled or refused. They are no longer candidates. This keeps a late report from the
	// cluster from restarting the drain.
	Excluded map[string]bool
	// Machine is the ID of the machine to drain, when the cause is Replaced or Interrupted. It is empty when the cluster chooses the machines.
	Machine string
	// BelowPriority limits the candidates to machines whose pods have a lower priority than this value. It is used only for the cause
	// Preempted.
	BelowPriority int32
	// isForGuarantee is true if the machines are preempted to give another cluster its guaranteed number of machines. In that case, the other cluster's
	// pods need not have a higher priority than the evicted pods.
	isForGuarantee bool
	// targets says where the evicted pods should go. It maps the ID of each receiving machine to all pods that are planned on that machine. It
	// is set for the causes Consolidated, Replaced and Interrupted.
	targets map[string]map[string]int32
	// saving is the cost per hour that removing one machine saves. A change in the saving alone is not sent to the cluster, because every
	// update of an instruction makes the cluster examine all its nodes.
	saving float64
	// exemptCandidates counts the candidates that were exempt from the default disruption budget in the last pass, such as empty machines. The
	// cluster selects empty nodes first.
	exemptCandidates int32
	// publishedCandidates lists the machines that the cluster could select after the last pass. It is kept to detect changes.
	publishedCandidates []*machine.Machine
	// onlyEmpty is true if the last roll-up showed no pods on the candidates. The cluster then drains only nodes that are still empty, because
	// pods may start on them before the instruction arrives.
	onlyEmpty bool
}

// isSaving reports whether the instruction removes machines to lower the cost. Its cause is then Surplus or Consolidated.
func (inst *instruction) isSaving() bool {
	return inst.Cause == capacity.RemovalSurplus || inst.Cause == capacity.RemovalConsolidated
}

// updateSaving copies the hourly saving from a plan's ReclaimSet. It does nothing if the ReclaimSet has a different cause from the instruction.
// That happens if the plan removes empty machines while the drains of a consolidation are still running.
func (inst *instruction) updateSaving(set plan.ReclaimSet) {
	if inst.Cause == cmp.Or(set.Cause, capacity.RemovalSurplus) {
		inst.saving = set.Savings
	}
}

// updateFromPlan copies the cause and the targets from a plan's ReclaimSet, and reports whether they have changed.
//
// draining is true if the cluster is already draining machines for this instruction. The plan does not cover those drains, so the instruction
// keeps its earlier targets, and its cause never changes back from Consolidated to Surplus.
func (inst *instruction) updateFromPlan(set plan.ReclaimSet, draining bool) (changed bool) {
	cause := capacity.RemovalSurplus
	targets := map[string]map[string]int32{}
	if draining {
		cause = inst.Cause
		maps.Copy(targets, inst.targets)
	}
	maps.Copy(targets, set.Targets)
	if set.Cause == capacity.RemovalConsolidated {
		cause = set.Cause
	}
	changed = cause != inst.Cause || !reflect.DeepEqual(targets, inst.targets)
	inst.Cause = cause
	inst.targets = targets
	return changed
}

// matches reports whether the instruction could apply to a machine. The machine must be Active, in the instruction's pool, and not
// excluded. If the instruction names one machine, no other machine matches.
func (inst *instruction) matches(m *machine.Machine) bool {
	if m.State != machine.Active || m.Pool() != inst.pool {
		return false
	}
	matchesID := inst.Machine == "" || inst.Machine == m.ID
	return matchesID && !inst.Excluded[m.ID]
}

// reclaims holds the drain instructions of a cluster, and tracks the progress of their drains. Other types (surplus, replacer and preemption)
// decide which machines to remove.
type reclaims struct {
	*scope.Scope
	demand   *rollups.Demand
	machines *lifecycle.Machines
	all      []*instruction
}

// find returns the first instruction that matches, or nil if there is none.
func (r *reclaims) find(matches func(*instruction) bool) *instruction {
	if i := slices.IndexFunc(r.all, matches); i >= 0 {
		return r.all[i]
	}
	return nil
}

// forMachine returns the instruction that names a machine as its only candidate, or nil if there is none.
func (r *reclaims) forMachine(id string) *instruction {
	return r.find(func(inst *instruction) bool { return inst.Machine == id })
}

// forSurplusIn returns the instruction for the surplus machines of a pool, or nil if there is none.
func (r *reclaims) forSurplusIn(pool inventory.Pool) *instruction {
	return r.find(func(inst *instruction) bool { return inst.isSaving() && inst.pool == pool })
}

func (r *reclaims) byID(id string) *instruction {
	return r.find(func(inst *instruction) bool { return inst.ID == id })
}

// add gives an instruction an ID, logs it, and adds it to the cluster. The description names the affected machines in the log message.
func (r *reclaims) add(inst *instruction, description string) {
	inst.ID = "r-" + r.NewID()
	inst.Excluded = map[string]bool{}
	r.all = append(r.all, inst)
	r.Note(inst.ID, "removing "+description+": "+inst.Reason)
	r.ScheduleSaveAndPublish()
}

// remove deletes all instructions that match.
func (r *reclaims) remove(matches func(*instruction) bool) {
	before := len(r.all)
	r.all = slices.DeleteFunc(r.all, matches)
	if len(r.all) != before {
		r.ScheduleSaveAndPublish()
	}
}

// update removes the finished instructions. It also schedules a feed if the candidates of an instruction have changed. Candidates change
// after a plan, or when the pause after a refused drain ends.
func (r *reclaims) update(now time.Time) {
	r.remove(func(inst *instruction) bool {
		draining, selectable := r.candidates(now, inst)
		r.publishIfChanged(inst, selectable)
		nothingToSelect := inst.LeftToSelect == 0 || len(selectable) == 0
		isFinished := len(draining) == 0 && nothingToSelect
		return isFinished
	})
}

// publishIfChanged updates inst.publishedCandidates and inst.onlyEmpty, and schedules a feed if either has changed. It does nothing once the
// cluster has selected all machines.
func (r *reclaims) publishIfChanged(inst *instruction, selectable []*machine.Machine) {
	onlyEmpty := inst.onlyEmpty
	if knowsRunningPods := len(r.demand.Last.Standing) > 0; knowsRunningPods {
		onlyEmpty = inst.isSaving() && !slices.ContainsFunc(selectable, r.demand.HasPods)
	}
	changed := !slices.Equal(selectable, inst.publishedCandidates) || onlyEmpty != inst.onlyEmpty
	if inst.LeftToSelect > 0 && changed {
		inst.publishedCandidates = selectable
		inst.onlyEmpty = onlyEmpty
		r.SchedulePublish()
	}
}

// totalToDrain returns the number of machines that the cluster is draining, plus the number that it still has to select.
func (r *reclaims) totalToDrain() int32 {
	n := int32(r.machines.Count(func(m *machine.Machine) bool { return m.State == machine.Reclaiming }))
	for _, inst := range r.all {
		n += inst.LeftToSelect
	}
	return n
}

// wasRecentlyRefused reports whether a removal has to wait because the cluster has recently refused to drain the machine. If so, it schedules a
// plan for the end of the wait.
func (r *reclaims) wasRecentlyRefused(now time.Time, kind removal.Removal, m *machine.Machine) bool {
	return kind.Obeys(removal.Refusal) && r.RequeueIfBefore(now, m.Pauses.Get().KeptUntil)
}

// candidates returns the machines that the cluster is draining for an instruction, and the machines that it may still select.
func (r *reclaims) candidates(now time.Time, inst *instruction) (draining, selectable []*machine.Machine) {
	for _, m := range r.machines.In(inst.pool) {
		if m.State == machine.Reclaiming && m.Reclaim == inst.ID {
			draining = append(draining, m)
			continue
		}
		if r.wasRecentlyRefused(now, inst.Removal, m) {
			continue
		}
		if inst.matches(m) && r.causeApplies(inst, m) {
			selectable = append(selectable, m)
		}
	}
	return draining, selectable
}

// causeApplies reports whether a machine may be removed for the cause of an instruction. For a preemption, the machine's pods must have a
// low enough priority, and the machine must not belong to a reservation. For a saving, the last plan must have listed the machine as a
// candidate.
func (r *reclaims) causeApplies(inst *instruction, m *machine.Machine) bool {
	if inst.Obeys(removal.LocalVolume) && r.demand.HasLocalVolume(m) {
		return false
	}
	if inst.Cause == capacity.RemovalPreempted {
		return r.demand.Priority(m) < inst.BelowPriority && !m.Reserved()
	}
	if inst.isSaving() {
		return m.Offered
	}
	return true
}

// recordProgress handles the cluster's report that it is draining a machine, or has drained it. The first such report means that the
// cluster has selected the machine. The machine then enters the state Reclaiming, and recordProgress returns true.
func (r *reclaims) recordProgress(now time.Time, inst *instruction, m *machine.Machine, drained bool) (selected bool) {
	selected = inst.matches(m) && inst.LeftToSelect > 0
	if selected {
		inst.LeftToSelect--
		m.WasEmpty = !r.demand.HasPodsToEvict(m)
		if m.WasEmpty {
			inst.exemptCandidates = max(inst.exemptCandidates-1, 0)
		}
		m.Reclaim = inst.ID
		if !m.Leaving() {
			m.Cause = inst.Cause
		}
		r.machines.Enter(now, m, machine.Reclaiming, "the cluster drains it")
	}
	belongsToInstruction := m.State == machine.Reclaiming && m.Reclaim == inst.ID
	if drained && belongsToInstruction && !m.Drained {
		m.Drained = true
		r.machines.Updated(now)
	}
	return selected
}

// maxPauseDoublings limits how often the pause after a refused drain (Pauses.DoNotMoveUntil) is doubled. A pause of one minute grows to at most
// 17 hours.
const maxPauseDoublings = 10

const (
	// noticeTime is how long the drain of an interrupted machine waits for room on other nodes before it is forced. Clouds terminate a machine
	// between 30 seconds and two minutes after the interruption notice.
	noticeTime = 75 * time.Second
	// interruptionRetry is the longest pause before a refused drain of an interrupted machine is tried again.
	interruptionRetry = noticeTime / 10
)

// recordRefusal handles the cluster's report that it cannot drain a machine. It starts up to two pauses:
//
//   - The drain is not tried again before Pauses.KeptUntil.
//   - Unless the machine waits for its replacement, its removal is cancelled, and plans do not move its pods before Pauses.DoNotMoveUntil.
//     This pause doubles with each refusal.
func (r *reclaims) recordRefusal(now time.Time, inst *instruction, m *machine.Machine, message string) {
	if !m.Up() || inst.Excluded[m.ID] {
		return
	}
	why := "the cluster cannot drain it: " + message
	m.Pauses.Edit().KeptUntil = r.nextTryAfterRefusal(now, inst, m)
	m.Pauses.Edit().RefusedPreemption = inst.Cause == capacity.RemovalPreempted
	// A recent replacement is not cancelled, because the old machine's pods may only be waiting for the new node.
	waitsForNewNode := m.AwaitsReplacement() && now.Before(m.CausedAt.Add(r.Policy.RegistrationDeadline))
	if !waitsForNewNode {
		doublings := min(m.Pauses.Get().Refusals, maxPauseDoublings)
		m.Pauses.Edit().DoNotMoveUntil = now.Add(backoff.Doubled(r.Policy.KeptBackoff, doublings, backoff.NoLimit))
		m.Pauses.Edit().Refusals++
		if m.State == machine.Reclaiming {
			r.withdraw(now, m, why)
			return
		}
		m.Cancel()
	}
	inst.Excluded[m.ID] = true
	r.machines.Remark(m, why)
	r.machines.Updated(now)
}

// nextTryAfterRefusal returns when the drain of a machine may be tried again after a refusal. The normal wait is Policy.KeptBackoff. An
// interrupted machine waits less, and never beyond the time at which its drain becomes forced.
func (r *reclaims) nextTryAfterRefusal(now time.Time, inst *instruction, m *machine.Machine) time.Time {
	if m.Cause != capacity.RemovalInterrupted {
		return now.Add(r.Policy.KeptBackoff)
	}
	nextTry := now.Add(min(r.Policy.KeptBackoff, interruptionRetry))
	if inst.Forced {
		return nextTry
	}
	return timeutil.Earliest(nextTry, m.CausedAt.Add(noticeTime))
}

// withdraw cancels the drain of a machine, and makes the machine Active again. Its instruction cannot select it a second time.
func (r *reclaims) withdraw(now time.Time, m *machine.Machine, why string) {
	if inst := r.byID(m.Reclaim); inst != nil {
		inst.Excluded[m.ID] = true
	}
	m.Cancel()
	r.machines.Enter(now, m, machine.Active, why)
}

// withdrawNeeded cancels the drains of machines that are needed again, because the new plan assigns pods to them. It skips drains that began
// while the planner was running, because the plan could not consider them.
func (r *reclaims) withdrawNeeded(now time.Time, in *plan.Cluster, planned map[string]plan.Assignment) {
	for i := range in.Machines {
		m := r.machines.ByID[in.Machines[i].ID]
		if m == nil || m.State != machine.Reclaiming {
			continue
		}
		plannerKnewOfDrain := in.Machines[i].State == plan.MachineReclaiming
		if plannerKnewOfDrain && len(planned[m.ID].Pods) > 0 {
			r.withdraw(now, m, "the demand has returned")
		}
	}
}

// withdrawAll cancels all drains and replacements, and removes all instructions.
func (r *reclaims) withdrawAll(now time.Time, why string) {
	for _, m := range r.machines.Sorted() {
		waitsForDrain := m.State == machine.Active && m.IsReplaced()
		if m.State == machine.Reclaiming || waitsForDrain {
			r.withdraw(now, m, why)
		}
	}
	r.remove(func(*instruction) bool { return true })
}

// priorityLimit returns the priority limit that is stored and sent to the cluster. Only pods with a lower priority may be evicted. A forced
// removal may evict any pod, so its limit is the highest possible value. The result is nil if the removal is neither forced nor a preemption.
func (inst *instruction) priorityLimit() *int32 {
	switch {
	case inst.Forced:
		return new(int32(math.MaxInt32))
	case inst.Cause == capacity.RemovalPreempted:
		return new(inst.BelowPriority)
	}
	return nil
}
