package plan

import (
	"cmp"
	"math"
	"slices"
	"time"
)

const (
	// minSaving is the least part of a cluster's cost that a consolidation has to save.
	minSaving = 0.05
	// lostShare is the part of its pods, by cost, that a machine has to lose before pods that a consolidation has moved
	// there may move again.
	lostShare = 0.2
	// maxSearch bounds how many hosts a consolidation examines, as every plan repeats the search. The next consolidation
	// continues where it ends.
	maxSearch = 10_000_000
)

// consolidation looks for machines whose pods can move to free room or to cheaper machines. It starts from where the pods run
// and decides about all machines at once, except the busy ones. Machines to reclaim are marked as leaving. Those that may get
// their pods are marked to keep them, so that no pod moves twice.
type consolidation struct{ *placer }

// run marks the machines that retire. If Cluster.Consolidate is not set, it only reports in Plan.Wasteful whether moving pods would save enough.
func (c consolidation) run(plan *Plan) {
	c.keepReturned()
	defer c.withholdAvoidedSpot()()
	price, worth, review := 0.0, 0.0, cmp.Or(c.in.Review, &Review{})
	for _, h := range c.hosts {
		assign(c.placement, &h.leaving, h.leaving && h.pods == 0) // it is needed again if the demand has grown
		if !h.onTrial() && !h.prepaid && (h.pods > 0 || !h.reclaiming()) {
			price += h.cost - c.nodePrice
			worth += h.worth()
		}
	}
	if !review.Resume && price-worth < minSaving*price && (review.Skip || !c.repackingSaves()) {
		plan.Reviewed = !review.Skip
		return
	}
	plan.NeedsStanding = true
	if review.Skip || !c.surveyed() || !c.try(c.startFromSurvey) {
		keepRetiring(c.placer)
		return
	}
	effort := min(c.effort, maxSearch)
	if markBusy(c.placement); c.in.Review != nil {
		c.effort = effort
		markRetiring(c.placer)
	}
	plan.Reviewed, c.effort = true, effort
	c.setTolls()
	c.consolidate(plan)
}

// withholdAvoidedSpot takes away the stock of avoided spot pools, and returns the reverse. Pods that moved there would soon be evicted again.
func (c consolidation) withholdAvoidedSpot() (restore func()) {
	withheld := map[*pool]int32{}
	for _, pl := range c.all {
		if pl.avoided && pl.offering.Spot {
			withheld[pl] = c.stock[pl.index]
			c.raiseStock(pl, -withheld[pl])
		}
	}
	return func() {
		for pl, n := range withheld {
			c.raiseStock(pl, n)
		}
	}
}

// consolidate moves the pods whose eviction pays.
func (c consolidation) consolidate(plan *Plan) {
	before, used, moves := make(map[*host]int64, len(c.hosts)), make(map[*host]int32, len(c.hosts)), cmp.Or(c.in.MaxMoves, int32(len(c.hosts)))
	for _, h := range c.hosts {
		if h.leaving {
			moves--
		}
		if h.busy {
			continue
		}
		if used[h] = usedBy(h, h.worth()); lostEnough(h, used[h]) {
			assign(c.placement, &h.keeps, 0)
		} else if h.keeps > 0 {
			assign(c.placement, &h.keeps, max(h.keeps, used[h]))
		}
		if len(h.loads) > 1 {
			c.keepFree(h, spareRoom)
		}
		before[h] = h.pods
	}
	limited, complete, bill := c.in.MaxMoves > 0 || len(c.in.GroupMoves) > 0, false, c.bill()
	allowed := c.in.Consolidate && !c.in.Held && (!limited || moves > 0)
	step := c.stepLeft()
	needsSteps := c.stepCheck(step)
	whole := func() bool {
		plan.Wasteful, complete = c.search(math.MaxInt32, (1-c.leastSaving())*c.price())
		return plan.Wasteful && allowed && !limited
	}
	atOnce := func(outcome) bool {
		plan.Unfinished = needsSteps()
		return !plan.Unfinished
	}
	c.improve(revision{pack: whole, better: atOnce})
	if plan.Unfinished {
		limited = true
		moves = step
		allowed = step > 0
	}
	if !plan.Wasteful || !allowed {
		return
	}
	if limited {
		c.effort = maxSearch
		c.search(moves, c.price())
	}
	more := minValuesCost(c.placement, c.addedHosts()...)
	c.improve(revision{
		pack:   func() bool { return repack(c.placement, spareRoom) },
		better: func(outcome) bool { return minValuesCost(c.placement, c.addedHosts()...) <= more },
		guards: []guard{c.keepsAllWidths(), passesRehearsal(c.placement)},
	})
	moving := c.shareSaving(bill - c.bill())
	for _, h := range c.hosts {
		mayGet := complete && !limited && !h.fits && !mustWait(h) && slices.ContainsFunc(moving, func(d *demand) bool { return c.room(h.withoutSpareRoom(), d, forAnyNode) > 0 })
		if !h.leaving && !h.busy && h.pods > 0 && (mayGet || h.pods > before[h]) {
			assign(c.placement, &h.keeps, max(h.keeps, used[h], 1))
		}
	}
}

// shareSaving divides the saving among the hosts that now leave, by their cost. It returns the demands that they run.
func (c consolidation) shareSaving(saving float64) (moving []*demand) {
	left, cost := slices.DeleteFunc(slices.Clone(c.hosts), func(h *host) bool { return !h.leaving || h.busy || h.added() }), 0.0
	for _, h := range left {
		cost += h.cost
	}
	for _, h := range left {
		assign(c.placement, &h.saving, max(saving, 0)*h.cost/cost)
		for id := range h.machine.running {
			if d := c.byID[id]; d != nil && !slices.Contains(moving, d) {
				moving = append(moving, d)
			}
		}
	}
	return moving
}

// setTolls sets what each machine has to save to pay for its evictions.
func (c consolidation) setTolls() {
	for _, h := range c.hosts[:len(c.machines)] {
		assign(c.placement, &h.toll, c.priceOfEvicting(h)/max(c.machineOf(h).SavingLasts, time.Second).Hours())
	}
}

// repackingSaves reports whether pods that complement each other could share machines, which their worth does not show. It assumes that
// they run where the plan has them, and so needs no survey.
func (c consolidation) repackingSaves() (saves bool) {
	if c.in.Review == nil || !c.in.Review.Merge {
		return false
	}
	limit := (1 - minSaving) * c.price()
	c.setTolls()
	c.supposeVacated(leastUsed(c.hosts, movable), func() {
		merge(c.placer, nil, math.MaxInt32)
		saves = c.price() <= limit
	})
	return saves
}

// keepReturned marks machines that return to service in the middle of a consolidation, because the scheduler has not packed the pods
// as planned. They get evicted pods, which must not move again.
func (c consolidation) keepReturned() {
	draining := func(h *host) bool { return h.state() == stateReclaiming && h.pods == 0 }
	if !slices.ContainsFunc(c.hosts, draining) || !slices.ContainsFunc(c.hosts, func(h *host) bool { return h.keeps > 0 }) {
		return
	}
	for _, h := range c.hosts {
		if h.state() == stateReclaiming && h.pods > 0 {
			assign(c.placement, &h.keeps, 1)
		}
	}
}

// price is the cost of the machines with pods.
func (c consolidation) price() (sum float64) {
	for _, h := range c.hosts {
		if h.pods > 0 && !h.onTrial() {
			sum += h.cost
		}
	}
	return sum
}

// bill is price without the cost of nodes besides their offering's price.
func (c consolidation) bill() (sum float64) {
	for _, h := range c.hosts {
		if h.pods > 0 && !h.onTrial() {
			sum += h.cost - c.nodePrice
		}
	}
	return sum
}

// startFromSurvey replaces the planned places of pods by those where they run. Pods that run where the plan has no room
// for them get places on other machines, as the next plan would otherwise launch machines for them. It returns false if the
// places of some pods are unknown.
func (c consolidation) startFromSurvey() bool {
	planned, beyond := placeSurveyed(c.placement)
	unlocated := make([]int32, len(c.demands))
	for _, e := range beyond {
		unlocated[e.demand.index] += e.pods
	}
	for _, e := range planned { // pods that are pending or being moved keep their places
		if d := e.demand; d.Pending > 0 || d.Headroom == 0 {
			c.place(e.host, d, max(0, min(e.pods-e.host.podsOf(d), c.missing(d)-unlocated[d.index], c.room(e.host, d, forRunningPods))))
		}
	}
	headroom := slices.DeleteFunc(planned, func(e hostLoad) bool { return e.demand.Headroom == 0 })
	for _, d := range c.demands {
		shrink(c.placement, d)
	}
	for _, e := range beyond {
		c.fill(e.demand, min(e.pods, c.missing(e.demand)), e.demand.domainsOf(e.host), false)
	}
	for _, d := range c.demands {
		lost := restoreHeadroom(c.placement, d, headroom)
		if c.fill(d, lost, where{}, false) < lost || c.missing(d) > d.Pending+d.Headroom {
			return false
		}
	}
	return true
}

// movable reports whether a consolidation may move the host's pods.
func movable(h *host) bool {
	return !mustWait(h) && h.pods > 0 && h.keeps <= 0 && !h.has((*demand).grouped)
}

// mustWait reports whether the host cannot be reclaimed yet: it is not settled, has a pod that must not move, was refused, or is a trial.
func mustWait(h *host) bool {
	return !h.settled() || h.busy || h.tied || h.fixed || h.machine.reclaimRefused || len(h.trial) > 0
}

// usedBy returns the worth of pods in the unit of Allotment.Keeps: thousandths of the host's cost.
func usedBy(h *host, worth float64) int32 { return max(1, int32(min(1000*worth/h.cost, 1<<30))) }

// lostEnough reports whether the host has lost so many pods that those which a consolidation has moved there may move again.
func lostEnough(h *host, used int32) bool { return float64(used) < (1-lostShare)*float64(h.keeps) }
