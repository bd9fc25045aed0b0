package engine

import (
	"maps"
	"reflect"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/inventory"
	"github.com/drover-sh/drover/autoscaler/internal/engine/lifecycle"
	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/removal"
)

// forcedDrainTime returns when the drain of an interrupted machine stops waiting for other places for its pods. Normally that is after the noticeTime.
// If the machine is interrupted because its offering ends, the drain waits until half of inventory.DrainAhead is left.
func (r replacer) forcedDrainTime(m *machine.Machine) time.Time {
	noticeEnd := m.CausedAt.Add(noticeTime)
	o := r.Stock.Offering(m.Offering)
	if o == nil || m.CausedAt.Before(o.EndsAt.Add(-inventory.DrainAhead)) {
		return noticeEnd
	}
	return timeutil.Latest(noticeEnd, o.EndsAt.Add(-inventory.DrainAhead/2))
}

// requestDrains asks the cluster to drain the machines that are replaced or interrupted. The cluster drains a machine once its pods have another
// place. It drains an interrupted machine in any case before the machine ends.
func (r replacer) requestDrains(now time.Time) {
	for _, m := range r.machines.Sorted() {
		r.terminateIfBlocked(now, m)
		if m.ProviderDrains || r.demand.BlocksReplacement(m) {
			// No new drain starts. A drain that has begun goes on, and is never forced.
			r.reclaims.remove(func(inst *instruction) bool { return inst.Machine == m.ID && m.State == machine.Active })
			continue
		}
		kind, reason := r.removalFor(now, m)
		needsDrain := reason != "" && m.Up() && !m.Drained
		if needsDrain && !r.brakes.stops(kind) {
			r.endRefusalIfPrepared(now, m)
			r.ensureInstruction(now, m, kind, reason)
			r.updateTargets(m)
		}
	}
}

// removalFor returns the kind of removal for a machine, and its reason. The reason is empty if the machine is neither replaced nor interrupted.
func (r replacer) removalFor(now time.Time, m *machine.Machine) (kind removal.Removal, reason string) {
	if m.Cause == capacity.RemovalInterrupted {
		forced := !r.RequeueIfBefore(now, r.forcedDrainTime(m))
		return removal.Removal{Cause: m.Cause, Forced: forced}, lifecycle.InterruptedReason
	}
	if isRenewed(m) {
		return renewal, m.ReplacedText()
	}
	return removalOf(m.Cause), m.ReplacedText()
}

// endRefusalIfPrepared ends the pause after a refused drain if the new machines have become Ready since the refusal. The cluster has then
// refused only because they were missing.
func (r replacer) endRefusalIfPrepared(now time.Time, m *machine.Machine) {
	pauseEnd := m.Pauses.Get().KeptUntil
	if !m.AwaitsReplacement() || !now.Before(pauseEnd) {
		return
	}
	refusedAt := pauseEnd.Add(-r.Policy.KeptBackoff)
	if r.daemons.Prepared(m, refusedAt) {
		m.Pauses.Edit().KeptUntil = now
	}
}

// ensureInstruction adds an instruction for a machine, or changes the machine's instruction to the given kind of removal.
func (r replacer) ensureInstruction(now time.Time, m *machine.Machine, kind removal.Removal, reason string) {
	// An instruction for several machines cannot be forced, so the machine leaves that instruction and gets its own.
	if kind.Forced && m.State == machine.Reclaiming {
		if current := r.reclaims.byID(m.Reclaim); current == nil || current.Machine == "" {
			r.reclaims.withdraw(now, m, "it may end before the drain does")
		}
	}
	inst := r.reclaims.forMachine(m.ID)
	if inst == nil {
		if m.State == machine.Active && !r.reclaims.isRefused(now, kind, m) {
			r.reclaims.add(&instruction{Removal: kind, Reason: reason, pool: m.Pool(), Machine: m.ID, LeftToSelect: 1}, m.ID)
		}
		return
	}
	// A forced instruction stays forced, although a restart of the autoscaler starts the noticeTime again.
	if inst.Removal != kind && !inst.Forced {
		inst.Removal = kind
		inst.Reason = reason
		r.Note(inst.ID, "reclaiming "+m.ID+": "+reason)
		r.ScheduleSaveAndPublish()
	}
}

// updateTargets updates the targets in a machine's instruction, as long as the drain has not started.
func (r replacer) updateTargets(m *machine.Machine) {
	inst := r.reclaims.forMachine(m.ID)
	if inst == nil || m.State != machine.Active {
		return
	}
	if targets := r.findTargets(m); !reflect.DeepEqual(targets, inst.targets) {
		inst.targets = targets
		r.SchedulePublish()
	}
}

// findTargets maps each machine that has a free planned place for a pod of m to all its planned pods. The manager needs them because it may not
// find the plan's packing by itself. Without a survey, targets returns nil.
func (r replacer) findTargets(m *machine.Machine) (targets map[string]map[string]int32) {
	running := r.demand.Last.Standing
	for need := range running[m.ID] {
		for _, other := range r.machines.Sorted() {
			stays := other.State == machine.Active && !other.Leaving()
			if !stays || targets[other.ID] != nil {
				continue
			}
			if other.Allotment.Pods[need] > running[other.ID][need] {
				maputil.Put(&targets, other.ID, maps.Clone(other.Allotment.Pods))
			}
		}
	}
	return targets
}
