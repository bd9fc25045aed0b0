package engine

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/failures"
	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/autoscaler/internal/engine/rollups"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
	"github.com/drover-sh/drover/internal/base/timeutil"
)

// awaitsHandover reports whether the cluster cannot be planned now. If so, it sets the time at which it is planned anyway.
func (c *cluster) awaitsHandover(now time.Time) bool {
	h := &c.machines.Handover
	until := h.DelaysUntil(now, c.demand, c.machines)
	drainedAt, drains := c.unmanagedPods.LastDrain()
	if drains && c.demand.Last.Standing == nil {
		until = timeutil.Latest(until, drainedAt.Add(c.Policy.SettleTime))
	}
	if until.After(now) {
		c.demand.SetSurvey(now, c.demand.Survey || drains || h.NeedsSurvey(now, c.Scope))
		c.PlanQueue.SetTimer(c.Scope, until)
	}
	return until.After(now)
}

// buildPlanInput applies the rules that depend only on time, and returns the input for the planner.
func (c *cluster) buildPlanInput(now time.Time) *plan.Cluster {
	c.QueueEntry.Slack = c.timerSlack()
	planned := c.demand.TakePlanned()
	c.retiring.rememberSpreads(now, planned, c.demand.Needs)
	c.setbacks.Inherit(planned)
	migrateAllotments(planned, c.demand.Last.Needs, c.machines)
	if c.demand.FallsSilent(now) {
		c.replacer.cancelAll("the cluster is silent")
	}
	c.demandIsCurrent = c.demand.Reported && !c.demand.Silent
	if c.demandIsCurrent {
		c.machines.DropStalePlans(now)
	}
	c.groups.update(now)
	c.machines.Expire(now)
	c.machines.UpdateEnded()
	c.machines.Reprice()
	c.machines.Corrections.Update(now, c.machines.Sorted())
	c.devices.Update(now)
	if c.machines.Count(func(m *machine.Machine) bool {
		return m.Unplanned && m.State == machine.Active && len(c.demand.Last.Standing[m.ID]) > 0
	}) > 0 {
		c.machines.FollowSurvey(c.demand.Last.Standing)
	}
	c.reservations.expire(now)
	c.flapping.Expire(now)
	c.idleRetention.Expire(now)
	c.brakes.updateHold(now)
	c.brakes.updateStoppingSince(now)
	c.replacer.start(now)

	in := &plan.Cluster{ID: c.ID, Held: c.brakes.holdReason != "", HeldReason: c.brakes.holdReason,
		Closed: c.machines.Backoffs.Closed(now), Limits: remainingLimits(now, c.machines, c.demand.Last.Quotas), Setbacks: c.setbacks.Current(now),
		ShortSince: c.verdicts.shortSince, NodeCost: c.Policy.NodeCostPerHour, PreferenceShare: c.Policy.PreferenceShare, SecondNode: c.Policy.SecondNode}
	in.Memory = c.memory
	in.Barred = c.Barred()
	in.Reserved = c.reservations.usable()
	in.SameStock = c.Stock.SameStock
	in.Avoided = c.machines.Interruptions.Avoided(now)
	c.machines.UnhealthyPools.Describe(now, in, c.machines.Sorted(), c.machines.Backoffs)
	in.Allocatable, in.Labels = c.machines.Corrections.ForPlan(c.demand.Last)
	c.horizon.update(now)
	c.horizon.trend.markUnmovable(c.demand.Last.Standing, c.demand.Needs)
	in.Growth = c.horizon.trend.growth()
	share := c.ShareOf(c.ID)
	in.Weight = share.Weight
	in.Guaranteed = share.Guaranteed
	if r := c.demand.Last; c.demand.Known && c.demand.Blocked(now) == "" {
		in.Needs = r.Needs
		in.Daemons = r.Daemons
		in.Standing = c.demand.Standing(now, &c.machines.Index)
		in.IgnoresPlans = c.demand.IgnoresPlans
		in.Correct = c.demand.Corrects(now)
		in.EvictionWeights = r.EvictionWeights
	}
	c.describeMachines(now, in)
	c.unusedLaunches.Describe(now, in)
	c.unmanagedPods.LeaveOut(now, in)
	c.replacer.daemons.Describe(in)
	c.groups.describe(now, in)
	c.devices.AssumeCliques(now, in)
	c.expectedSizes = in.Allocatable
	c.devices.Describe(in)
	c.deviceLearner.Describe(now, in)
	c.machines.Corrections.LimitVolumes(in, c.demand.Last)
	c.consolidation.describe(now, in, c.replacer.daemons.Underway(now))
	return in
}

// timerSlack returns PlanQueueEntry.Slack. It is 0 while there are pending pods, requests or headroom, or machines are to be drained.
func (c *cluster) timerSlack() time.Duration {
	delay := rollups.RoutineDelay(len(c.machines.ByID))
	departs := func(m *machine.Machine) bool { return m.Leaving() || m.Allotment.Leaving }
	if delay == 0 || !c.demand.LocatesAll() || len(c.reclaims.all) > 0 || slices.ContainsFunc(c.machines.Sorted(), departs) {
		return 0
	}
	return delay
}

// describeMachines sets Machines and Replaced.
func (c *cluster) describeMachines(now time.Time, in *plan.Cluster) {
	untried := c.demand.Untried(&c.machines.Index)
	slowest := failures.SlowestStarts(c.machines.Sorted())
	in.Machines = slices.Grow(in.Machines, len(c.machines.ByID))
	for _, m := range c.machines.Sorted() {
		if m.Up() && m.Cause == capacity.RemovalReplaced {
			in.Replaced = append(in.Replaced, plan.Machine{ID: m.ID, Labels: m.KnownLabels()})
		}
		state, isCapacity := plannerStates[m.State]
		if !isCapacity || m.Leaving() || c.lacksNode(now, m) || c.machines.NodeHealth.Vanished(m) || c.machines.UnhealthyPools.Overdue(now, m, slowest) {
			continue
		}
		next := plan.Machine{ID: m.ID, Offering: m.Offering, Domain: m.Domain, State: state, Labels: m.KnownLabels(),
			Allocatable: c.machines.Corrections.PlannedSize(m), Taints: m.Taints, Cost: m.Cost, Allotment: m.Allotment, Trial: m.Trial,
			Settled: m.State == machine.Reclaiming, Unschedulable: c.machines.NodeHealth.Unschedulable(now, m)}
		c.horizon.recordKeeps(m)
		if m.State == machine.Active {
			next.Settled, next.Reused = c.demand.Settling(now, m, untried[m])
			next.ReclaimRefused = c.RequeueIfBefore(now, m.Pauses.Get().DoNotMoveUntil) || c.machines.NodeHealth.Dead(now, m)
			c.horizon.describe(now, m, &next)
		}
		in.Machines = append(in.Machines, next)
	}
}

// lacksNode reports whether the cluster has had time to find the Node of an adopted machine, and has not. Pods must not wait for it.
func (c *cluster) lacksNode(now time.Time, m *machine.Machine) bool {
	return m.BeingAdopted() && c.ReportedFor(now, m.LaunchedAt, c.Policy.RegistrationDeadline)
}

// plannerStates has the states in which a machine is capacity.
var plannerStates = map[machine.State]plan.MachineState{machine.Requested: plan.MachineInFlight, machine.Launched: plan.MachineInFlight,
	machine.Registered: plan.MachineInFlight, machine.Active: plan.MachineActive, machine.Reclaiming: plan.MachineReclaiming}
