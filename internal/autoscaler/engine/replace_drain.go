package engine

import (
	"maps"
	"reflect"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/lifecycle"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/removal"
)

// forcedDrainTime returns when the drain of an interrupted machine becomes forced. A forced drain evicts pods even if they fit nowhere else.
//
// Normally that time is noticeTime after the interruption. An offering with an end date gives more notice: its machines are interrupted
// inventory.DrainAhead before the end. Their drains are forced halfway through that period.
func (r replacer) forcedDrainTime(m *machine.Machine) time.Time {
	noticeEnd := m.CausedAt.Add(noticeTime)
	o := r.Stock.Offering(m.Offering)
	if o == nil {
		return noticeEnd
	}
	interruptedForOtherReason := m.CausedAt.Before(o.EndsAt.Add(-inventory.DrainAhead))
	if interruptedForOtherReason {
		return noticeEnd
	}
	return timeutil.Latest(noticeEnd, o.EndsAt.Add(-inventory.DrainAhead/2))
}

// requestDrains adds or updates a drain instruction for each machine that is being replaced or is interrupted. It skips machines that the
// provider drains itself. It also skips outdated machines with protected pods, which terminateIfBlocked handles.
//
// The cluster starts a drain once the pods fit elsewhere. An interrupted machine is drained before the cloud terminates it, even if its pods
// fit nowhere else.
func (r replacer) requestDrains(now time.Time) {
	for _, m := range r.machines.Sorted() {
		r.terminateIfBlocked(now, m)
		if m.ProviderDrains || r.demand.BlocksReplacement(m) {
			// Remove the instruction, unless its drain has begun. A drain that has begun continues, but never becomes forced.
			r.reclaims.remove(func(inst *instruction) bool { return inst.Machine == m.ID && m.State == machine.Active })
			continue
		}
		kind, reason := r.removalFor(now, m)
		needsDrain := reason != "" && m.Up() && !m.Drained
		if needsDrain && !r.brakes.stops(kind) {
			r.allowRetryIfReplacementsReady(now, m)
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
	if isMarkedForRenewal(m) {
		return renewal, m.ReplacedText()
	}
	return removalOf(m.Cause), m.ReplacedText()
}

// allowRetryIfReplacementsReady ends the pause after a refused drain early if the replacement machines have become Ready in the meantime. In
// that case, the cluster refused the drain only because those machines were missing.
func (r replacer) allowRetryIfReplacementsReady(now time.Time, m *machine.Machine) {
	pauseEnd := m.Pauses.Get().KeptUntil
	if !m.AwaitsReplacement() || !now.Before(pauseEnd) {
		return
	}
	refusedAt := pauseEnd.Add(-r.Policy.KeptBackoff)
	if newMachinesAreReady := r.daemons.Prepared(m, refusedAt); newMachinesAreReady {
		m.Pauses.Edit().KeptUntil = now
	}
}

// ensureInstruction adds an instruction for a machine, or changes the machine's instruction to the given kind of removal.
func (r replacer) ensureInstruction(now time.Time, m *machine.Machine, kind removal.Removal, reason string) {
	// The machine may already be draining under an instruction for its whole pool. Such an instruction cannot be forced. So cancel that
	// drain, and give the machine its own instruction below.
	if kind.Forced && m.State == machine.Reclaiming {
		if current := r.reclaims.byID(m.Reclaim); current == nil || current.Machine == "" {
			r.reclaims.withdraw(now, m, "it may end before the drain does")
		}
	}
	inst := r.reclaims.forMachine(m.ID)
	if inst == nil {
		if m.State == machine.Active && !r.reclaims.wasRecentlyRefused(now, kind, m) {
			r.reclaims.add(&instruction{Removal: kind, Reason: reason, pool: m.Pool(), Machine: m.ID, LeftToSelect: 1}, m.ID)
		}
		return
	}
	// Never change a forced instruction. A restart of the autoscaler restarts the wait of noticeTime, which would otherwise turn a forced drain
	// back into a normal one.
	if inst.Removal != kind && !inst.Forced {
		inst.Removal = kind
		inst.Reason = reason
		r.Note(inst.ID, "removing "+m.ID+": "+reason)
		r.ScheduleSaveAndPublish()
	}
}

// updateTargets records in a machine's drain instruction which machines should receive the evicted pods. The targets no longer change once the
// drain has started.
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

// findTargets returns the machines that should get the pods of m. It maps the ID of each such machine to all pods that are planned on it.
// The manager needs this hint, because it may not find the planner's packing by itself.
//
// It returns nil if the roll-up does not list the pods on m.
func (r replacer) findTargets(m *machine.Machine) (targets map[string]map[string]int32) {
	running := r.demand.Last.Standing
	for need := range running[m.ID] {
		for _, other := range r.machines.Sorted() {
			stays := other.State == machine.Active && !other.Leaving()
			if !stays || targets[other.ID] != nil {
				continue
			}
			expectsMorePods := other.Assignment.Pods[need] > running[other.ID][need]
			if expectsMorePods {
				maputil.Put(&targets, other.ID, maps.Clone(other.Assignment.Pods))
			}
		}
	}
	return targets
}
