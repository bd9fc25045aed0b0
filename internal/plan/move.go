package plan

import (
	"cmp"
	"iter"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/plan/alternatives"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// minReplacementSavings is the fraction of a machine's cost that has to be saved if new machines replace it.
const minReplacementSavings = 0.1

// minSavingsFraction returns the fraction of a machine's cost that moving its pods has to save.
func minSavingsFraction(node *model.Node) float64 {
	if node.Spot() {
		return alternatives.MinSpotSavings
	}
	return minReplacementSavings
}

// move is the result of vacating one machine.
type move struct {
	from *model.Node
	// savings is per hour. It is 0 for a machine of a merge, whose savings cannot be told apart.
	savings float64
}

// mover moves all pods off machines.
type mover struct {
	*placer
	// busy has the nodes that must not get pods.
	busy            model.NodeSet
	disruptionCosts disruptionCosts
	// destinations has the nodes that existed when the mover was created, in the order in which they get pods.
	destinations []model.SortedNode
	// free has at least their free room. So no node that stays may lose pods while the mover is used.
	free model.RoomTree
	// visited has the indexes of the nodes that the last move has examined. Their entries in free are updated when the next move begins, so a move
	// may be undone only until then.
	visited []int
	// firstRoom has, by Need.Index, an index in destinations before which no node has the resources for a pod. Only moves without launches use it.
	firstRoom []int
}

func newMover(p *placer, busy model.NodeSet, costs disruptionCosts) *mover {
	m := &mover{
		placer:          p,
		busy:            busy,
		disruptionCosts: costs,
		destinations:    model.FullestFirst(p.Nodes, model.AnyNode),
		free:            model.NewRoomTree(len(p.Nodes), len(p.Space.Names)),
		firstRoom:       make([]int, len(p.Needs)),
	}
	for i, node := range m.destinations {
		m.free.Set(i, node.Node)
	}
	return m
}

// minSavingsOf returns how much moving the machine's pods has to save per hour.
func (m *mover) minSavingsOf(from *model.Node) float64 {
	return max(minSavingsFraction(from)*from.Cost, m.disruptionCosts.of(from))
}

// vacate moves all pods off a machine, and marks it as leaving. If launch is true, it may add nodes for them. It changes nothing and returns false if
// the pods do not fit on other nodes, if that saves too little, or if a guard refuses it.
func (m *mover) vacate(from *model.Node, launch bool, guards ...model.Guard) (move, bool) {
	for _, i := range m.visited {
		m.free.Set(i, m.destinations[i].Node)
	}
	m.visited = m.visited[:0]
	if !m.Spend(len(from.PodCounts)) {
		return move{}, false
	}
	if !launch && !m.mayFitOnOthers(from) {
		from.SortPodCountsAsAfterFailedMove()
		return move{}, false
	}
	counts := slices.Clone(from.PodCounts)
	model.SortByNeed(counts)
	always := []model.Guard{
		alternatives.KeepsSpotApart(m.Placement, from, counts), m.KeepsSpreads(counts), m.KeepsServices,
		alternatives.KeepsSavings(m.Placement, from),
	}
	return m.tryMove(from, m.PriceFor(from.Cost, from.Shape, counts...), model.Proposal{
		Removes: []*model.Node{from},
		Pack:    func() bool { return m.moveAll(from, counts, launch) },
		Guards:  append(always, guards...),
	})
}

// mayFitOnOthers is a quick test of the resources. If it fails, the pods of the machine cannot move without a launch.
func (m *mover) mayFitOnOthers(from *model.Node) bool {
	fitsNowhere := func(need *model.Need) bool { return !m.hasResourcesFor(need, from) }
	return len(from.PodCounts) == 0 || (!from.HasNeed(fitsNowhere) && m.hasResourcesInTotal(from))
}

// hasResourcesInTotal reports whether the other nodes together have as much of each resource free as the pods of a machine request. It skips the
// nodes that are too full for any of these pods.
func (m *mover) hasResourcesInTotal(from *model.Node) bool {
	lacking := make(model.Vector, len(from.Free))
	smallest := slices.Clone(from.PodCounts[0].Need.Request)
	for _, count := range from.PodCounts {
		model.Take(lacking, count.Need, -count.Pods)
		for i, amount := range count.Need.Request {
			smallest[i] = min(smallest[i], amount)
		}
	}
	coversTheRest := func(node *model.Node) bool {
		if node == from || node.Reclaiming() {
			return false
		}
		for i, free := range node.Free {
			lacking[i] -= max(0, min(free, lacking[i]))
		}
		return slices.Max(lacking) <= 0
	}
	for i := m.free.Next(0, smallest); i < len(m.destinations); i = m.free.Next(i+1, smallest) {
		if coversTheRest(m.destinations[i].Node) {
			return true
		}
	}
	return slices.ContainsFunc(m.Static, coversTheRest)
}

// hasResourcesFor reports whether any node other than from has the resources for a pod of the need. In a full cluster, this test ends most moves
// before they begin. Free room only shrinks between moves, so each call continues where the last one has found room.
func (m *mover) hasResourcesFor(need *model.Need, from *model.Node) bool {
	fits := func(node *model.Node) bool { return !node.Reclaiming() && model.Fits(node.Free, need) }
	next := func(start int) int {
		i := start
		for i < len(m.destinations) && !fits(m.destinations[i].Node) {
			i = m.free.Next(i+1, need.Request)
		}
		return i
	}
	i := next(m.firstRoom[need.Index])
	m.firstRoom[need.Index] = i
	if i < len(m.destinations) && m.destinations[i].Node == from {
		i = next(i + 1)
	}
	return i < len(m.destinations) || slices.ContainsFunc(m.Static, fits)
}

// dryRunVacating moves the pods of the candidates to free room as far as possible, calls look, and then undoes all moves. It first sets room aside
// for the pods of the earlier machines.
func (c *consolidation) dryRunVacating(earlier []*model.Node, candidates []model.SortedNode, costs disruptionCosts, look func()) {
	c.DryRun(func() {
		for _, node := range earlier {
			model.Assign(c.Placement, &node.Leaving, true)
		}
		m := newMover(c.placer, c.busy, costs)
		for _, node := range earlier {
			m.setRoomAside(node)
		}
		for _, node := range candidates {
			m.vacate(node.Node, false)
		}
		look()
	})
}

// setRoomAside subtracts the resources of a node's pods from the nodes that would get one of them. It is an estimate that takes far less time than a
// move: it divides pods, and ignores the rules between them.
func (m *mover) setRoomAside(from *model.Node) {
	need := slices.MinFunc(from.PodCounts, model.ByNeed).Need
	needed := make(model.Vector, len(from.Free))
	for _, count := range from.PodCounts {
		model.Take(needed, count.Need, -count.Pods)
	}
	left := 1.0
	for i := m.free.Next(0, need.Request); i < len(m.destinations) && left > 0; i = m.free.Next(i+1, need.Request) {
		node := m.destinations[i].Node
		if m.isUsefulTarget(node, from, need) && node.Shape.AcceptsPods(need) {
			part := min(left, needed.PartWithin(node.Free))
			m.SetAside(node, part, needed)
			m.free.Set(i, node)
			left -= part
		}
	}
}

// moveAll moves the pods off a machine, and reports whether all of them have a place. It gives up as soon as the new nodes cost too much.
func (m *mover) moveAll(from *model.Node, counts []model.PodCount, launch bool) bool {
	for _, count := range counts {
		m.Place(from, count.Need, -count.Pods)
	}
	firstNew := len(m.Nodes)
	placed := m.moveReplicas(from, counts)
	for _, count := range counts {
		count.Pods -= placed[count.Need]
		place := m.movePods
		if count.Need.HasHardSpread() {
			place = m.moveSpread
		}
		if count.Need.Unit.SameNode || place(from, count, launch) > 0 {
			return false
		}
		if from.Cost-model.TotalCost(m.Nodes[firstNew:]) < m.minSavingsOf(from) {
			return false
		}
	}
	return !launch || m.launchForReplicas(from, m.Nodes[firstNew:])
}

// tryMove applies a proposal that vacates a machine, if it saves enough of costBefore.
func (m *mover) tryMove(from *model.Node, costBefore float64, proposal model.Proposal) (move, bool) {
	roomValue := m.FreeRoomValue(model.AllGrowth, from)
	result := move{from: from}
	proposal.Better = func(o model.Outcome) bool {
		costAfter := model.TotalCost(o.ReusedNodes()) + costOfReplacements(m.Placement, roomValue, o.LaunchedNodes())
		result.savings = costBefore - costAfter
		return result.savings >= m.minSavingsOf(from)
	}
	ok := m.TryProposal(proposal)
	return result, ok
}

// vacateWithSpareNodes is like vacate with launches, but adds spare further nodes. Each is like the cheapest new node with several pods, and takes
// one of its pods.
func (m *mover) vacateWithSpareNodes(from *model.Node, spare int, guards ...model.Guard) (move, bool) {
	firstNew := len(m.Nodes)
	cannotSplit := func(node *model.Node) bool { return node.Pods < 2 || m.LaunchableNodes(node.Pool) == 0 }
	pack := func() bool {
		if _, ok := m.vacate(from, true); !ok {
			return false
		}
		for range spare {
			splittable := slices.DeleteFunc(slices.Clone(m.Nodes[firstNew:]), cannotSplit)
			if len(splittable) == 0 {
				return false
			}
			cheapest := slices.MinFunc(splittable, func(a, b *model.Node) int { return cmp.Compare(a.Cost, b.Cost) })
			need := cheapest.PodCounts[0].Need
			m.Place(cheapest, need, -1)
			m.Place(m.AddNode(cheapest.Pool), need, 1)
		}
		return true
	}
	guards = append([]model.Guard{alternatives.KeepsSavings(m.Placement, from)}, guards...)
	return m.tryMove(from, from.Cost, model.Proposal{Pack: pack, Guards: guards})
}

// movePods places pods that have left a node. It returns how many of them have no place.
func (m *mover) movePods(from *model.Node, count model.PodCount, launch bool) (rest int32) {
	filter := count.Need.DomainsOf(from)
	zone := from.ZoneName()
	if count.Need.SpreadRules.Zones && m.StateOf(count.Need).Counts[corev1.LabelTopologyZone][zone] == 0 {
		filter = filter.With(corev1.LabelTopologyZone, zone) // the scheduler prefers the zone for all of them
	}
	filter.Tier = from.Tier
	rest = m.moveToFreeRoom(from, count, filter)
	if rest > 0 && launch && m.Effort > 0 {
		rest -= m.launch(count.Need, rest, filter)
	}
	return rest
}

// moveSpread is like movePods, for pods with hard spread constraints. A drained node counts for these constraints until it is gone, unless they honor taints.
func (m *mover) moveSpread(from *model.Node, count model.PodCount, launch bool) (rest int32) {
	if !m.Spend(1 + m.CountNodes(count.Need)) {
		return count.Pods
	}
	filter := count.Need.DomainsOf(from)
	filter.Tier = from.Tier
	sp := newSpreadPlacer(m.placer, count.Need, filter, func(node *model.Node) bool { return m.isUsefulTarget(node, from, count.Need) })
	sp.addStaticNodes(m.staticTargets(from, count.Need))
	counted := sp.byHostname != nil && !sp.byHostname.HonorTaints
	if counted && sp.byHostname.MatchesSelf && !launch {
		return count.Pods - sp.distributeAsDrained(from, count.Pods)
	}
	if counted {
		sp.byHostname.AddNode(from)
	}
	// If the pods exceed the skew by host name, one node would be replaced by several. replaceByOne is cheaper then.
	if launch && (sp.byHostname == nil || count.Pods <= sp.byHostname.MaxSkew || m.blocksReplacement(count)) {
		sp.addPools(count.Pods, false)
	}
	before := m.StateOf(count.Need).Placed
	sp.distribute(count.Pods)
	sp.launch()
	return count.Pods - (m.StateOf(count.Need).Placed - before)
}

// isUsefulTarget reports whether moving the need's pods from a machine to the node can save anything. Pods do not move to a node of a lower rank, to
// a new node of a lower tier, or from a prepaid node to a billed one.
func (m *mover) isUsefulTarget(node, from *model.Node, need *model.Need) bool {
	if (node.IsNew() && node.Tier < from.Tier) || (from.Prepaid && !node.Prepaid) {
		return false
	}
	// An empty node would otherwise be reclaimed, so it has to be cheaper.
	saves := node.Pods > 0 || node.Cost < from.Cost
	return saves && !node.Reclaiming() && !m.busy.Has(node) && keepsRank(node, from, need)
}

// moveToFreeRoom places the pods on nodes within the filter, the static ones first. It returns how many pods have no room.
func (m *mover) moveToFreeRoom(from *model.Node, count model.PodCount, filter model.NodeFilter) (rest int32) {
	rest = count.Pods
	if rest == 0 {
		return 0
	}
	for node := range m.targets(from, count.Need) {
		if n := min(rest, m.PodsThatFit(node, count.Need, model.ForNewPods)); n > 0 && filter.Allows(node.Shape) {
			m.Place(node, count.Need, n)
			rest -= n
		}
		if rest == 0 {
			break
		}
	}
	return rest
}

// targets returns the nodes that may get pods of the need from a node, the static ones first. It ends early when the effort is spent.
func (m *mover) targets(from *model.Node, need *model.Need) iter.Seq[*model.Node] {
	return func(yield func(*model.Node) bool) {
		for _, node := range m.staticTargets(from, need) {
			if !m.Spend(1) || !yield(node) {
				return
			}
		}
		for i := 0; ; i++ {
			if i < len(m.destinations) {
				i = m.free.Next(i, need.Request)
			}
			if i == len(m.Nodes) || !m.Spend(1) {
				return
			}
			node := m.Nodes[i]
			if i < len(m.destinations) { // the remaining nodes were added later
				node = m.destinations[i].Node
				m.visited = append(m.visited, i)
			}
			if m.isUsefulTarget(node, from, need) && !yield(node) {
				return
			}
		}
	}
}

// replaceByOne moves all pods of a machine to one cheaper new node, if there is one, and marks the machine as leaving. This does not change how
// evenly pods are spread over nodes.
func (m *mover) replaceByOne(from *model.Node, guards ...model.Guard) (move, bool) {
	if !m.Spend(len(from.PodCounts)) || slices.ContainsFunc(from.PodCounts, m.blocksReplacement) {
		return move{}, false
	}
	if from.HasNeed((*model.Need).HasHostnameAffinity) { // the pods that they need may have left
		guards = append([]model.Guard{m.KeepsRulesBetweenPods()}, guards...)
	}
	guards = append([]model.Guard{m.KeepsServices, alternatives.KeepsSavings(m.Placement, from)}, guards...)
	limit := from.Cost - m.minSavingsOf(from)
	pack := func() bool {
		pool := cheaperPool(m.Placement, from, limit)
		if pool != nil {
			m.PlacePodCounts(m.AddNode(pool), m.RemoveAllPods(from))
		}
		return pool != nil
	}
	return m.tryMove(from, from.Cost, model.Proposal{Removes: []*model.Node{from}, Pack: pack, Guards: guards})
}

// blocksReplacement reports whether a hard spread by host name keeps the pods from moving to one node. They move one by one, and only the last one
// may wait until the old node is gone. Before that, the new node has all pods but one, and the old node has one.
func (m *mover) blocksReplacement(count model.PodCount) bool {
	if count.Need.HostnameSpread == nil {
		return false
	}
	m.Spend(1 + m.CountNodes(count.Need))
	isViolated := func(skew *model.Skew) bool {
		if skew.Key != model.HostnameKey {
			return false
		}
		afterMove := count.Pods-skew.FewestPods() > skew.MaxSkew
		beforeLastPod := !skew.HonorTaints && count.Pods-2 > skew.MaxSkew
		return afterMove || beforeLastPod
	}
	return slices.ContainsFunc(m.NewSkews(count.Need), isViolated)
}

// cheaperPool returns the pool with the cheapest nodes that can run the node's pods in the same domains. It returns nil if no pool costs less than
// the node, and at most limit.
func cheaperPool(p *model.Placement, node *model.Node, limit float64) *model.Pool {
	pool := cheapestPool(p, node, limit)
	if pool == nil {
		return nil
	}
	current := p.QuoteFor(node.Cost, node.Shape, node.PodCounts...)
	if p.QuoteFor(pool.Cost, pool.Shape, node.PodCounts...).Compare(current) >= 0 {
		return nil
	}
	return pool
}

// cheapestPool is like cheaperPool, but the pool may cost more than the node. The highest ranks and the highest tier come before the price.
func cheapestPool(p *model.Placement, node *model.Node, limit float64) (best *model.Pool) {
	var bestQuote model.Quote
	var bestDeficit int64
	priority := int32(math.MinInt32)
	for _, count := range node.PodCounts {
		priority = max(priority, count.Need.Profile.Priority)
	}
	minTier, minRanks := minTierAndRanks(p, node)
	required := node.RequiredRoom()
	for pool := range p.LaunchablePools(node.PodCounts...) {
		if pool.Cost > limit || pool.Tier < minTier || !required.Within(pool.Shape.Capacity) || !pool.AllowsPriority(priority) {
			continue
		}
		quote := p.QuoteFor(pool.Cost, pool.Shape, node.PodCounts...)
		deficit := model.RankDeficit(pool, node.PodCounts...)
		isBetter := best == nil || cmp.Or(
			cmp.Compare(deficit, bestDeficit),
			best.Tier-pool.Tier,
			quote.Compare(bestQuote),
			mathutil.TrueFirst(pool.Zone == node.Zone, best.Zone == node.Zone),
		) < 0
		ranksTooLow := func(need *model.Need) bool { return need.HasRanks() && pool.Shape.Rank(need) < minRanks[need] }
		if isBetter && !node.HasNeed(ranksTooLow) && p.AdmitsAllPodsOf(pool.Shape, node) && p.BackoffsAllow(pool, node) {
			best = pool
			bestQuote = quote
			bestDeficit = deficit
		}
	}
	return best
}

// minTierAndRanks returns the lowest tier and ranks of a node that replaces this one. For a new node, that is its own tier. The replacement of a
// machine has to be as good as what its pods would get if they were pending now.
func minTierAndRanks(p *model.Placement, node *model.Node) (tier int, ranks map[*model.Need]int) {
	if node.IsNew() {
		return node.Tier, nil
	}
	tier = p.Tiers - 1
	for _, count := range node.PodCounts {
		tier = min(tier, p.TierFor(node, count))
		if need := count.Need; need.HasRanks() {
			maputil.Put(&ranks, need, need.RankIn(p.MatchFor(node, count)))
		}
	}
	return tier, ranks
}
