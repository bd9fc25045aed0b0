package packers

import (
	"cmp"
	"math"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// Packing searches for the cheapest nodes for given pods. It solves the linear program of the cutting-stock problem by column generation: a
// pattern is a set of pods that fits on one node, and the current prices of pods show which further pattern would save most.
type Packing struct {
	p      *model.Placement
	spare  float64 // part of each node to leave free
	groups []*podGroup
	kinds  []*nodeKind
	basis  []pattern
	count  []float64   // number of nodes with each pattern of the basis
	prices []float64   // of a pod of each group
	rows   [][]float64 // the inverse of the basis
	// values, taken, open and free are reused buffers.
	values []float64
	taken  []int32
	open   []int
	free   model.Vector
	// Replaced are the nodes before.
	Replaced []*model.Node
	// nodes are those of the result. limit and cost are the total costs before and after.
	nodes       []*model.Node
	limit, cost float64
}

// nodeKind is an offering in domains that accept the same pods at the same cost.
type nodeKind struct {
	pools   []*model.Pool
	room    model.Vector
	cost    float64
	accepts []bool
	// fractions is the linear program for the pods on one node if pods could be divided.
	fractions *mathutil.LinearProgram
}

func (kind *nodeKind) isLike(pool *model.Pool) bool {
	first := kind.pools[0]
	return first.Offering == pool.Offering && first.Choice == pool.Choice && first.Cost == pool.Cost && slices.Equal(first.Shape.Room, pool.Shape.Room)
}

// isDominatedBy reports whether nodes of another kind are in ample stock, and hold the same pods for less. Unlike the shortlist, it compares domains.
func (kind *nodeKind) isDominatedBy(other *nodeKind) bool {
	if other.cost >= kind.cost || other.pools[0].Available < model.AmpleStock || !model.MayCover(other.pools[0], kind.pools[0]) {
		return false
	}
	for j, accepts := range kind.accepts {
		if accepts && !other.accepts[j] {
			return false
		}
	}
	return true
}

// pattern is a set of pods that fits on a node of a kind.
type pattern struct {
	*nodeKind
	shares []groupShare
}

// groupShare is a number of pods of a group.
type groupShare struct {
	group int // the index of the group
	pods  int32
}

// podGroup is the pods of a need that have to stay in the same domains. Their new nodes are of one tier, and reach at least the match.
type podGroup struct {
	need   *model.Need
	within model.NodeFilter
	tier   int
	match  model.Match
	pods   int32
	left   int32 // pods without a node
}

// fits reports whether a node that is not part of the plan may get one more pod of the group.
func (pk *Packing) fits(group *podGroup, node *model.Node) bool {
	if node.Tier != group.tier || node.Shape.Match(group.need) < group.match {
		return false
	}
	return pk.p.PodsThatFit(node, group.need, model.ForAnyNode) > 0 && group.within.Allows(node.Shape)
}

// maxGroups bounds how many groups are packed together, as the time grows with the square of their number.
const maxGroups = 64

// Repack replaces new nodes by cheaper ones for the same pods. It leaves the fraction spare of each node free. It reports whether it has replaced any.
func Repack(p *model.Placement, spare float64) (changed bool) {
	if p.IgnoresPlans {
		return false // the scheduler would not place the pods like this
	}
	pk := &Packing{p: p, spare: spare}
	isConstrained := func(need *model.Need) bool { return !p.FreelyPackable(need) || p.StateOf(need).Search != nil }
	for _, node := range slices.SortedStableFunc(slices.Values(p.NewNodes()), compareParts) {
		if node.Pods == 0 || node.Preempts() || node.HasNeed(isConstrained) {
			continue
		}
		if len(pk.groups) >= maxGroups || (len(pk.Replaced) > 0 && compareParts(pk.Replaced[0], node) != 0) {
			changed = pk.replace() || changed
			pk = &Packing{p: p, spare: spare}
		}
		pk.include(node)
	}
	return pk.replace() || changed
}

// compareParts sorts new nodes into the parts that are replaced separately: by tier, the highest first, and by their chosen labels.
func compareParts(a, b *model.Node) int {
	return cmp.Or(b.Tier-a.Tier, model.CompareChoices(a.Pool.Choice, b.Pool.Choice))
}

// partsOf divides new nodes by compareParts.
func partsOf(nodes []*model.Node) (parts [][]*model.Node) {
	for _, node := range slices.SortedStableFunc(slices.Values(nodes), compareParts) {
		if last := len(parts) - 1; last >= 0 && compareParts(parts[last][0], node) == 0 {
			parts[last] = append(parts[last], node)
		} else {
			parts = append(parts, []*model.Node{node})
		}
	}
	return parts
}

// ForMachines returns the packing for the pods of running machines. It includes as many of them as one packing takes.
func ForMachines(p *model.Placement, machines []model.SortedNode) *Packing {
	pk := &Packing{p: p}
	for _, node := range machines {
		if len(pk.groups) < maxGroups {
			pk.include(node.Node)
		}
	}
	if pk.Mixed() {
		pk.spare = model.SpareRoom
	}
	return pk
}

// Mixed reports whether the pods differ, or have to be in different domains.
func (pk *Packing) Mixed() bool { return len(pk.groups) > 1 }

// include adds a node to those that are replaced, and its pods to the groups.
func (pk *Packing) include(node *model.Node) {
	pk.Replaced = append(pk.Replaced, node)
	pk.limit += node.Cost
	for _, count := range node.PodCounts {
		filter := count.Need.DomainsOf(node, count.Need.DomainKeys...)
		tier := tierOfReplacement(pk.p, node, count)
		match := pk.p.MatchFor(node, count)
		i := slices.IndexFunc(pk.groups, func(o *podGroup) bool {
			return o.need == count.Need && o.tier == tier && o.match == match && slices.Equal(o.within.Labels, filter.Labels)
		})
		if i < 0 {
			i = len(pk.groups)
			pk.groups = append(pk.groups, &podGroup{need: count.Need, within: filter, tier: tier, match: match})
		}
		pk.groups[i].pods += count.Pods
		pk.groups[i].left += count.Pods
	}
}

// tierOfReplacement returns the tier of the new nodes for some pods of a node that is replaced.
func tierOfReplacement(p *model.Placement, node *model.Node, count model.PodCount) int {
	if node.IsNew() {
		return node.Tier
	}
	return p.TierFor(node, count)
}

// replace replaces the included nodes by cheaper ones for the same pods, if there are any.
func (pk *Packing) replace() bool {
	return len(pk.Replaced) > 1 && pk.p.TryProposal(pk.p.ProposeReplacement(pk.Replaced, pk.Solve))
}

// addKinds lists the nodes that can be launched for the pods.
func (pk *Packing) addKinds() {
	counts := make([]model.PodCount, len(pk.groups))
	for j, group := range pk.groups {
		counts[j].Need = group.need
	}
	for pool := range pk.p.LaunchablePools(counts...) {
		if pool.Occupied != nil {
			continue
		}
		draft := model.NewDraft(pool)
		room := draft.Free
		room.Reduce(pk.spare, room)
		accepts := make([]bool, len(pk.groups))
		for j, group := range pk.groups {
			accepts[j] = pk.fits(group, draft)
		}
		if last := len(pk.kinds) - 1; last >= 0 && pk.kinds[last].isLike(pool) && slices.Equal(pk.kinds[last].accepts, accepts) {
			pk.kinds[last].pools = append(pk.kinds[last].pools, pool)
		} else if slices.Contains(accepts, true) {
			pk.kinds = append(pk.kinds, &nodeKind{pools: []*model.Pool{pool}, room: room, cost: pool.Cost, accepts: accepts})
		}
	}
	if len(pk.kinds) > model.FewPools {
		pk.dropDominated()
	}
	for _, kind := range pk.kinds {
		kind.fractions = pk.fractions(kind.room)
	}
}

// dropDominated removes the kinds that another kind dominates. That relation is transitive, so each kind is compared only with the cheaper ones that stay.
func (pk *Packing) dropDominated() {
	var kept [][]*nodeKind // grouped by the limits that they use, because each NodePool has its own
	dominated := map[*nodeKind]bool{}
	cheapestFirst := func(a, b *nodeKind) int { return cmp.Compare(a.cost, b.cost) }
	for _, kind := range slices.SortedFunc(slices.Values(pk.kinds), cheapestFirst) {
		comparableTo := func(group []*nodeKind) bool { return model.UsesOnlyLimitsOf(group[0].pools[0], kind.pools[0]) }
		dominates := func(group []*nodeKind) bool {
			return comparableTo(group) && slices.ContainsFunc(group, kind.isDominatedBy)
		}
		if slices.ContainsFunc(kept, dominates) {
			dominated[kind] = true
			continue
		}
		hasSameLimits := func(group []*nodeKind) bool {
			return comparableTo(group) && model.UsesOnlyLimitsOf(kind.pools[0], group[0].pools[0])
		}
		if i := slices.IndexFunc(kept, hasSameLimits); i >= 0 {
			kept[i] = append(kept[i], kind)
		} else {
			kept = append(kept, []*nodeKind{kind})
		}
	}
	pk.kinds = slices.DeleteFunc(pk.kinds, func(kind *nodeKind) bool { return dominated[kind] })
}

// goodEnough is the ratio of a pattern's value to its cost above which no other kinds are tried.
const goodEnough = 0.95

// Solve returns drafts for all pods that cost less than the nodes before; nil if it finds none.
func (pk *Packing) Solve() (drafts []*model.Node) {
	pk.p.WithDraftStock(nil, func() {
		if pk.buyDrafts() {
			drafts = pk.nodes
		}
	})
	return drafts
}

// buyDrafts solves the linear program, and rounds the solution to whole nodes. It reports whether these hold all pods, and cost less than the nodes before.
func (pk *Packing) buyDrafts() bool {
	pk.addKinds()
	if !pk.start() {
		return false
	}
	pk.values = make([]float64, len(pk.groups))
	pk.taken = make([]int32, len(pk.groups))
	pk.free = make(model.Vector, len(pk.p.Space.Names))
	pk.sortKinds()
	pk.improve()
	for i, next := range pk.basis {
		pk.add(next, int(pk.count[i]+mathutil.Tiny))
	}
	for i, next := range pk.basis {
		if _, part := math.Modf(pk.count[i]); part >= 0.5 {
			pk.add(next, min(1, pk.times(next)))
		}
	}
	pk.fillGaps()
	for pk.podsLeft() {
		best, found := pk.bestPattern()
		if !found || pk.cost >= pk.limit {
			break
		}
		pk.add(best, max(1, pk.times(best)))
	}
	return mathutil.CompareCosts(pk.cost, pk.limit) < 0 && !pk.podsLeft()
}

// bestPattern returns the pattern for the remaining pods with the highest value for its cost, among the kinds with stock.
func (pk *Packing) bestPattern() (best pattern, found bool) {
	ratio := 0.0
	for _, kind := range pk.kinds {
		if pk.pool(kind) == nil {
			continue
		}
		if next, value := pk.fill(kind, ratio*kind.cost); value > 0 {
			best = next
			ratio = value / kind.cost
			if ratio > goodEnough {
				break
			}
		}
	}
	return best, ratio != 0
}

func (pk *Packing) podsLeft() bool {
	return slices.ContainsFunc(pk.groups, func(group *podGroup) bool { return group.left > 0 })
}

// times returns how many nodes with the pattern the remaining pods fill.
func (pk *Packing) times(next pattern) int {
	n := int32(math.MaxInt32)
	for _, share := range next.shares {
		n = min(n, pk.groups[share.group].left/share.pods)
	}
	return int(n)
}

// add adds up to n nodes with the pattern, as long as there are stock and pods for them.
func (pk *Packing) add(next pattern, n int) {
	for range n {
		pool := pk.pool(next.nodeKind)
		if pool == nil {
			return
		}
		node := model.NewDraft(pool)
		copy(node.Free, next.room)
		for _, share := range next.shares {
			pk.groups[share.group].put(node, share.pods)
		}
		if node.Pods == 0 {
			return
		}
		pk.p.TakeStock(1, node)
		pk.cost += node.Cost
		pk.nodes = append(pk.nodes, node)
	}
}

// put places up to n of the remaining pods on a node.
func (group *podGroup) put(node *model.Node, n int32) {
	n = min(n, group.left, model.FitCount(node.Free, group.need))
	if n > 0 {
		group.left -= n
		node.Put(group.need, n)
	}
}

// fillGaps places remaining pods on nodes with free room, as some patterns were not filled completely.
func (pk *Packing) fillGaps() {
	for _, group := range pk.groups {
		for _, node := range pk.nodes {
			if group.left > 0 && pk.fits(group, node) {
				group.put(node, group.left)
			}
		}
	}
}

// pool returns the pool for the next node of a kind, in the zone with fewest nodes; nil if there is no stock.
func (pk *Packing) pool(kind *nodeKind) (best *model.Pool) {
	for _, pool := range kind.pools {
		if pk.p.LaunchableNodes(pool) > 0 && (best == nil || pk.p.NodesInZone[pool.Zone] < pk.p.NodesInZone[best.Zone]) {
			best = pool
		}
	}
	return best
}
