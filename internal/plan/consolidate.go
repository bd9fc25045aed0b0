package plan

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/plan/alternatives"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
	"github.com/drover-sh/drover/internal/plan/packers"
)

const (
	// minWaste is the least part of a machine's cost that its pods have to leave unused for a consolidation to examine it.
	minWaste = 0.05
	// lostShare is the part of its pods, by cost, that a machine has to lose before pods that a consolidation has moved
	// there may move again.
	lostShare = 0.2
	// maxSearch bounds how many hosts a search examines, unless Review.MaxLoads bounds it.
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
	review := cmp.Or(c.in.Review, &Review{})
	for _, h := range c.Hosts {
		model.Assign(c.Placement, &h.Leaving, h.Leaving && h.Pods == 0) // it is needed again if the demand has grown
	}
	plan.Memory.search = c.in.Memory.search
	if !slices.ContainsFunc(c.Hosts, c.wastes) && (review.Skip || !c.repackingSaves()) {
		if !review.Skip {
			plan.Reviewed = true
			plan.Memory.search = laps{}
		}
		return
	}
	plan.NeedsStanding = true
	if review.Skip || !c.Surveyed() || !c.Try(c.startFromSurvey) {
		keepRetiring(c.placer)
		return
	}
	effort := min(c.Effort, maxSearch)
	markBusy(c.Placement)
	c.FollowReplicas()
	next := laps{retiring: model.Lap{Completed: true}}
	if c.in.Review != nil {
		c.Effort = effort
		next.retiring = markRetiring(c.placer)
	}
	plan.Reviewed = true
	c.Effort = effort
	c.setTolls()
	next.moving = c.consolidate(plan)
	plan.SearchContinues = !next.retiring.Completed || !next.moving.Completed
	if !plan.SearchContinues {
		next = laps{}
	}
	plan.Memory.search = next
}

// wastes reports whether the price of a host is above what its pods would cost on the best nodes.
func (c consolidation) wastes(h *model.Host) bool {
	billed := !h.OnTrial() && !h.Prepaid && (h.Pods > 0 || !h.Reclaiming())
	return billed && c.billedWorth(h) <= (1-minWaste)*(h.Cost-c.NodePrice)
}

// withholdAvoidedSpot takes away the stock of avoided spot pools, and returns the reverse. Pods that moved there would soon be evicted again.
func (c consolidation) withholdAvoidedSpot() (restore func()) {
	withheld := map[*model.Pool]int32{}
	for _, pl := range c.AllPools {
		if pl.Avoided && pl.Offering.Spot {
			withheld[pl] = c.Stock[pl.Index]
			c.RaiseStock(pl, -withheld[pl])
		}
	}
	return func() {
		for pl, n := range withheld {
			c.RaiseStock(pl, n)
		}
	}
}

// consolidate moves the pods whose eviction pays. Machines whose pods may not move yet stay in the next step of the lap that it returns.
func (c consolidation) consolidate(plan *Plan) model.Lap {
	before := c.prepareTargets()
	bill := c.bill()
	step := c.deferSources()
	found := c.moveWithinLimits(plan, step)
	maps.DeleteFunc(found.vacated, func(h *model.Host, _ bool) bool { return h.Leaving })
	if found.moved {
		c.repackNewNodes()
		c.keepTargets(before, c.shareSaving(bill-c.bill()), found.exhaustive && step.Whole)
	}
	return step.Next(found.vacated)
}

// keepTargets marks the machines that get moved pods. After an exhaustive search, it also marks those that may get one.
func (c consolidation) keepTargets(before map[*model.Host]usage, moving []*model.Demand, exhaustive bool) {
	for _, h := range c.Hosts {
		if h.Leaving || h.Busy || h.Pods == 0 {
			continue
		}
		if h.Pods > before[h].pods || (exhaustive && c.mayGetAny(h, moving)) {
			model.Assign(c.Placement, &h.Keeps, max(h.Keeps, before[h].used, 1))
		}
	}
}

// usage is the pods of a host, and their worth in the unit of Allotment.Keeps.
type usage struct {
	pods int64
	used int32
}

// prepareTargets updates which machines keep their pods, and sets their spare room aside. It returns the usage of the hosts that are not busy.
func (c consolidation) prepareTargets() map[*model.Host]usage {
	before := make(map[*model.Host]usage, len(c.Hosts))
	for _, h := range c.Hosts {
		if h.Busy {
			continue
		}
		used := usedBy(h, h.Worth())
		if lostEnough(h, used) {
			model.Assign(c.Placement, &h.Keeps, 0)
		} else if h.Keeps > 0 {
			model.Assign(c.Placement, &h.Keeps, max(h.Keeps, used))
		}
		if len(h.Loads) > 1 {
			c.KeepFree(h, model.SpareRoom)
		}
		before[h] = usage{pods: h.Pods, used: used}
	}
	return before
}

// finding is the result of moveWithinLimits.
type finding struct {
	// vacated are the machines that the whole saving removes.
	vacated map[*model.Host]bool
	// savings has what the move of each of them saves; 0 in a merge.
	savings map[*model.Host]float64
	// moved: pods have moved. exhaustive: the whole saving was made, and the search has left out no machine.
	moved, exhaustive bool
}

// moveWithinLimits searches for the whole saving, and sets Wasteful and Unfinished of the plan. It then moves as many pods as the limits on
// moves allow.
func (c consolidation) moveWithinLimits(plan *Plan, sources model.Step) (found finding) {
	moves := cmp.Or(c.in.MaxMoves, int32(len(c.Hosts)))
	for _, h := range c.Hosts {
		if h.Leaving {
			moves--
		}
	}
	limited := c.in.MaxMoves > 0 || len(c.in.GroupMoves) > 0
	allowed := c.in.Consolidate && !c.in.Held && (!limited || moves > 0)
	step := c.stepLeft()
	needsSteps := c.stepCheck(step)
	gains := singleGains{}
	whole := func() bool {
		plan.Wasteful, found.exhaustive = c.search(anyNumber, gains)
		if plan.Wasteful {
			found.vacated = sources.Taken()
			maps.DeleteFunc(found.vacated, func(h *model.Host, _ bool) bool { return !h.Leaving })
			found.savings = map[*model.Host]float64{}
			for h := range found.vacated {
				found.savings[h] = h.Saving
			}
		}
		return plan.Wasteful && allowed && !limited
	}
	atOnce := func(model.Outcome) bool {
		plan.Unfinished = needsSteps()
		return !plan.Unfinished
	}
	c.Effort = effortFor(sources, c.Effort)
	found.moved = c.Improve(model.Revision{Pack: whole, Better: atOnce})
	if found.moved {
		return found
	}
	if plan.Unfinished {
		moves = step
		allowed = step > 0
	}
	found.moved = plan.Wasteful && allowed
	found.exhaustive = false
	if found.moved {
		c.Effort = effortFor(sources, maxSearch)
		c.search(c.allowanceFor(found.savings, moves), gains)
	}
	return found
}

// repackNewNodes replaces the nodes that the moves have added by cheaper ones.
func (c consolidation) repackNewNodes() {
	more := alternatives.MinValuesCost(c.Placement, c.AddedHosts()...)
	keepsSaving := alternatives.KeepsSaving(c.Placement, slices.Clone(c.AddedHosts())...)
	c.Improve(model.Revision{
		Pack:   func() bool { return packers.Repack(c.Placement, model.SpareRoom) },
		Better: func(model.Outcome) bool { return alternatives.MinValuesCost(c.Placement, c.AddedHosts()...) <= more },
		Guards: []model.Guard{c.KeepsAllWidths(), c.KeepsServices, c.KeepsSpotLimits(), keepsSaving, passesRehearsal(c.Placement, 0)},
	})
}

// mayGetAny reports whether the scheduler may send one of the moving pods to a machine that stays, whatever the plan says.
func (c consolidation) mayGetAny(h *model.Host, moving []*model.Demand) bool {
	if h.Fits || mustWait(h) {
		return false
	}
	whole := h.WithoutSpareRoom()
	return slices.ContainsFunc(moving, func(d *model.Demand) bool { return c.Room(whole, d, model.ForAnyNode) > 0 })
}

// shareSaving divides the saving among the hosts that now leave, by what each move saves, or in a merge by their cost. It
// returns the demands that they run.
func (c consolidation) shareSaving(saving float64) (moving []*model.Demand) {
	weight := func(h *model.Host) float64 { return cmp.Or(h.Saving, h.Cost) }
	left := slices.DeleteFunc(slices.Clone(c.Hosts), func(h *model.Host) bool { return !h.Leaving || h.Busy || h.Added() })
	all := 0.0
	for _, h := range left {
		all += weight(h)
	}
	listed := make([]bool, len(c.Demands))
	for _, h := range left {
		model.Assign(c.Placement, &h.Saving, max(saving, 0)*weight(h)/all)
		for id := range h.Machine.Running {
			if d := c.ByID[id]; d != nil && !listed[d.Index] {
				listed[d.Index] = true
				moving = append(moving, d)
			}
		}
	}
	return moving
}

// setTolls sets what each machine has to save to pay for its evictions.
func (c consolidation) setTolls() {
	for _, h := range c.Hosts[:len(c.Machines)] {
		model.Assign(c.Placement, &h.Toll, c.priceOfEvicting(h)/max(c.machineOf(h).SavingLasts, time.Second).Hours())
	}
}

// repackingSaves reports whether pods that complement each other could share machines, which their worth does not show. It assumes that
// they run where the plan has them, and so needs no survey.
func (c consolidation) repackingSaves() (saves bool) {
	if c.in.Review == nil || !c.in.Review.Merge {
		return false
	}
	before := c.price()
	c.setTolls()
	c.supposeVacated(nil, model.Lap{}.Step(model.LeastUsed(c.Hosts, movable), c.in.Review.MaxLoads).Hosts, func() {
		merge(c.mergers(math.MaxInt32), false)
		saves = mathutil.CompareCosts(c.price(), before) < 0
	})
	return saves
}

// keepReturned marks machines that are needed again in the middle of a consolidation, because the scheduler has not packed the pods
// as planned. They get evicted pods, which must not move again.
func (c consolidation) keepReturned() {
	draining := func(h *model.Host) bool { return h.State() == model.StateReclaiming && h.Pods == 0 }
	if !slices.ContainsFunc(c.Hosts, draining) || !slices.ContainsFunc(c.Hosts, func(h *model.Host) bool { return h.Keeps > 0 }) {
		return
	}
	for _, h := range c.Hosts {
		if h.Reclaiming() && h.Pods > 0 {
			model.Assign(c.Placement, &h.Keeps, 1)
		}
	}
}

// price is the cost of the machines with pods.
func (c consolidation) price() (sum float64) {
	for _, h := range c.Hosts {
		if h.Pods > 0 && !h.OnTrial() {
			sum += h.Cost
		}
	}
	return sum
}

// bill is price without the cost of nodes besides their offering's price.
func (c consolidation) bill() (sum float64) {
	for _, h := range c.Hosts {
		if h.Pods > 0 && !h.OnTrial() {
			sum += h.Cost - c.NodePrice
		}
	}
	return sum
}

// startFromSurvey replaces the planned places of pods by those where they run. Pods that run where the plan has no room
// for them get places on other machines, as the next plan would otherwise launch machines for them. So do pending pods whose
// room other pods have taken. It returns false if the places of some pods are unknown, or if a pod has lost its place.
func (c consolidation) startFromSurvey() bool {
	short := make([]int32, len(c.Demands))
	for _, d := range c.Demands {
		short[d.Index] = max(0, c.Missing(d))
	}
	planned, beyond := placeSurveyed(c.Placement)
	unlocated := make([]int32, len(c.Demands))
	for _, e := range beyond {
		unlocated[e.Demand.Index] += e.Pods
	}
	for _, e := range planned { // pods that are pending or being moved keep their places
		if d := e.Demand; d.Pending > 0 || d.Headroom == 0 {
			c.Place(e.Host, d, max(0, min(e.Pods-e.Host.PodsOf(d), c.Missing(d)-unlocated[d.Index], c.Room(e.Host, d, model.ForRunningPods))))
		}
	}
	for _, d := range c.Demands {
		shrink(c.Placement, d)
	}
	for _, e := range beyond {
		c.fill(e.Demand, min(e.Pods, c.Missing(e.Demand)), e.Demand.DomainsOf(e.Host))
	}
	for _, e := range planned {
		if d := e.Demand; d.Headroom == 0 && !d.Unit.SameHost && c.Missing(d) <= d.Pending {
			c.fill(d, c.Missing(d)-short[d.Index], d.DomainsOf(e.Host))
		}
	}
	headroom := slices.DeleteFunc(planned, func(e model.HostLoad) bool { return e.Demand.Headroom == 0 })
	for _, d := range c.Demands {
		lost := restoreHeadroom(c.Placement, d, headroom)
		if c.fill(d, lost, model.Where{}) < lost || c.Missing(d) > min(short[d.Index], d.Pending+d.Headroom) {
			return false
		}
	}
	return true
}

// movable reports whether a consolidation may move the host's pods.
func movable(h *model.Host) bool {
	return !mustWait(h) && h.Pods > 0 && h.Keeps <= 0 && !h.Has((*model.Demand).Grouped)
}

// mustWait reports whether the host cannot be reclaimed yet: it is not settled, has a pod that must not move, was refused, or is a trial.
func mustWait(h *model.Host) bool {
	return !h.Settled() || h.Busy || h.Tied || h.Fixed || h.Machine.ReclaimRefused || len(h.Trial) > 0
}

// usedBy returns the worth of pods in the unit of Allotment.Keeps: thousandths of the host's cost.
func usedBy(h *model.Host, worth float64) int32 { return max(1, int32(min(1000*worth/h.Cost, 1<<30))) }

// lostEnough reports whether the host has lost so many pods that those which a consolidation has moved there may move again.
func lostEnough(h *model.Host, used int32) bool {
	return float64(used) < (1-lostShare)*float64(h.Keeps)
}
