package engine

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
)

// applyPlan carries out the plan for the input of begin.
func (c *cluster) applyPlan(now time.Time, offerings []capacity.Offering, in *plan.Cluster, p *plan.Plan) {
	c.memory = p.Memory
	c.consolidation.record(now, in, p)
	if !c.Policy.DryRun {
		c.launcher.storeAllotments(now, p)
	}
	c.setbacks.Add(now, p.Setbacks)
	c.unmanagedPods.Explain(p.Verdicts)
	c.devices.Explain(p.Verdicts)
	p.Verdicts = c.deviceLearner.Explain(now, p.Verdicts)
	c.groups.restrictReclaims(now, p)
	c.verdicts.set(now, p.Verdicts)
	c.gangBackoff.update(now, p)
	_, drains := c.unmanagedPods.LastDrain()
	survey := p.NeedsStanding || c.consolidation.needsSurvey || c.replacer.needsSurvey() || c.setbacks.NeedsSurvey() || c.groups.needsSurvey ||
		c.machines.Handover.NeedsSurvey(now, c.Scope) || drains || c.machines.NodeHealth.MissesNodes(now, c.machines.Sorted()) ||
		slices.ContainsFunc(in.Machines, func(m plan.Machine) bool { return m.Unschedulable }) ||
		c.machines.Count(func(m *machine.Machine) bool { return m.Unproven }) > 0
	if !c.Policy.DryRun {
		c.launcher.launch(now, offerings, c.expectedSizes, p)
		c.machines.RecheckLaunches(c.demandIsCurrent)
		markPartial(c.demand, c.machines, p.Verdicts)
		c.flapping.Remember(now, p.Verdicts)
		if !c.brakes.stops(surplusRemoval) && !c.launcher.cancel(now, p.Cancel) {
			survey = true
		}
		c.reclaims.withdrawNeeded(now, in, p.Allotments)
	}
	c.demand.SetSurvey(now, survey)
	if why := c.brakes.disabledReason(); why != "" {
		c.reclaims.withdrawAll(now, why)
		c.surplus.track(now, nil)
		c.retiring.set(now, nil)
		return
	}
	c.retiring.set(now, p.Retiring)
	if !c.brakes.stops(surplusRemoval) {
		c.surplus.reclaim(now, p)
	} else if c.demand.Reported { // the surplus gets older, and drains in progress continue
		c.surplus.track(now, p.Withheld)
	}
	c.reclaims.update(now)
	c.replacer.requestDrains(now)
	c.terminateDrained(now)
	c.reclaims.update(now)
}

func (c *cluster) terminateDrained(now time.Time) {
	for _, m := range c.machines.Sorted() {
		switch {
		case m.State != machine.Reclaiming || !m.Drained:
		case c.brakes.stops(removalOf(m.Cause)):
			m.Delay(now)
		default:
			c.machines.Terminate(now, m, "drained")
			if !c.setbacks.Tried(m) {
				c.flapping.Removed(now, m)
			}
		}
	}
}

// launchAffordable makes the launches of a plan for which there is still stock. The rest of the plan may depend on the others.
func (c *cluster) launchAffordable(now time.Time, offerings []capacity.Offering, in *plan.Cluster, p *plan.Plan) {
	if c.Policy.DryRun {
		return
	}
	part := *p
	part.Launches = affordableLaunches(p.Launches, in.Needs, c.Stock.Source, c.reservations.launchable)
	c.launcher.launch(now, offerings, c.expectedSizes, &part)
	if !c.demandIsCurrent { // only a whole plan confirms a launch
		c.machines.RecheckLaunches(false)
	}
}
