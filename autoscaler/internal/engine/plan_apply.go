package engine

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
)

// applyPlan carries out the plan that was made for the input from buildPlanInput. In a dry run, it only reports the result.
func (c *cluster) applyPlan(now time.Time, offerings []capacity.Offering, in *plan.Cluster, p *plan.Plan) {
	c.memory = p.Memory
	c.consolidation.recordPlan(now, in, p)
	if !c.Policy.DryRun {
		c.launcher.applyAllotments(now, p)
	}
	c.setbacks.Add(now, p.Setbacks)
	c.unmanagedPods.Explain(p.Verdicts)
	c.devices.Explain(p.Verdicts)
	p.Verdicts = c.deviceLearner.Explain(now, p.Verdicts)
	c.groups.restrictReclaims(now, p)
	c.verdicts.set(now, p.Verdicts)
	c.gangBackoff.update(now, p)
	needsSurvey := c.needsSurvey(now, in, p)
	if !c.Policy.DryRun {
		c.launcher.launch(now, offerings, c.expectedSizes, p)
		c.machines.RecheckLaunches(c.demandIsCurrent)
		markPartial(c.demand, c.machines, p.Verdicts)
		c.flapping.Remember(now, p.Verdicts)
		if !c.brakes.stops(surplusRemoval) {
			cancelled := c.launcher.cancelLaunches(now, p.Cancel)
			needsSurvey = needsSurvey || !cancelled
		}
		c.reclaims.withdrawNeeded(now, in, p.Allotments)
	}
	c.demand.SetSurvey(now, needsSurvey)
	c.applyRemovals(now, p)
}

// needsSurvey reports whether the next roll-ups have to say which pods run on each machine.
func (c *cluster) needsSurvey(now time.Time, in *plan.Cluster, p *plan.Plan) bool {
	_, providerDrains := c.unmanagedPods.LastDrain()
	isUnschedulable := func(m plan.Machine) bool { return m.Unschedulable }
	isUnproven := func(m *machine.Machine) bool { return m.Unproven }
	return p.NeedsStanding ||
		c.consolidation.needsSurvey ||
		c.replacer.needsSurvey() ||
		c.setbacks.NeedsSurvey() ||
		c.groups.needsSurvey ||
		c.machines.Handover.NeedsSurvey(now, c.Scope) ||
		providerDrains ||
		c.machines.NodeHealth.MissesNodes(now, c.machines.Sorted()) ||
		slices.ContainsFunc(in.Machines, isUnschedulable) ||
		slices.ContainsFunc(c.machines.Sorted(), isUnproven)
}

// applyRemovals carries out the part of a plan that removes machines. If removals are disabled, it cancels all of them instead.
func (c *cluster) applyRemovals(now time.Time, p *plan.Plan) {
	if why := c.brakes.disabledReason(); why != "" {
		c.reclaims.withdrawAll(now, why)
		c.surplus.trackDelays(now, nil)
		c.retiring.set(now, nil)
		return
	}
	c.retiring.set(now, p.Retiring)
	if !c.brakes.stops(surplusRemoval) {
		c.surplus.reclaim(now, p)
	} else if c.demand.Reported {
		// During a hold, the delays of surplus machines keep running, and drains in progress continue.
		c.surplus.trackDelays(now, p.Withheld)
	}
	c.reclaims.update(now)
	c.replacer.requestDrains(now)
	c.terminateDrained(now)
	c.reclaims.update(now)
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
		if !c.setbacks.Tried(m) {
			c.flapping.Removed(now, m)
		}
	}
}

// launchAffordable makes only the launches of a plan for which there is still stock. It skips the rest of the plan, which may depend on
// the launches that are no longer possible.
func (c *cluster) launchAffordable(now time.Time, offerings []capacity.Offering, in *plan.Cluster, p *plan.Plan) {
	if c.Policy.DryRun {
		return
	}
	reduced := *p
	reduced.Launches = affordableLaunches(p.Launches, in.Needs, c.Stock.Source, c.reservations.launchableFrom)
	c.launcher.launch(now, offerings, c.expectedSizes, &reduced)
	// A reduced plan can mark launches as unchecked, but only a whole plan can confirm them.
	if !c.demandIsCurrent {
		c.machines.RecheckLaunches(false)
	}
}
