package plan

import (
	"cmp"
	"maps"
	"math"

	"github.com/drover-sh/drover/internal/plan/model"
)

// The methods in this file say how many machines a consolidation may vacate. The limits are the cluster's disruption budgets, and
// SearchOptions.MaxReplacements, which keeps new nodes from waiting idle for the drains.

// moveLimits is how many machines a search may vacate.
type moveLimits struct {
	maxMoves int32
	// scarce is true if the limits do not allow all moves of the search without limits.
	scarce bool
	// expectedSavings has the savings of those moves.
	expectedSavings map[*model.Node]float64
}

var noMoveLimits = moveLimits{maxMoves: math.MaxInt32}

// limitsFor returns the limits for up to maxMoves machines. savings has the moves of the search without limits.
func (c *consolidation) limitsFor(savings map[*model.Node]float64, maxMoves int32) moveLimits {
	limits := moveLimits{maxMoves: maxMoves, scarce: len(savings) > int(maxMoves), expectedSavings: savings}
	groups := c.groupMovesLeft(maxMoves)
	for node := range savings {
		limits.scarce = limits.scarce || !groups.allows(node)
		groups.count(node)
	}
	return limits
}

// hasBudget reports whether the cluster limits the number of machines that are vacated at a time.
func (c *consolidation) hasBudget() bool { return c.in.MaxMoves > 0 || len(c.in.GroupMoves) > 0 }

// mayMovePods reports whether the cluster allows a further machine to be vacated.
func (c *consolidation) mayMovePods() bool {
	return c.in.Consolidate && !c.in.Held && (!c.hasBudget() || c.totalMovesLeft() > 0)
}

// totalMovesLeft returns Cluster.MaxMoves minus the machines that are leaving already.
func (c *consolidation) totalMovesLeft() int32 {
	left := cmp.Or(c.in.MaxMoves, int32(len(c.Nodes)))
	for _, node := range c.Nodes {
		if node.Leaving {
			left--
		}
	}
	return left
}

// groupMoves is what is left of Cluster.GroupMoves.
type groupMoves map[string]int32

func (g groupMoves) allows(node *model.Node) bool {
	left, limited := g[node.Machine.Group]
	return !limited || left > 0
}

// count subtracts a machine.
func (g groupMoves) count(node *model.Node) {
	if g[node.Machine.Group] > 0 {
		g[node.Machine.Group]--
	}
}

// groupMovesLeft returns the limits of the groups in a search for up to maxMoves machines. The search without limits has none.
func (c *consolidation) groupMovesLeft(maxMoves int32) groupMoves {
	if maxMoves == noMoveLimits.maxMoves {
		return nil
	}
	left := groupMoves(maps.Clone(c.in.GroupMoves))
	for _, node := range c.Nodes[:len(c.Machines)] {
		if node.Leaving {
			left.count(node)
		}
	}
	return left
}

// replacementsLeft returns SearchOptions.MaxReplacements minus the machines whose pods are still to move.
func (c *consolidation) replacementsLeft() int32 {
	if c.in.Search == nil || c.in.Search.MaxReplacements == 0 {
		return math.MaxInt32
	}
	left := c.in.Search.MaxReplacements
	for _, node := range c.Nodes[:len(c.Machines)] {
		if node.Reclaiming() && len(node.Machine.Running) > 0 {
			left--
		}
	}
	return max(left, 0)
}

// launchesTooMany reports whether a command has to be divided among several plans, because it launches more nodes than replacementsLeft allows. A
// command that halves the cost of half-empty machines is applied at once: their pods are packed better together, and each delay costs more than the
// idle nodes.
func (c *consolidation) launchesTooMany(found command) bool {
	var vacatedCost, usedCost float64
	for _, m := range found.moves {
		vacatedCost += m.from.Cost
		usedCost += m.from.Utilization() * m.from.Cost
	}
	savesHalf := max(usedCost, model.TotalCost(found.launches)) <= vacatedCost/2
	return len(found.launches) > int(c.replacementsLeft()) && !savesHalf
}
