package alternatives

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

const (
	// spreadPremium is how much more a spot node may cost in order to be in another pool than most nodes of its pods.
	spreadPremium = 0.15
	// MinSpotSavings is the fraction of a spot machine's cost that has to be saved if new machines replace it. It is more than spreadPremium and
	// alternativePremium together add to a price, so a consolidation undoes neither.
	MinSpotSavings = 1.0 / 3
)

// spotUsages has an entry for each need, by Need.Index. It shows how many of a need's nodes one interruption could remove. Gangs are left out: they
// fail with any of their nodes, so more pools would only add to their risk.
type spotUsages []spotUsage

// spotUsage counts all nodes of a need, and its spot nodes by Pool.Index and by zone. A launch counts in each pool that the provider may choose.
type spotUsage struct {
	nodes          int32
	inPool, inZone map[int]int32
}

// half returns how many of the nodes may be in one pool.
func (usage *spotUsage) half() int32 { return (usage.nodes + 1) / 2 }

// maxInPools returns the highest number of nodes in one of the pools.
func (usage *spotUsage) maxInPools(pools []*model.Pool) (nodes int32) {
	for _, pool := range pools {
		nodes = max(nodes, usage.inPool[pool.Index])
	}
	return nodes
}

// add counts n nodes that may be in any of the pools.
func (usage *spotUsage) add(pools []*model.Pool, n int32) {
	for _, pool := range pools {
		usage.inPool[pool.Index] += n
	}
}

func newSpotUsages(p *model.Placement) spotUsages {
	all := make(spotUsages, len(p.Needs))
	for _, node := range p.NewNodes() {
		for _, count := range node.PodCounts {
			if usage := &all[count.Need.Index]; node.Spot() && usage.inPool == nil && count.Need.Unit.MinCount == 0 {
				usage.inPool = map[int]int32{}
				usage.inZone = map[int]int32{}
			}
		}
	}
	for _, node := range p.Nodes {
		all.count(p, node, 1)
	}
	return all
}

// of returns the entries of the node's needs that get new spot nodes.
func (all spotUsages) of(node *model.Node) (list []*spotUsage) {
	for _, count := range node.PodCounts {
		if usage := &all[count.Need.Index]; usage.inPool != nil {
			list = append(list, usage)
		}
	}
	return list
}

func (all spotUsages) count(p *model.Placement, node *model.Node, n int32) {
	for _, usage := range all.of(node) {
		usage.nodes += n
		if node.Spot() {
			usage.add(possiblePools(p, node, node.Pool), n)
			usage.inZone[node.Pool.Zone] += n
		}
	}
}

// crowding returns a penalty for planning the node in the pool. It grows with each need that would have more than half of its nodes in one pool. One
// zone counts, too, because the provider may choose the same alternative for all launches in a zone.
func crowding(p *model.Placement, needs []*spotUsage, node *model.Node, pool *model.Pool) (n int) {
	pools := possiblePools(p, node, pool)
	for _, usage := range needs {
		if usage.maxInPools(pools) > usage.nodes/2 {
			n += 2
		}
		if usage.inZone[pool.Zone] > usage.nodes/2 {
			n++
		}
	}
	return n
}

// SpreadSpot moves added spot nodes out of crowded pools. It reports whether it has moved any.
func SpreadSpot(p *model.Placement) (changed bool) {
	if !slices.ContainsFunc(p.NewNodes(), mayChangePool) {
		return false
	}
	// A node in a further zone is a new domain for the spread constraints of other pods.
	for _, anyZone := range []bool{true, false} {
		pass := func() bool {
			changed = leaveCrowdedPools(p, anyZone)
			return true
		}
		if p.TryProposal(model.Proposal{Pack: pass, Guards: []model.Guard{p.KeepsRulesBetweenPods()}}) {
			return changed
		}
	}
	return false
}

func mayChangePool(node *model.Node) bool {
	hasMinCount := func(need *model.Need) bool { return need.Unit.MinCount > 0 }
	return node.IsNew() && node.Spot() && !node.Preempts() && !node.SpotPoolChosen && len(node.TrialFor) == 0 && !node.HasNeed(hasMinCount)
}

func leaveCrowdedPools(p *model.Placement, anyZone bool) (changed bool) {
	usages := newSpotUsages(p)
	pools := slices.DeleteFunc(slices.Clone(p.AllPools), func(pool *model.Pool) bool { return !pool.Offering.Spot || pool.Avoided || pool.Occupied != nil })
	for i, node := range p.Nodes {
		if !mayChangePool(node) {
			continue
		}
		usages.count(p, node, -1)
		if needs := usages.of(node); crowding(p, needs, node, node.Pool) > 0 {
			worst := (1 + spreadPremium + mathutil.Tiny) * priceWithMinValues(p, node.Pool, node)
			choose := func() *model.Pool { return leastCrowded(p, node, needs, pools, anyZone, worst) }
			changed = p.TryProposal(p.ProposePool(i, choose)) || changed
		}
		model.Assign(p, &p.Nodes[i].SpotPoolChosen, true)
		usages.count(p, p.Nodes[i], 1)
	}
	return changed
}

// leastCrowded returns the least crowded pool for the node within spreadPremium, and of these the cheapest. It returns nil if none is less crowded
// than the node's own. The counts must not include the node. worst is the most that the node may cost because of MinValues.
func leastCrowded(p *model.Placement, node *model.Node, needs []*spotUsage, pools []*model.Pool, anyZone bool, worst float64) (best *model.Pool) {
	least := crowding(p, needs, node, node.Pool)
	needed := node.RequiredRoom()
	limit := (1 + spreadPremium + mathutil.Tiny) * node.Pool.Price
	if node.MaxPrice > 0 {
		limit = min(limit, node.MaxPrice)
	}
	for _, pool := range pools {
		zoneIsAllowed := anyZone || pool.Zone == node.Zone
		if pool.Price > limit || pool.Tier != node.Tier || !zoneIsAllowed || !needed.Within(pool.Shape.Capacity) {
			continue
		}
		penalty := crowding(p, needs, node, pool)
		isBetter := penalty < least || (penalty == least && best != nil && pool.Price < best.Price)
		if !isBetter {
			continue
		}
		pool = node.Pool.Choice.Apply(pool)
		if p.LaunchableNodes(pool) > 0 && MayReplace(p, pool, node) && priceWithMinValues(p, pool, node) <= worst {
			best = pool
			least = penalty
		}
	}
	return best
}

// KeepsSpotApart returns the guard for pods that leave a spot machine. It refuses the move if a need would then run on several machines that are all
// in one other spot pool.
func KeepsSpotApart(p *model.Placement, from *model.Node, counts []model.PodCount) model.Guard {
	isInOneOtherPool := func(count model.PodCount) bool {
		var only *model.Pool
		nodes := 0
		for node := range p.PlacesOf(count.Need) {
			if node.IsNew() || !node.Spot() || node.Pool == from.Pool || (only != nil && node.Pool != only) {
				return false
			}
			only = node.Pool
			nodes++
		}
		return nodes > 1
	}
	return func(model.Outcome) bool { return !from.Spot() || !slices.ContainsFunc(counts, isInOneOtherPool) }
}
