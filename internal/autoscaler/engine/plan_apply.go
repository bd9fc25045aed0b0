package engine

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/plan"
)

// applyPlan carries out a plan for one cluster: it stores the assignments and verdicts, launches machines, and starts or cancels removals. In a
// dry run, it only publishes the verdicts. planInput is the input from which the plan was made.
func (c *cluster) applyPlan(now time.Time, offerings []capacity.Offering, planInput *plan.Cluster, p *plan.Plan) {
	c.memory = p.Memory
	c.consolidation.recordPlan(now, planInput, p)
	if !c.Policy.DryRun {
		c.launcher.applyAssignments(now, p)
	}
	c.schedulingBackoffs.Add(now, p.SchedulingBackoffs)
	c.unmanagedPods.Explain(p.Verdicts)
	c.devices.Explain(p.Verdicts)
	p.Verdicts = c.deviceLearner.Explain(now, p.Verdicts)
	c.groups.restrictReclaims(now, p)
	c.keepVolumesInPlan(p)
	c.idle.update(now, p, planInput.SharesStock && c.capacityReport.isWanted(now))
	c.verdicts.set(now, p.Verdicts, p.Launches)
	c.gangBackoff.update(now, p)
	needsSurvey := c.needsSurvey(now, planInput, p)
	if !c.Policy.DryRun {
		c.launcher.launch(now, offerings, c.expectedSizes, p)
		c.machines.RecheckLaunches(c.demandIsCurrent)
		markPartial(c.demand, c.machines, c.unusedLaunches, p.Verdicts)
		c.flapping.Remember(now, p.Verdicts)
		if !c.brakes.stops(surplusRemoval) {
			lacksSurvey := !c.launcher.cancelLaunches(now, p.Cancel)
			needsSurvey = needsSurvey || lacksSurvey
		}
		c.reclaims.withdrawNeeded(now, planInput, p.Assignments)
	}
	c.demand.SetSurvey(now, needsSurvey)
	c.applyRemovals(now, p)
}

// needsSurvey reports whether the next roll-ups have to include a survey, which says which pods run on each machine. That is the case if the
// planner or any part of the cluster asks for one.
func (c *cluster) needsSurvey(now time.Time, in *plan.Cluster, p *plan.Plan) bool {
	_, leavesOutPods := c.unmanagedPods.NeedsSurvey(now)
	isUnschedulable := func(m plan.Machine) bool { return m.Unschedulable }
	mayHaveStartupTaint := func(m *machine.Machine) bool { return m.Unproven }
	return p.NeedsPodsByNode ||
		c.consolidation.needsSurvey ||
		c.replacer.needsSurvey() ||
		c.schedulingBackoffs.NeedsSurvey() ||
		c.unusedLaunches.NeedsSurvey() ||
		c.demand.Successors.StopReason() != "" ||
		c.groups.needsSurvey ||
		c.machines.Handover.NeedsSurvey(now, c.Scope) ||
		leavesOutPods ||
		c.machines.NodeHealth.MissesNodes(now, c.machines.Sorted()) ||
		slices.ContainsFunc(in.Machines, isUnschedulable) ||
		slices.ContainsFunc(c.machines.Sorted(), mayHaveStartupTaint)
}

// applyRemovals carries out the part of a plan that removes machines, starts the drains for replacements, and terminates drained machines. If
// removals are disabled, it cancels all removals instead.
func (c *cluster) applyRemovals(now time.Time, p *plan.Plan) {
	if why := c.brakes.disabledReason(); why != "" {
		c.reclaims.withdrawAll(now, why)
		c.surplus.trackDelays(now, nil)
		c.retiring.set(now, nil)
		return
	}
	c.cancelRemovalsOfVolumes(now)
	c.retiring.set(now, p.Retiring)
	c.replacer.closing.followRetiring(now)
	if !c.brakes.stops(surplusRemoval) {
		c.surplus.reclaim(now, p)
	} else if c.demand.Reported {
		// No new removals may start. But keep counting how long machines have been surplus, and let drains in progress continue.
		c.surplus.trackDelays(now, p.Withheld)
	}
	c.reclaims.update(now)
	c.replacer.requestDrains(now)
	c.terminateDrained(now)
	c.reclaims.update(now) // again, because the two steps above may have added or finished instructions
}

// terminateDrained terminates the machines whose drain has finished, unless a brake stops their removal.
func (c *cluster) terminateDrained(now time.Time) {
	for _, m := range c.machines.Sorted() {
		if m.State != machine.Reclaiming || !m.Drained {
			continue
		}
		if c.brakes.stops(removalOf(m.Cause)) {
			m.Delay(now)
			continue
		}
		c.machines.Terminate(now, m, "drained")
		// If the machine was removed because the scheduler would not use its pool, the removal is no sign of falling demand. So it does not
		// count toward flapping.
		schedulerRejectedPool := c.schedulingBackoffs.Tried(m)
		if !schedulerRejectedPool {
			c.flapping.Removed(now, m)
		}
	}
}

// launchAffordable is called instead of applyPlan if the stock has shrunk too much for the whole plan. It makes the launches for which there
// is still stock. It skips the rest of the plan, which may depend on the launches that were dropped.
func (c *cluster) launchAffordable(now time.Time, offerings []capacity.Offering, in *plan.Cluster, p *plan.Plan) {
	if c.Policy.DryRun {
		return
	}
	reduced := *p
	reduced.Launches = affordableLaunches(p.Launches, in.Needs, c.Stock.Source, c.reservations.launchableFrom)
	c.launcher.launch(now, offerings, c.expectedSizes, &reduced)
	// If the roll-up is stale, make the pending launches wait until a plan with a fresh roll-up confirms them. Unlike applyPlan, this function
	// never confirms launches, because only a whole plan can show that they are still needed.
	if !c.demandIsCurrent {
		c.machines.RecheckLaunches(false)
	}
}
