package engine

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/failures"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/plan"
)

// delayForHandover returns true if the cluster must not be planned yet. In that case it sets a timer for the end of the delay, and asks the
// cluster for a survey if one is needed.
//
// Planning is delayed in two cases, because a plan could launch machines for pods that already have one. First, while machines are handed over
// between Drover and another autoscaler, until both the provider's machine list and the roll-up show the handover. Second, while the provider
// is draining a machine, or a machine with a local volume has just ended, and the roll-up has no survey.
func (c *cluster) delayForHandover(now time.Time) bool {
	if c.NoProvider { // no machine list will come
		return false
	}
	handover := &c.machines.Handover
	until := handover.DelaysUntil(now, c.demand, c.machines)
	wantedSince, leavesOutPods := c.unmanagedPods.NeedsSurvey(now)
	hasSurvey := c.demand.Last.Standing != nil
	if leavesOutPods && !hasSurvey {
		until = timeutil.Latest(until, wantedSince.Add(c.Policy.SettleTime))
	}
	if !until.After(now) {
		return false
	}
	needsSurvey := c.demand.Survey || leavesOutPods || handover.NeedsSurvey(now, c.Scope)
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
	c.machines.Corrections.AwaitLabels(now, in, c.machines.ByID)
	c.unusedLaunches.Describe(now, in)
	c.unmanagedPods.LeaveOut(now, in)
	c.machines.Corrections.TryUnconfirmed(in, c.demand.Last)
	c.replacer.daemons.Describe(in)
	c.groups.addToPlanInput(now, in)
	c.idle.addToPlanInput(in)
	c.devices.AssumeCliques(now, in)
	c.expectedSizes = in.Allocatable
	c.devices.Describe(in)
	c.deviceLearner.Describe(now, in)
	c.machines.Corrections.LimitVolumes(in, c.demand.Last)
	c.consolidation.addToPlanInput(now, in, c.replacer.daemons.Underway(now))
	return in
}

// applyChangedNeeds carries state over from the needs of the last plan to the current needs, whose IDs may be different.
func (c *cluster) applyChangedNeeds(now time.Time) {
	previous := c.demand.TakePlanned()
	c.reusable.hasCause = c.QueueEntry.Woken || previous != nil
	c.retiring.rememberSpreads(now, previous, c.demand.Needs)
	c.schedulingBackoffs.Inherit(previous)
	migrateAssignments(previous, c.demand.Last.Needs, c.machines)
}

// applyTimedRules makes the updates that do not depend on the result of a plan. For example, it enforces deadlines, ends expired pauses and
// starts replacements.
func (c *cluster) applyTimedRules(now time.Time) {
	rollUpsJustStopped := c.demand.FallsSilent(now)
	if rollUpsJustStopped {
		c.replacer.cancelAll("the cluster is silent")
	}
	c.demandIsCurrent = c.demand.Reported && !c.demand.Silent
	if c.demandIsCurrent {
		c.machines.DropStalePlans(now)
	}
	c.groups.update(now)
	c.machines.UpdateForeign(now)
	c.machines.Expire(now)
	c.machines.UpdateEnded()
	c.machines.Reprice()
	c.machines.Corrections.Update(now, c.machines.Sorted())
	c.devices.Update(now)
	if slices.ContainsFunc(c.machines.Sorted(), c.runsUnplannedPods) {
		survey := c.demand.Last.Standing
		c.machines.FollowSurvey(survey)
	}
	c.reservations.expire(now)
	c.flapping.Expire(now)
	c.idleRetention.Expire(now)
	c.brakes.updateHold(now)
	c.brakes.updateStoppingSince(now)
	c.replacer.start(now)
}

// runsUnplannedPods reports whether an adopted machine runs pods that are not in its assignment yet. An adopted machine starts without an
// assignment, and gets its first one from the running pods in a survey.
func (c *cluster) runsUnplannedPods(m *machine.Machine) bool {
	survey := c.demand.Last.Standing
	return m.Unplanned && m.State == machine.Active && len(survey[m.ID]) > 0
}

// newPlanInput returns an input for the planner with the cluster's policy, limits and pauses. It has no needs and no machines yet.
func (c *cluster) newPlanInput(now time.Time) *plan.Cluster {
	fairShare := c.ShareOf(c.ID)
	return &plan.Cluster{
		ID:                 c.ID,
		Held:               c.brakes.holdReason != "",
		HeldReason:         c.brakes.holdReason,
		Closed:             c.machines.Backoffs.Closed(now),
		Limits:             remainingLimits(now, c.machines, c.demand.Last.Quotas),
		SchedulingBackoffs: c.schedulingBackoffs.Current(now),
		ShortSince:         c.verdicts.shortSince,
		NodeCost:           c.Policy.NodeCostPerHour,
		PreferenceShare:    c.Policy.PreferenceShare,
		SecondNode:         c.Policy.SecondNode,
		Memory:             c.memory,
		Barred:             c.Barred(),
		Reserved:           c.reservations.usableByOffering(),
		SameStock:          c.Stock.SameStock,
		Avoided:            c.machines.Interruptions.Avoided(now),
		Weight:             fairShare.Weight,
		Guaranteed:         fairShare.Guaranteed,
		MaxPriority:        fairShare.MaxPriority,
		EndsSooner:         c.Stock.Index.EndsSooner,
	}
}

// describeDemand updates the history of the demand, and adds the expected growth to the planner's input. It also adds the needs and the survey
// of running pods, unless there is no roll-up or all launches are paused.
func (c *cluster) describeDemand(now time.Time, in *plan.Cluster) {
	c.horizon.update(now)
	survey := c.demand.Last.Standing
	c.horizon.trend.markUnmovable(survey, c.demand.Needs)
	in.Growth = c.horizon.trend.growth()
	if !c.demand.Known || c.demand.Blocked(now) != "" {
		return
	}
	last := c.demand.Last
	in.Needs = last.Needs
	in.Daemons = last.Daemons
	in.PodsByNode = c.demand.Standing(now, &c.machines.Index)
	in.Replicas = last.Replicas
	in.IgnoresPlans = c.demand.IgnoresPlans
	in.FollowRunningPods = c.demand.Corrects(now)
	in.EvictionWeights = last.EvictionWeights
	in.StaticRoom = last.StaticRoom
}

// timerSlack returns how long a plan may be postponed if only a routine timer has triggered it. This lets a large cluster handle several
// timers in one plan.
//
// It returns 0 if a delay could matter: if any demand still waits for a node, or if machines are being drained or are about to be.
func (c *cluster) timerSlack() time.Duration {
	delay := rollups.RoutineDelay(len(c.machines.ByID))
	if delay == 0 || !c.demand.LocatesAll() {
		return 0
	}
	isLeaving := func(m *machine.Machine) bool { return m.Leaving() || m.Assignment.Leaving }
	if len(c.reclaims.all) > 0 || slices.ContainsFunc(c.machines.Sorted(), isLeaving) {
		return 0
	}
	return delay
}

// describeMachines adds the cluster's machines to the planner's input. in.Machines gets the machines that pods can be planned on. in.Replaced
// gets the machines that are being replaced but still run pods.
func (c *cluster) describeMachines(now time.Time, in *plan.Cluster) {
	slowestStarts := failures.SlowestStarts(c.machines.Sorted())
	needsVolumeRoom := slices.ContainsFunc(c.machines.Sorted(), lacksPlaceAtDeadline)
	in.Machines = slices.Grow(in.Machines, len(c.machines.ByID))
	for _, m := range c.machines.Sorted() {
		if m.Up() && m.Cause == capacity.RemovalReplaced {
			in.Replaced = append(in.Replaced, plan.Machine{ID: m.ID, Labels: m.KnownLabels()})
		}
		state, isCapacity := plannerStates[m.State]
		if !isCapacity || m.Leaving() || c.isUnlikelyToRunPods(now, m, slowestStarts) {
			continue
		}
		input := plan.Machine{
			ID:            m.ID,
			Offering:      m.Offering,
			Domain:        m.Domain,
			State:         state,
			Labels:        m.KnownLabels(),
			Allocatable:   c.machines.Corrections.PlannedSize(m),
			Taints:        m.Taints,
			Cost:          m.Cost,
			Assignment:    m.Assignment,
			Trial:         m.Trial,
			Settled:       m.State == machine.Reclaiming,
			Unschedulable: c.machines.NodeHealth.Unschedulable(now, m),
		}
		c.horizon.recordClusterSizeAtMove(m)
		if m.State == machine.Active {
			input.Settled, input.Reused = c.demand.Settling(now, m)
			recentlyRefusedDrain := c.RequeueIfBefore(now, m.Pauses.Get().DoNotMoveUntil)
			input.ReclaimRefused = recentlyRefusedDrain || c.brakes.keepsPods(m) || c.replacer.isAboutToReplace(now, m) || c.machines.NodeHealth.Dead(now, m)
			c.describeLocalVolumes(m, &input, needsVolumeRoom)
			input.NoStaticRoom = c.distrustsStaticRoom(now, m)
			c.horizon.describe(now, m, &input)
		}
		in.Machines = append(in.Machines, input)
	}
}

// distrustsStaticRoom reports whether the cluster has lately refused to drain a machine. The cause may be a rule of a static node that no
// roll-up shows, such as its limit of volumes. So the machine first gets a chance of a saving that needs no such node.
func (c *cluster) distrustsStaticRoom(now time.Time, m *machine.Machine) bool {
	hasStaticRoom := len(c.demand.Last.StaticRoom) > 0
	return hasStaticRoom && c.RequeueIfBefore(now, m.Pauses.Get().DoNotMoveUntil.Add(replanPeriod))
}

// isUnlikelyToRunPods reports whether a machine will probably never run pods, because its Node is missing or is taking too long to start. Such
// a machine is hidden from the planner, which then finds other machines for the pods.
func (c *cluster) isUnlikelyToRunPods(now time.Time, m *machine.Machine, slowestStarts map[string]time.Duration) bool {
	if c.lacksNode(now, m) || c.machines.NodeHealth.Vanished(m) {
		return true
	}
	return c.machines.UnhealthyPools.Overdue(now, m, slowestStarts)
}

// lacksNode reports whether an adopted machine still has no Node after the cluster has been sending roll-ups for Policy.RegistrationDeadline.
// If that time has not passed yet, it schedules a plan for when it will have.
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
