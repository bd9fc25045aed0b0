package plan

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/drover-sh/drover/capacity/plan/internal/arith"
	"github.com/drover-sh/drover/capacity/plan/internal/model"
)

// maxSpareNodes is how many more nodes than its pods need may replace a machine, if the scheduler may fail to pack them tightly.
const maxSpareNodes = 3

// mergeFirstFactor is how many times more a merge has to gain than vacating, as old and new nodes are paid for while it lasts.
const mergeFirstFactor = 1.25

// The methods in this file choose the machines that a consolidation vacates.

// search moves the pods off up to most machines, and reports whether that saves anything. Each move pays for itself. If the scheduler may
// fail to place the pods, it starts again with vacateRehearsed, which may leave out machines: then complete is false.
func (c consolidation) search(most int32) (saves, complete bool) {
	before := c.price()
	enough := func() bool { return arith.CompareCosts(c.price(), before) < 0 }
	pass := func() bool {
		c.vacateAndMerge(most, c.vacateAll, false)
		return true
	}
	rehearsed := passesRehearsal(c.Placement, 0)
	complete = c.Improve(model.Revision{Pack: pass, Guards: []model.Guard{func(o model.Outcome) bool { return !enough() || rehearsed(o) }}})
	if !complete {
		c.vacateAndMerge(most, c.vacateRehearsed, true)
	}
	return enough(), complete
}

// laps is the position of a search that Review.MaxLoads divides among several plans. Each question has its own lap, as a machine may retire
// long before it pays to move its pods.
type laps struct{ retiring, moving model.Lap }

// deferSources selects the machines that this plan tries to vacate, and marks the others.
func (c consolidation) deferSources() model.Step {
	all := c.sources(usedWithToll)
	step := c.in.Memory.search.moving.Step(all, cmp.Or(c.in.Review, &Review{}).MaxLoads)
	taken := step.Taken()
	for _, h := range all {
		model.Assign(c.Placement, &h.Deferred, !taken[h.Host])
	}
	return step
}

// loadsPerEffort is for how many loads model.MaxEffort lasts.
const loadsPerEffort = 10_000

// effortFor returns the effort for a step. If a bound on its loads has selected it, or allows many, that bounds its time, and the effort must
// last for its last machine.
func effortFor(step model.Step, forWhole int) int {
	if step.Whole && step.Loads <= loadsPerEffort {
		return forWhole
	}
	return model.MaxEffort * max(1, step.Loads/loadsPerEffort)
}

func deferred(h *model.Host) bool { return h.Deferred }

func usedWithToll(h *model.Host) float64 { return (h.Worth() + h.Toll) / h.Cost }

// groupMoves is what is left of Cluster.GroupMoves.
type groupMoves map[string]int32

func (g groupMoves) allows(h *model.Host) bool {
	left, limited := g[h.Machine.Group]
	return !limited || left > 0
}

// count subtracts a machine if it is leaving.
func (g groupMoves) count(h *model.Host) {
	if h.Leaving && g[h.Machine.Group] > 0 {
		g[h.Machine.Group]--
	}
}

// movesLeft returns the limits of the groups in a search for up to most machines. The search for the whole saving has none.
func (c consolidation) movesLeft(most int32) groupMoves {
	if most == math.MaxInt32 {
		return nil
	}
	left := groupMoves(maps.Clone(c.in.GroupMoves))
	for _, h := range c.Hosts[:len(c.Machines)] {
		left.count(h)
	}
	return left
}

// vacateAndMerge vacates up to most machines, and merges others. What gains more comes first, as pods move only once.
//
// A merge cannot be divided, so with a limit it is made only alone, and the caller drains its machines in steps. It is also made alone if the
// scheduler would mix its pods with the others.
func (c consolidation) vacateAndMerge(most int32, vacate func(int32), rehearse bool) {
	both := most == math.MaxInt32 && !c.IgnoresPlans
	found := c.mergers(most)
	if merge(c.betterThan(vacate, found), rehearse) {
		if both {
			vacate(most)
		}
		return
	}
	before := c.price()
	vacate(most)
	switch {
	case c.price() == before:
		merge(found, rehearse)
	case both && !slices.ContainsFunc(c.Hosts, deferred): // later steps may vacate those machines without a launch
		merge(c.mergers(most), rehearse)
	}
}

// betterThan returns the merges that gain clearly more than vacating any number of machines.
func (c consolidation) betterThan(vacate func(int32), found []merger) []merger {
	if len(found) == 0 {
		return nil
	}
	var gain float64
	before := c.priceWithTolls()
	c.Suppose(func() {
		c.WithOwnEffort(c.Effort, func() { vacate(math.MaxInt32) })
		gain = before - c.priceWithTolls()
	})
	return slices.DeleteFunc(slices.Clone(found), func(m merger) bool { return m.gain <= mergeFirstFactor*gain })
}

// priceWithTolls is price with the tolls of the leaving machines.
func (c consolidation) priceWithTolls() float64 {
	sum := c.price()
	for _, h := range c.Hosts {
		if h.Leaving {
			sum += h.Toll
		}
	}
	return sum
}

// vacateAll starts with the machines whose cost is highest compared with their pods. It first uses only free room, and then also
// new machines that are cheaper.
func (c consolidation) vacateAll(most int32) {
	for _, launch := range []bool{false, true} {
		m, left := newMover(c.placer), c.movesLeft(most)
		for _, h := range c.sources(usedWithToll) {
			if !left.allows(h.Host) {
				continue
			}
			if !m.vacate(h.Host, launch) && (!launch || !m.exchange(h.Host)) {
				continue
			}
			left.count(h.Host)
			most--
			if most == 0 {
				return
			}
		}
	}
}

// vacateRehearsed rehearses the move of each machine together with those before it. It starts with the machines that waste most,
// as the moves may exclude each other.
func (c consolidation) vacateRehearsed(most int32) {
	m, r, left := newMover(c.placer), newRehearsal(c.Placement), c.movesLeft(most)
	rehearsed := func(model.Outcome) bool { return r.succeeds() }
	ways := []func(*model.Host) bool{
		func(h *model.Host) bool { return m.vacate(h, true, rehearsed) },
		func(h *model.Host) bool { return m.exchange(h, rehearsed) },
	}
	for spare := 1; spare <= maxSpareNodes; spare++ {
		ways = append(ways, func(h *model.Host) bool { return m.vacateWithSpareNodes(h, spare, rehearsed) })
	}
	for _, h := range c.sources(func(h *model.Host) float64 { return h.Worth() - h.Cost }) {
		for _, move := range ways {
			if most > 0 && left.allows(h.Host) && c.Effort > 0 && move(h.Host) {
				left.count(h.Host)
				most--
				break
			}
		}
	}
}

// sources returns the hosts whose pods may move, sorted by a figure.
func (c consolidation) sources(figure func(*model.Host) float64) []model.Ranked {
	worthMoving := func(h *model.Host) bool {
		return !h.Deferred && movable(h) && (h.Fits || h.Worth() <= (1-minWaste)*h.Cost) && h.Toll < h.Cost
	}
	return model.Rank(c.Hosts, worthMoving, figure, model.ByRank)
}
