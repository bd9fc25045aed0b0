package engine

import (
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/removal"
)

// dropSummary undoes Engine.RestoreSummary: it stops counting the summary's machines against the stock, and removes the cluster as their
// owner.
func (c *cluster) dropSummary() {
	for pool, n := range c.summary.Used {
		c.Stock.Use(pool, -n)
	}
	for _, id := range c.summary.Machines {
		if c.Owner[id] == c.ID {
			delete(c.Owner, id)
		}
	}
	c.summary = nil
}

// restore loads the cluster's state from its record. It halts the cluster if one of the machines already belongs to another cluster.
func (c *cluster) restore(now time.Time, rec *checkpoint.Record) {
	c.brakes.recentStarts = rec.Grants
	c.schedulingBackoffs.All = rec.SchedulingBackoffs
	c.sessions.Former = rec.Former
	c.reclaims.all = nil
	c.horizon.returnedAt = now // the history of the demand is not stored, so assume that the demand has just grown
	c.Contact.MovedAt = timeutil.NotAfter(now, rec.MovedAt)
	c.machines.Corrections.Set(rec.Corrections)
	c.devices.Restore(now, rec.Devices, rec.DeviceTemplates)
	for i, start := range c.brakes.recentStarts {
		c.brakes.recentStarts[i].At = timeutil.NotAfter(now, start.At)
	}
	targets := c.restoreMachines(now, rec)
	c.restoreInstructions(now, rec.Reclaims, targets)
	// Leave the reservations of a halted cluster in the store. Reservations expire only during a plan, and a halted cluster is never planned.
	if c.halted == nil {
		c.reservations.restore(now, rec.Reservations)
	}
	if schedulingBackoffs, isFlat := checkpoint.FlatSchedulingBackoffs(rec); isFlat {
		c.restoreFlat(now, schedulingBackoffs)
	}
	if c.NoProvider && c.halted == nil { // only real machines are worth waiting for: see awaitsProvider
		c.machines.ForgetSimulated(now)
	}
	c.SchedulePublish()
	c.Wake(now)
}

// restoreMachines adds the machines of a record to the cluster. If a machine already belongs to another cluster, it halts this cluster and
// skips the remaining machines.
//
// The result maps the ID of each consolidation target to its planned pods. A record does not say which targets belong to which drain, so
// restoreInstructions gives all of them to every restored saving.
func (c *cluster) restoreMachines(now time.Time, rec *checkpoint.Record) (targets map[string]map[string]int32) {
	targets = map[string]map[string]int32{}
	for _, stored := range rec.Machines {
		if holdsMovedPods(stored.Assignment) {
			targets[stored.ID] = stored.Assignment.Pods
		}
		owner := c.Owner[stored.ID]
		if owner != "" && owner != c.ID {
			c.halted = fmt.Errorf("machine %q is also recorded for cluster %q", stored.ID, owner)
			break
		}
		if owner != "" { // an earlier call of Restore has added the machine
			c.machines.Drop(now, c.machines.ByID[stored.ID])
		}
		m := checkpoint.RestoreMachine(now, rec, stored)
		if stored.Interrupted { // wait for the machine list, which says whether the provider itself drains the machine
			c.machines.Handover.ListFirst(now, c.Scope)
		}
		c.machines.Add(m)
		launchFailed := m.State == machine.Failed && m.LaunchedAt.IsZero()
		if launchFailed { // back-offs are not stored, so rebuild them from the failed machines
			c.machines.Backoffs.Fail(m.Since, m, strings.TrimPrefix(machine.WithoutQuote(m.Message), machine.LaunchFailed))
		}
	}
	return targets
}

// restoreInstructions adds the stored drain instructions. A record does not have the cause of an instruction, so the cause is derived from the
// other fields.
//
// Preemptions are not restored, and their drains are cancelled, because the record does not say which cluster they were for. If that cluster
// still needs the machines, it preempts them again.
func (c *cluster) restoreInstructions(now time.Time, records []checkpoint.Reclaim, targets map[string]map[string]int32) {
	for _, stored := range records {
		inst := &instruction{
			ID:           stored.ID,
			Reason:       stored.Reason,
			pool:         inventory.Pool{Offering: stored.Offering, Domain: stored.Domain},
			LeftToSelect: stored.Want,
			Excluded:     map[string]bool{},
			Machine:      stored.Machine,
		}
		maps.Copy(inst.Excluded, stored.Excluded)
		m := c.machines.ByID[inst.Machine]
		namesMachine := inst.Machine != ""
		hasPriorityLimit := stored.Below != nil // true for preemptions and forced removals: see instruction.priorityLimit
		switch {
		case m != nil && m.Cause == capacity.RemovalInterrupted:
			inst.Removal = removal.Removal{Cause: m.Cause, Forced: hasPriorityLimit}
		case namesMachine && m != nil && isMarkedForRenewal(m):
			inst.Removal = renewal
		case namesMachine:
			inst.Removal = replacement
		case hasPriorityLimit: // a preemption
			continue
		default:
			inst.Removal = surplusRemoval
			inst.targets = targets
		}
		c.reclaims.all = append(c.reclaims.all, inst)
	}
	for _, m := range c.machines.Sorted() {
		if m.State == machine.Reclaiming && c.reclaims.byID(m.Reclaim) == nil {
			c.reclaims.withdraw(now, m, "no other cluster needs it any more")
		}
	}
}

// restoreFlat finishes restoring a record in the flat form. That form has no scheduling back-offs, so the caller passes
// the result of checkpoint.FlatSchedulingBackoffs.
func (c *cluster) restoreFlat(now time.Time, schedulingBackoffs []plan.SchedulingBackoff) {
	// The scheduling back-offs prevent further launches for pods that have already stayed pending on new nodes.
	if c.demand.Known {
		c.schedulingBackoffs.Add(now, schedulingBackoffs)
	}
	// Queue the launches again. A state in this form has no queue of provider calls, so a rejected launch would otherwise never be retried.
	for _, m := range c.machines.Sorted() {
		if m.State == machine.Requested {
			c.machines.Call(m)
		}
	}
}
