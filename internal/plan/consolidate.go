package plan

import (
	"cmp"
	"math"
	"slices"

	"github.com/drover-sh/drover/internal/plan/alternatives"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
	"github.com/drover-sh/drover/internal/plan/packers"
)

const (
	// minWaste is the fraction of a machine's cost that its pods have to leave unused, so that a consolidation examines it.
	minWaste = 0.05
	// lostFraction is the fraction of its pods, by cost, that a target has to lose before its pods may move again.
	lostFraction = 0.2
	// maxSearchEffort bounds how many nodes a search examines, unless SearchOptions.BatchSize bounds the search.
	maxSearchEffort = 10_000_000
)

// consolidation looks for machines whose pods can move to free room or to cheaper nodes. It starts from where the pods run, and decides about all
// machines at once, except the busy ones.
//
// The method search simulates moves, and returns them as a command. Only the method applyWithinLimits moves pods in the plan. The vacated machines
// are then leaving, and the nodes that may get their pods become targets, so that no pod moves twice.
type consolidation struct {
	*placer
	// busy has the nodes to or from which pods are on their way. They neither get nor lose pods.
	busy model.NodeSet
	// blocked has the nodes whose pods cannot move yet, because their options depend on pods that are on their way.
	blocked model.NodeSet
	// deferred has the candidates that are not in this plan's batch.
	deferred        model.NodeSet
	disruptionCosts disruptionCosts
	// retiring has the machines that should run empty.
	retiring retiringMachines
	// savings has the hourly savings of each machine that this plan vacates.
	savings map[*model.Node]float64
}

// run selects the machines that retire, and moves pods if that saves enough. If Cluster.Consolidate is not set, it moves no pods, and only sets
// Plan.FoundSavings.
func (c *consolidation) run(plan *Plan) {
	c.keepReturned()
	restoreStock := c.withholdAvoidedSpot()
	defer restoreStock()
	for _, node := range c.Nodes {
		model.Assign(c.Placement, &node.Leaving, node.Leaving && node.Pods == 0) // a machine that has got pods is needed again
	}
	plan.Memory.search = c.in.Memory.search
	skip := c.in.Search != nil && c.in.Search.Skip
	maySave := slices.ContainsFunc(c.Nodes, c.isUnderused) || (!skip && c.mergeWouldSave())
	if !maySave {
		if !skip {
			plan.Searched = true
			plan.Memory.search = cursors{}
		}
		return
	}
	plan.NeedsPodsByNode = true
	if skip || !c.KnowsRunningPods() || !c.Try(c.startFromRunningPods) {
		c.retiring = stillRetiring(c.placer)
		return
	}
	plan.Searched = true
	c.findBusyNodes()
	effort := min(c.Effort, maxSearchEffort)
	next := cursors{retiring: model.Cursor{Completed: true}}
	if c.in.Search != nil {
		c.Effort = effort
		c.retiring, next.retiring = c.findRetiring()
	}
	c.Effort = effort
	next.consolidation = c.consolidate(plan)
	plan.SearchContinues = !next.retiring.Completed || !next.consolidation.Completed
	if !plan.SearchContinues {
		next = cursors{}
	}
	plan.Memory.search = next
}

// isUnderused reports whether a node costs clearly more than its pods would cost on the best nodes.
func (c *consolidation) isUnderused(node *model.Node) bool {
	billed := !node.IsOnlyTrial() && !node.Prepaid && (node.Pods > 0 || !node.Reclaiming())
	return billed && c.billedMinCost(node) <= (1-minWaste)*(node.Cost-c.NodePrice)
}

// withholdAvoidedSpot removes the stock of avoided spot pools, and returns a function that restores it. Pods that moved there would soon be evicted again.
func (c *consolidation) withholdAvoidedSpot() (restore func()) {
	withheld := map[*model.Pool]int32{}
	for _, pool := range c.AllPools {
		if pool.Avoided && pool.Offering.Spot {
			withheld[pool] = c.Stock[pool.Index]
			c.RaiseStock(pool, -withheld[pool])
		}
	}
	return func() {
		for pool, n := range withheld {
			c.RaiseStock(pool, n)
		}
	}
}

// consolidate searches one batch of candidates, and applies as much of the result as the limits allow. It returns the cursor for the next plan.
func (c *consolidation) consolidate(plan *Plan) model.Cursor {
	c.disruptionCosts = newDisruptionCosts(c.placer)
	usageBefore := c.prepareTargets()
	billBefore := c.bill()
	batch := c.selectBatch()
	c.Effort = effortFor(batch, c.Effort)
	gains := gainCache{}
	full := c.search(noMoveLimits, gains)
	plan.FoundSavings = full.saves
	if !full.saves {
		return batch.Advance(nil)
	}
	plan.ConsolidationContinues = c.mayMovePods() && !c.hasBudget() && c.launchesTooMany(full)
	if applied, ok := c.applyWithinLimits(full, plan.ConsolidationContinues, batch, gains); ok {
		c.repackNewNodes()
		c.savings = divideSavings(applied.moves, billBefore-c.bill())
		c.markTargets(usageBefore, applied.moves, applied.exhaustive && batch.HasAllMachines)
	}
	// The machines that the limits have held back are examined again in the next batch.
	heldBack := map[*model.Node]bool{}
	for node := range full.savingsWithin(batch) {
		if !node.Leaving {
			heldBack[node] = true
		}
	}
	return batch.Advance(heldBack)
}

// applyWithinLimits applies the command of a search without limits, if no limit applies. Otherwise it searches again within the limits, and applies
// that result. inSteps is true if the command launches too many nodes at once. It returns the applied command, or false if no pod may move.
func (c *consolidation) applyWithinLimits(full command, inSteps bool, batch model.Batch, gains gainCache) (applied command, ok bool) {
	if !c.mayMovePods() {
		return command{}, false
	}
	replayFull := func() bool {
		c.Replay(full.changes)
		return true
	}
	if !inSteps && !c.hasBudget() && c.TryProposal(model.Proposal{Pack: replayFull}) {
		return full, true
	}
	maxMoves := c.totalMovesLeft()
	if inSteps {
		maxMoves = c.replacementsLeft()
		if maxMoves == 0 {
			return command{}, false
		}
	}
	c.Effort = effortFor(batch, maxSearchEffort)
	limited := c.search(c.limitsFor(full.savingsWithin(batch), maxMoves), gains)
	limited.exhaustive = false
	c.Replay(limited.changes)
	return limited, true
}

// markTargets marks the nodes that get moved pods as targets. After an exhaustive search, it also marks those to which the scheduler may send one.
func (c *consolidation) markTargets(before map[*model.Node]usage, moves []move, exhaustive bool) {
	moving := c.needsOf(moves)
	for _, node := range c.Nodes {
		if node.Leaving || c.busy.Has(node) || node.Pods == 0 {
			continue
		}
		if node.Pods > before[node].pods || (exhaustive && c.mayGetAny(node, moving)) {
			model.Assign(c.Placement, &node.TargetUsage, max(node.TargetUsage, before[node].used, model.NewTargetUsage))
		}
	}
}

// usage has the number of a node's pods, and their minimum cost in the unit of Assignment.TargetUsage.
type usage struct {
	pods int64
	used int32
}

// prepareTargets updates which machines are still targets of an earlier consolidation, and sets the spare room of each node aside. It returns the
// usage of the nodes that are not busy.
func (c *consolidation) prepareTargets() map[*model.Node]usage {
	before := make(map[*model.Node]usage, len(c.Nodes))
	for _, node := range c.Nodes {
		if c.busy.Has(node) {
			continue
		}
		used := targetUsageOf(node, node.MinCost())
		if hasLostEnoughPods(node, used) {
			model.Assign(c.Placement, &node.TargetUsage, 0)
		} else if node.TargetUsage > 0 {
			model.Assign(c.Placement, &node.TargetUsage, max(node.TargetUsage, used))
		}
		if len(node.PodCounts) > 1 {
			c.KeepFree(node, model.SpareRoom)
		}
		before[node] = usage{pods: node.Pods, used: used}
	}
	return before
}

// repackNewNodes replaces the nodes that the moves have added by cheaper ones.
func (c *consolidation) repackNewNodes() {
	minValuesCost := func() float64 { return alternatives.MinValuesCost(c.Placement, c.NewNodes()...) }
	costBefore := minValuesCost()
	keepsSavings := alternatives.KeepsSavings(c.Placement, slices.Clone(c.NewNodes())...)
	c.TryProposal(model.Proposal{
		Pack:   func() bool { return packers.Repack(c.Placement, model.SpareRoom) },
		Better: func(model.Outcome) bool { return minValuesCost() <= costBefore },
		Guards: []model.Guard{c.KeepsAllSpreads(), c.KeepsServices, c.KeepsSpotLimits(), keepsSavings, c.passesValidation(0)},
	})
}

// mayGetAny reports whether the scheduler may send one of the moving pods to a machine that stays, whatever the plan says.
func (c *consolidation) mayGetAny(node *model.Node, moving []*model.Need) bool {
	if c.retiring.fitting.Has(node) || c.mustWait(node) {
		return false
	}
	withAllRoom := node.WithoutSpareRoom()
	return slices.ContainsFunc(moving, func(need *model.Need) bool { return c.PodsThatFit(withAllRoom, need, model.ForAnyNode) > 0 })
}

// divideSavings divides the total savings among the vacated machines, in proportion to the savings of each move. The machines of a merge count with their cost.
func divideSavings(moves []move, total float64) map[*model.Node]float64 {
	weight := func(m move) float64 { return cmp.Or(m.savings, m.from.Cost) }
	totalWeight := 0.0
	for _, m := range moves {
		totalWeight += weight(m)
	}
	savings := make(map[*model.Node]float64, len(moves))
	for _, m := range moves {
		savings[m.from] = max(total, 0) * weight(m) / totalWeight
	}
	return savings
}

// needsOf returns the needs of the pods that the moves evict.
func (c *consolidation) needsOf(moves []move) (needs []*model.Need) {
	isListed := make([]bool, len(c.Needs))
	for _, m := range moves {
		for id := range m.from.Machine.Running {
			if need := c.ByID[id]; need != nil && !isListed[need.Index] {
				isListed[need.Index] = true
				needs = append(needs, need)
			}
		}
	}
	return needs
}

// mergeWouldSave reports whether pods that complement each other could share machines, which their minimum costs do not show. It assumes that the
// pods run where the plan has them, and so does not need Cluster.PodsByNode.
func (c *consolidation) mergeWouldSave() (saves bool) {
	if c.in.Search == nil || !c.in.Search.Merge {
		return false
	}
	before := c.price()
	c.disruptionCosts = newDisruptionCosts(c.placer)
	batch := model.Cursor{}.NextBatch(c.leastUsed(c.movable), c.in.Search.BatchSize)
	c.dryRunVacating(nil, batch.Nodes, c.disruptionCosts, func() {
		c.applyFirstMerge(c.findMerges(math.MaxInt32), false)
		saves = mathutil.CompareCosts(c.price(), before) < 0
	})
	return saves
}

// keepReturned makes targets of the machines that are needed again in the middle of a consolidation, because the scheduler has not packed the pods as
// planned. They get evicted pods, which must not move again.
func (c *consolidation) keepReturned() {
	isDraining := func(node *model.Node) bool { return node.State() == model.StateReclaiming && node.Pods == 0 }
	isTarget := func(node *model.Node) bool { return node.TargetUsage > 0 }
	if !slices.ContainsFunc(c.Nodes, isDraining) || !slices.ContainsFunc(c.Nodes, isTarget) {
		return
	}
	for _, node := range c.Nodes {
		if node.Reclaiming() && node.Pods > 0 {
			model.Assign(c.Placement, &node.TargetUsage, model.NewTargetUsage)
		}
	}
}

// price returns the cost of the nodes with pods.
func (c *consolidation) price() (sum float64) {
	for _, node := range c.Nodes {
		if node.Pods > 0 && !node.IsOnlyTrial() {
			sum += node.Cost
		}
	}
	return sum
}

// bill is like price, but counts only the offerings' prices, without Problem.NodePrice.
func (c *consolidation) bill() (sum float64) {
	for _, node := range c.Nodes {
		if node.Pods > 0 && !node.IsOnlyTrial() {
			sum += node.Cost - c.NodePrice
		}
	}
	return sum
}

// startFromRunningPods replaces the planned places of pods by those where they run. It returns false if the places of some pods are unknown, or if a
// pod has lost its place.
func (c *consolidation) startFromRunningPods() bool {
	unplacedBefore := make([]int32, len(c.Needs))
	for _, need := range c.Needs {
		unplacedBefore[need.Index] = max(0, c.Unplaced(need))
	}
	planned, withoutRoom := placeWhereRunning(c.Placement)
	podsWithoutRoom := make([]int32, len(c.Needs))
	for _, entry := range withoutRoom {
		podsWithoutRoom[entry.Need.Index] += entry.Pods
	}
	// Pods that are pending or being moved keep their places.
	for _, entry := range planned {
		if need := entry.Need; need.Pending > 0 || need.Headroom == 0 {
			lost := entry.Pods - entry.Node.PodsOf(need)
			notRunning := c.Unplaced(need) - podsWithoutRoom[need.Index]
			c.Place(entry.Node, need, max(0, min(lost, notRunning, c.PodsThatFit(entry.Node, need, model.ForRunningPods))))
		}
	}
	for _, need := range c.Needs {
		removeExcessPlaces(c.Placement, need)
	}
	// Pods that run where the plan has no room for them get places on other machines. Otherwise the next plan would launch machines for them.
	for _, entry := range withoutRoom {
		c.fillFreeRoom(entry.Need, min(entry.Pods, c.Unplaced(entry.Need)), entry.Need.DomainsOf(entry.Node))
	}
	// So do pending pods whose room other pods have taken.
	for _, entry := range planned {
		if need := entry.Need; need.Headroom == 0 && !need.Unit.SameNode && c.Unplaced(need) <= need.Pending {
			c.fillFreeRoom(need, c.Unplaced(need)-unplacedBefore[need.Index], need.DomainsOf(entry.Node))
		}
	}
	headroom := slices.DeleteFunc(planned, func(entry model.PodsOnNode) bool { return entry.Need.Headroom == 0 })
	for _, need := range c.Needs {
		lost := restoreHeadroom(c.Placement, need, headroom)
		if c.fillFreeRoom(need, lost, model.NodeFilter{}) < lost || c.Unplaced(need) > min(unplacedBefore[need.Index], need.Pending+need.Headroom) {
			return false
		}
	}
	return true
}

// targetUsageOf converts the minimum cost of a node's pods to the unit of Assignment.TargetUsage: thousandths of the node's cost.
func targetUsageOf(node *model.Node, minCost float64) int32 {
	return max(1, int32(min(1000*minCost/node.Cost, 1<<30)))
}

// hasLostEnoughPods reports whether a target has lost so many pods that the others may move again.
func hasLostEnoughPods(node *model.Node, used int32) bool {
	return float64(used) < (1-lostFraction)*float64(node.TargetUsage)
}
