package plan

import (
	"cmp"
	"maps"
	"time"

	"github.com/drover-sh/drover/internal/plan/model"
)

// The methods in this file choose the candidates of a consolidation: the machines that it tries to vacate.

// findBusyNodes sets the busy and the blocked nodes. The plan has to have the pods where they run.
func (c *consolidation) findBusyNodes() {
	// inTransit has the needs with open places. The value is true if their pods may end up elsewhere, because they have rules or the scheduler has
	// refused them.
	inTransit := map[*model.Need]bool{}
	hasRules := func(need *model.Need) bool { return need.HasOwnRules() || len(need.CountedBy) > 0 }
	// conflicting has the needs whose pods would keep a pending pod off its new node, if they got there first.
	conflicting := map[*model.Need]bool{}
	for _, node := range c.Nodes {
		if !node.Active() || node.Leaving {
			c.busy.Add(node)
		}
		for _, count := range node.PodCounts {
			need := count.Need
			awaitsPods := node.OpenPlacesOf(count) > 0 && (need.Headroom == 0 || need.Pending > 0)
			if !awaitsPods || node.IsOnlyTrial() {
				continue
			}
			c.busy.Add(node)
			inTransit[need] = hasRules(need)
			if need.Pending > 0 && !node.Active() {
				for _, rule := range need.AntiAffinities {
					maps.Copy(conflicting, rule.Needs)
				}
			}
		}
	}
	for _, node := range c.Static {
		for _, count := range node.PodCounts {
			c.busy.Add(node)
			inTransit[count.Need] = hasRules(count.Need)
		}
	}
	for _, node := range c.Nodes {
		for _, need := range node.FullFor {
			// A refusal is no sign of an unknown rule if the machine has turned out to lack the room, for example because of a DaemonSet.
			if _, open := inTransit[need]; open && model.Fits(node.Free, need) {
				inTransit[need] = true
			}
		}
	}
	for _, node := range c.Nodes {
		if node.HasNeed(func(need *model.Need) bool { return inTransit[need] || conflicting[need] }) {
			c.blocked.Add(node)
		}
	}
	for _, node := range c.TrackReplicas() {
		c.blocked.Add(node)
	}
}

// mustWait reports whether the node cannot be reclaimed yet.
func (c *consolidation) mustWait(node *model.Node) bool {
	if !node.Settled() || c.busy.Has(node) || c.blocked.Has(node) {
		return true
	}
	return node.HasUnmovablePods || node.Machine.ReclaimRefused || len(node.TrialFor) > 0
}

// movable reports whether a consolidation may move the node's pods.
func (c *consolidation) movable(node *model.Node) bool {
	isTarget := node.TargetUsage > 0
	return !c.mustWait(node) && node.Pods > 0 && !isTarget && !node.HasNeed((*model.Need).MovesOnlyTogether)
}

// candidates returns the machines of the batch whose pods may move, and for which that may save enough. They are sorted by a key.
func (c *consolidation) candidates(sortKey func(*model.Node) float64) []model.SortedNode {
	isCandidate := func(node *model.Node) bool {
		if c.deferred.Has(node) || !c.movable(node) {
			return false
		}
		maySave := c.retiring.fitting.Has(node) || c.billedMinCost(node) <= (1-minWaste)*node.Cost
		return maySave && c.disruptionCosts.of(node) < node.Cost
	}
	return model.SortNodes(c.Nodes, isCandidate, sortKey, model.BySortKey)
}

// usedFraction returns the minimum cost of a machine's pods plus its disruption cost, as a fraction of the machine's cost.
func (c *consolidation) usedFraction(node *model.Node) float64 {
	return (node.MinCost() + c.disruptionCosts.of(node)) / node.Cost
}

// leastUsed returns the nodes for which keep returns true, sorted by usedFraction.
func (c *consolidation) leastUsed(keep func(*model.Node) bool) []model.SortedNode {
	return model.SortNodes(c.Nodes, keep, c.usedFraction, model.BySortKey)
}

// disruptionCosts has what each machine has to save per hour to justify its evictions, by Machine.Index. That is the price of the evictions, divided
// by the hours for which the savings are likely to last. With nil, evictions are free.
type disruptionCosts []float64

func newDisruptionCosts(p *placer) disruptionCosts {
	costs := make(disruptionCosts, len(p.Machines))
	for _, node := range p.Nodes[:len(p.Machines)] {
		horizon := max(p.machineOf(node).SavingsHorizon, time.Second)
		costs[node.Machine.Index] = p.evictionPriceOf(node) / horizon.Hours()
	}
	return costs
}

func (c disruptionCosts) of(node *model.Node) float64 {
	if c == nil || node.IsNew() {
		return 0
	}
	return c[node.Machine.Index]
}

// cursors is the position of a search that SearchOptions.BatchSize divides among several plans. It has a cursor for each of the two questions,
// because a machine may retire long before moving its pods saves enough.
type cursors struct{ retiring, consolidation model.Cursor }

// selectBatch returns the candidates that this plan tries to vacate, and defers the others.
func (c *consolidation) selectBatch() model.Batch {
	all := c.candidates(c.usedFraction)
	batchSize := cmp.Or(c.in.Search, &SearchOptions{}).BatchSize
	batch := c.in.Memory.search.consolidation.NextBatch(all, batchSize)
	inBatch := batch.Members()
	for _, node := range all {
		if !inBatch[node.Node] {
			c.deferred.Add(node.Node)
		}
	}
	return batch
}

// batchSizePerEffort is the size of a batch for which model.MaxEffort lasts.
const batchSizePerEffort = 10_000

// effortFor returns the effort for a batch. A small batch with all machines gets the usual effort. The time of any other batch is bounded by its
// size, so its effort has to last until its last machine.
func effortFor(batch model.Batch, usual int) int {
	if batch.HasAllMachines && batch.Size <= batchSizePerEffort {
		return usual
	}
	return model.MaxEffort * max(1, batch.Size/batchSizePerEffort)
}
