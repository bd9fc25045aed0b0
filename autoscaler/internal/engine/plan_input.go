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

// delayForHandover reports whether the cluster's plan has to wait, for the provider's list or for a survey. If so, it sets a timer
// for the time at which the cluster is planned anyway.
func (c *cluster) delayForHandover(now time.Time) bool {
	handover := &c.machines.Handover
	until := handover.DelaysUntil(now, c.demand, c.machines)
	drainedAt, providerDrains := c.unmanagedPods.LastDrain()
	if providerDrains && c.demand.Last.Standing == nil {
		until = timeutil.Latest(until, drainedAt.Add(c.Policy.SettleTime))
	}
	if !until.After(now) {
		return false
	}
	needsSurvey := c.demand.Survey || providerDrains || handover.NeedsSurvey(now, c.Scope)
	c.demand.SetSurvey(now, needsSurvey)
	c.PlanQueue.SetTimer(c.Scope, until)
	return true
}

// buildPlanInput brings the cluster's state up to date, and returns the input for the planner.
func (c *cluster) buildPlanInput(now time.Time) *plan.Cluster {
	c.QueueEntry.Slack = c.timerSlack()
	c.applyChangedNeeds(now)
	c.applyTimedRules(now)

	in := c.newPlanInput(now)
	c.machines.UnhealthyPools.Describe(now, in, c.machines.Sorted(), c.machines.Backoffs)
	in.Allocatable, in.Labels = c.machines.Corrections.ForPlan(c.demand.Last)
	c.describeDemand(now, in)
	c.describeMachines(now, in)
	c.unusedLaunches.Describe(now, in)
	c.unmanagedPods.LeaveOut(now, in)
	c.replacer.daemons.Describe(in)
	c.groups.addToPlanInput(now, in)
	c.devices.AssumeCliques(now, in)
	c.expectedSizes = in.Allocatable
	c.devices.Describe(in)
	c.deviceLearner.Describe(now, in)
	c.machines.Corrections.LimitVolumes(in, c.demand.Last)
	c.consolidation.addToPlanInput(now, in, c.replacer.daemons.Underway(now))
	return in
}

// applyChangedNeeds updates the parts that compare the current needs with the needs of the last plan.
func (c *cluster) applyChangedNeeds(now time.Time) {
	previous := c.demand.TakePlanned()
	c.retiring.rememberSpreads(now, previous, c.demand.Needs)
	c.setbacks.Inherit(previous)
	migrateAllotments(previous, c.demand.Last.Needs, c.machines)
}

// applyTimedRules applies the rules that need no plan, such as deadlines, expired pauses and the start of replacements.
func (c *cluster) applyTimedRules(now time.Time) {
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
	if slices.ContainsFunc(c.machines.Sorted(), c.runsUnplannedPods) {
		c.machines.FollowSurvey(c.demand.Last.Standing)
	}
	c.reservations.expire(now)
	c.flapping.Expire(now)
	c.idleRetention.Expire(now)
	c.brakes.updateHold(now)
	c.brakes.updateStoppingSince(now)
	c.replacer.start(now)
}

// runsUnplannedPods reports whether the survey shows pods on an adopted machine that has no planned pods from a survey yet.
func (c *cluster) runsUnplannedPods(m *machine.Machine) bool {
	return m.Unplanned && m.State == machine.Active && len(c.demand.Last.Standing[m.ID]) > 0
}

// newPlanInput returns an input for the planner with the cluster's policy, limits and pauses. It has no needs and no machines yet.
func (c *cluster) newPlanInput(now time.Time) *plan.Cluster {
	share := c.ShareOf(c.ID)
	return &plan.Cluster{
		ID:              c.ID,
		Held:            c.brakes.holdReason != "",
		HeldReason:      c.brakes.holdReason,
		Closed:          c.machines.Backoffs.Closed(now),
		Limits:          remainingLimits(now, c.machines, c.demand.Last.Quotas),
		Setbacks:        c.setbacks.Current(now),
		ShortSince:      c.verdicts.shortSince,
		NodeCost:        c.Policy.NodeCostPerHour,
		PreferenceShare: c.Policy.PreferenceShare,
		SecondNode:      c.Policy.SecondNode,
		Memory:          c.memory,
		Barred:          c.Barred(),
		Reserved:        c.reservations.usableByOffering(),
		SameStock:       c.Stock.SameStock,
		Avoided:         c.machines.Interruptions.Avoided(now),
		Weight:          share.Weight,
		Guaranteed:      share.Guaranteed,
	}
}

// describeDemand adds the needs, the survey and the expected growth to the planner's input. It adds no needs while launches are blocked.
func (c *cluster) describeDemand(now time.Time, in *plan.Cluster) {
	c.horizon.update(now)
	c.horizon.trend.markUnmovable(c.demand.Last.Standing, c.demand.Needs)
	in.Growth = c.horizon.trend.growth()
	if !c.demand.Known || c.demand.Blocked(now) != "" {
		return
	}
	last := c.demand.Last
	in.Needs = last.Needs
	in.Daemons = last.Daemons
	in.Standing = c.demand.Standing(now, &c.machines.Index)
	in.IgnoresPlans = c.demand.IgnoresPlans
	in.Correct = c.demand.Corrects(now)
	in.EvictionWeights = last.EvictionWeights
}

// timerSlack returns how late a plan for a routine timer may be, for PlanQueueEntry.Slack. It returns 0 while the cluster has pending pods,
// requests or headroom, or while machines are about to be drained.
func (c *cluster) timerSlack() time.Duration {
	delay := rollups.RoutineDelay(len(c.machines.ByID))
	if delay == 0 || !c.demand.LocatesAll() {
		return 0
	}
	isLeaving := func(m *machine.Machine) bool { return m.Leaving() || m.Allotment.Leaving }
	if len(c.reclaims.all) > 0 || slices.ContainsFunc(c.machines.Sorted(), isLeaving) {
		return 0
	}
	return delay
}

// describeMachines sets Machines and Replaced in the planner's input.
func (c *cluster) describeMachines(now time.Time, in *plan.Cluster) {
	untried := c.demand.Untried(&c.machines.Index)
	slowestStarts := failures.SlowestStarts(c.machines.Sorted())
	in.Machines = slices.Grow(in.Machines, len(c.machines.ByID))
	for _, m := range c.machines.Sorted() {
		if m.Up() && m.Cause == capacity.RemovalReplaced {
			in.Replaced = append(in.Replaced, plan.Machine{ID: m.ID, Labels: m.KnownLabels()})
		}
		state, isCapacity := plannerStates[m.State]
		if !isCapacity || m.Leaving() || c.isUnlikelyToServe(now, m, slowestStarts) {
			continue
		}
		described := plan.Machine{
			ID:            m.ID,
			Offering:      m.Offering,
			Domain:        m.Domain,
			State:         state,
			Labels:        m.KnownLabels(),
			Allocatable:   c.machines.Corrections.PlannedSize(m),
			Taints:        m.Taints,
			Cost:          m.Cost,
			Allotment:     m.Allotment,
			Trial:         m.Trial,
			Settled:       m.State == machine.Reclaiming,
			Unschedulable: c.machines.NodeHealth.Unschedulable(now, m),
		}
		c.horizon.recordMovedPods(m)
		if m.State == machine.Active {
			described.Settled, described.Reused = c.demand.Settling(now, m, untried[m])
			described.ReclaimRefused = c.RequeueIfBefore(now, m.Pauses.Get().DoNotMoveUntil) || c.machines.NodeHealth.Dead(now, m)
			c.horizon.describe(now, m, &described)
		}
		in.Machines = append(in.Machines, described)
	}
}

// isUnlikelyToServe reports whether pods should not wait for a machine, because its Node is missing or its start is overdue.
func (c *cluster) isUnlikelyToServe(now time.Time, m *machine.Machine, slowestStarts map[string]time.Duration) bool {
	if c.lacksNode(now, m) || c.machines.NodeHealth.Vanished(m) {
		return true
	}
	return c.machines.UnhealthyPools.Overdue(now, m, slowestStarts)
}

// lacksNode reports whether the cluster has not reported the Node of an adopted machine, although it has had enough time.
func (c *cluster) lacksNode(now time.Time, m *machine.Machine) bool {
	return m.BeingAdopted() && c.ReportedFor(now, m.LaunchedAt, c.Policy.RegistrationDeadline)
}

// plannerStates maps the state of a machine to its state in the planner's input. Machines in other states do not count as capacity.
var plannerStates = map[machine.State]plan.MachineState{
	machine.Requested:  plan.MachineInFlight,
	machine.Launched:   plan.MachineInFlight,
	machine.Registered: plan.MachineInFlight,
	machine.Active:     plan.MachineActive,
	machine.Reclaiming: plan.MachineReclaiming,
}
