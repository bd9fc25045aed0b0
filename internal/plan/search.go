package plan

import (
	"cmp"
	"maps"
	"math"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// The methods in this file choose the machines that a consolidation examines, and how many it may vacate.

// allowance is how many machines a search may vacate.
type allowance struct {
	most int32
	// scarce: the budgets do not last for the whole saving.
	scarce bool
	// savings are those of its moves.
	savings map[*model.Host]float64
}

var anyNumber = allowance{most: math.MaxInt32}

// search moves the pods off machines, and reports whether that saves anything. Each move pays for itself. If the scheduler may
// fail to place the pods, it starts again with a rehearsal of each move, which may leave out machines: then complete is false.
func (c consolidation) search(a allowance, gains singleGains) (saves, complete bool) {
	before := c.price()
	enough := func() bool { return mathutil.CompareCosts(c.price(), before) < 0 }
	pass := func() bool {
		walk{consolidation: c, allowance: a, gains: gains}.run()
		return true
	}
	rehearsed := passesRehearsal(c.Placement, 0)
	complete = c.Improve(model.Revision{Pack: pass, Guards: []model.Guard{func(o model.Outcome) bool { return !enough() || rehearsed(o) }}})
	if !complete {
		walk{consolidation: c, allowance: a, rehearsed: true, gains: gains}.run()
	}
	return enough(), complete
}

// allowanceFor returns the allowance of up to most machines, if the whole saving has these moves.
func (c consolidation) allowanceFor(savings map[*model.Host]float64, most int32) allowance {
	a := allowance{most: most, scarce: len(savings) > int(most), savings: savings}
	left := c.movesLeft(most)
	for h := range savings {
		a.scarce = a.scarce || !left.allows(h)
		left.count(h)
	}
	return a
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

// groupMoves is what is left of Cluster.GroupMoves.
type groupMoves map[string]int32

func (g groupMoves) allows(h *model.Host) bool {
	left, limited := g[h.Machine.Group]
	return !limited || left > 0
}

// count subtracts a machine.
func (g groupMoves) count(h *model.Host) {
	if g[h.Machine.Group] > 0 {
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
		if h.Leaving {
			left.count(h)
		}
	}
	return left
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

// sources returns the hosts whose pods may move, sorted by a figure.
func (c consolidation) sources(figure func(*model.Host) float64) []model.Ranked {
	worthMoving := func(h *model.Host) bool {
		return !h.Deferred && movable(h) && (h.Fits || c.billedWorth(h) <= (1-minWaste)*h.Cost) && h.Toll < h.Cost
	}
	return model.Rank(c.Hosts, worthMoving, figure, model.ByRank)
}
