package plan

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/plan/alternatives"
	"github.com/drover-sh/drover/internal/plan/incremental"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// The savings of a consolidation are compared only with the cost of the nodes that it removes. If they were compared with the cluster's cost, one GPU
// node would protect any waste beside it. If the pods of an underused machine never end, it wastes about the price of their evictions before it is
// drained.

const (
	// evictionHours is the default price of an eviction, in hours of one core.
	evictionHours = 1
	// maxRetiringFraction is the fraction of a cluster, by cost, that may retire although its pods may not fit elsewhere yet.
	maxRetiringFraction = 0.5
	// retiringPerWaste also bounds that cost, as a multiple of what the machines waste.
	retiringPerWaste = 10
	// usagePerPod is what each pod adds to the usage of a machine, as a fraction of Problem.NodePrice. A machine with many pods is less likely to run empty.
	usagePerPod = 0.2
	// retiringBonus is how much less another machine has to be used in order to retire instead of one that retires already. Otherwise pods that were
	// kept away from a machine would return to it.
	retiringBonus = 0.2
	// staysOversizedFactor replaces expensiveFactor for a machine that is oversized already, as the number of its Jobs varies.
	staysOversizedFactor = 2
)

func evictionPrice(core float64, r *SearchOptions) float64 {
	switch {
	case r == nil:
		return 0
	case r.EvictionPrice != nil:
		return mathutil.Price(*r.EvictionPrice)
	}
	return evictionHours * core
}

// evictionPriceOf returns the price of evicting the pods that run on a machine.
func (p *placer) evictionPriceOf(node *model.Node) float64 {
	weight, stated := p.in.EvictionWeights[node.Machine.ID]
	if !stated && node.Machine.RunningKnown {
		weight = float64(node.Unchanged.Pods)
		for id, n := range node.Machine.RunningToPlan {
			if id != "" {
				weight += float64(n)
			}
		}
	}
	return weight * p.evictionPrice
}

// retiringMachines has the machines that should run empty.
type retiringMachines struct {
	// selected has the machines that a search has selected.
	selected model.NodeSet
	// fitting has those of them whose pods would fit on other nodes now. oversized has those for which Retiring.Oversized is set.
	fitting, oversized model.NodeSet
}

// includes reports whether a node retires: it is an Active machine that was selected or has no planned pods, and is no trial.
func (r *retiringMachines) includes(node *model.Node) bool {
	return node.Active() && (node.Pods == 0 || r.selected.Has(node)) && len(node.TrialFor) == 0
}

// findRetiring selects the machines whose pods fit on the others, the least used first, and some further little used ones. Pods that must not move
// count, too, because they may end. It also returns the cursor for the next plan.
func (c *consolidation) findRetiring() (retiring retiringMachines, next model.Cursor) {
	usage := func(node *model.Node) float64 {
		fraction := (node.MinCost() + usagePerPod*c.NodePrice*float64(node.Pods)) / node.Cost
		if c.machineOf(node).Retiring != nil {
			return fraction - retiringBonus
		}
		return fraction
	}
	mayRetire := func(node *model.Node) bool { return !c.busy.Has(node) && node.Pods > 0 && len(node.TrialFor) == 0 }
	candidates := model.SortNodes(c.Nodes, mayRetire, usage, model.BySortKey)
	batch := c.in.Memory.search.retiring.NextBatch(candidates, c.in.Search.BatchSize)
	fits := c.podsFitElsewhere(candidates, batch)
	// Where pods come and go, the room for the pods of further machines will be there later.
	budget := retiringBudget(candidates)
	for i, candidate := range candidates {
		node := candidate.Node
		// The taint would outweigh a soft spread, which matters more than savings that may never come.
		hasSoftSpread := node.HasNeed(func(need *model.Need) bool { return len(need.SoftSpreadKeys) > 0 })
		isLittleUsed := node.MinCost() < node.Cost/expensiveFactor || (node.Cost <= budget && !hasSoftSpread)
		if fits[i] || (isLittleUsed && !node.Prepaid) {
			retiring.add(node, fits[i], isOversized(c.placer, node))
			budget -= node.Cost
		}
	}
	return retiring, batch.Advance(nil)
}

func (r *retiringMachines) add(node *model.Node, fits, oversized bool) {
	r.selected.Add(node)
	if fits {
		r.fitting.Add(node)
	}
	if oversized {
		r.oversized.Add(node)
	}
}

// isOversized reports whether a far cheaper node would hold the pods of a large machine. Their minimum cost alone does not show that, because there
// may be no such offering, or no stock.
func isOversized(p *placer, node *model.Node) bool {
	if p.machineOf(node).Allocatable[corev1.ResourceCPU] < largeMachineMilliCPU || node.Prepaid {
		return false
	}
	factor := float64(expensiveFactor)
	if wasOversized(p, node) {
		factor = staysOversizedFactor
	}
	limit := p.NodePrice + (node.Cost-p.NodePrice)/factor*(1+mathutil.Tiny)
	if node.MinCost() > limit {
		return false
	}
	pool := cheapestPool(p.Placement, node, limit)
	return pool != nil && alternatives.MayReplaceMachine(p.Placement, node, pool)
}

func wasOversized(p *placer, node *model.Node) bool {
	last := p.machineOf(node).Retiring
	return last != nil && last.Oversized
}

// podsFitElsewhere returns for each candidate whether its pods fit on the other nodes. For candidates outside of the batch, it returns the result of
// an earlier plan.
func (c *consolidation) podsFitElsewhere(candidates []model.SortedNode, batch model.Batch) []bool {
	fits := make([]bool, len(candidates))
	inBatch := batch.Members()
	var earlier []*model.Node // their pods get the free room first
	for i, node := range candidates {
		last := c.machineOf(node.Node).Retiring
		fits[i] = !inBatch[node.Node] && last != nil && last.Fits
		if fits[i] && c.in.Memory.search.retiring.Examined(node.Node) {
			earlier = append(earlier, node.Node)
		}
	}
	c.Effort = effortFor(batch, c.Effort)
	// Disruption costs do not count here, because the pods may also end by themselves.
	c.dryRunVacating(earlier, batch.Nodes, nil, func() {
		for i, node := range candidates {
			fits[i] = fits[i] || node.Leaving
		}
	})
	return fits
}

// retiringBudget returns the total cost of the machines that may retire. One little used machine is no reason to taint half of a large cluster.
func retiringBudget(machines []model.SortedNode) float64 {
	var cost, waste float64
	for _, node := range machines {
		cost += node.Cost
		waste += max(0, node.Cost-node.MinCost())
	}
	return min(maxRetiringFraction*cost, retiringPerWaste*waste)
}

// stillRetiring returns the machines that the last search has selected, except those that pending pods need.
func stillRetiring(p *placer) (retiring retiringMachines) {
	for _, node := range p.Nodes[:len(p.Machines)] {
		waitsForNode := func(need *model.Need) bool { return need.Pending > 0 && p.OpenPlaces(node, need) > 0 }
		if last := p.machineOf(node).Retiring; last != nil && !node.HasNeed(waitsForNode) {
			retiring.add(node, last.Fits, last.Oversized)
		}
	}
	return retiring
}

// listRetiring returns the entries of Plan.Retiring.
func (p *planner) listRetiring(taints []incremental.Taint) (out []Retiring) {
	// While drains are queued, their targets get no taint. Otherwise evicted pods could go to the machines that are drained next.
	drainsAreQueued := slices.ContainsFunc(p.Nodes, func(node *model.Node) bool { return node.Leaving && node.Active() }) && p.KnowsRunningPods()
	total := 0
	for _, taint := range taints {
		if taint != incremental.NotRetiring {
			total++
		}
	}
	out = slices.Grow(out, total)
	for _, node := range p.Nodes[:len(p.Machines)] {
		if !p.retiring.includes(node) {
			continue
		}
		awaitsEvictedPods := drainsAreQueued && node.HasNeed(func(need *model.Need) bool { return p.OpenPlaces(node, need) > 0 })
		out = append(out, Retiring{
			Machine:       node.Machine.ID,
			Savings:       p.savingsOf(node),
			EvictionPrice: p.evictionPriceOf(node),
			Fits:          p.retiring.fitting.Has(node) || node.Pods == 0,
			Oversized:     p.retiring.oversized.Has(node) || (node.Pods == 0 && wasOversized(p.placer, node)),
			Untainted:     taints[node.Machine.Index] == incremental.Untainted || awaitsEvictedPods,
		})
	}
	return out
}

// savingsOf returns how much less the cluster costs per hour without a machine.
func (p *planner) savingsOf(node *model.Node) float64 {
	last := p.machineOf(node)
	switch {
	case node.Pods > 0 && !p.retiring.fitting.Has(node):
		return max(0, node.Cost-node.MinCost())
	case !node.Leaving:
		return node.Cost - p.NodePrice
	case last.Assignment.Leaving && last.Retiring != nil: // an earlier plan has vacated it
		return last.Retiring.Savings
	}
	return p.savings[node]
}
