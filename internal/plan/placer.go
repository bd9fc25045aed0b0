package plan

import (
	"cmp"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
	"github.com/drover-sh/drover/internal/plan/packers"
)

// placer is a placement together with the input of Make. It places pods of one need at a time.
type placer struct {
	*model.Placement
	in *Cluster
	// evictionPrice is the price of evicting an ordinary pod.
	evictionPrice float64
	// reasons say why pods got no place, by Need.Index. They remain if the attempt is undone.
	reasons []reason
	// options and remainderOptions are buffers of choosePool.
	options, remainderOptions []launchOption
	// enlarging bounds the search for larger nodes at a limit. That search may fail often, and must not use up the effort of other passes.
	enlarging model.Budget
	// staticRoom is a cache of staticRoomFor.
	staticRoom map[*model.Need]int32
	// classes is a buffer of listOptions, by Class.Index.
	classes []classOptions
	// searches caches the searches for merges. The search within the limits on moves asks about the same machines as the search without limits.
	searches packers.Searches
}

// reason says why a need is short, and which offering almost fits. Each field is empty if it is not known.
type reason struct {
	why, nearest string
	// fewValues is a label for which a launch for the need does not meet MinValues.
	fewValues string
}

func newPlacer(p *model.Placement, in *Cluster, evictionPrice float64) *placer {
	return &placer{Placement: p, in: in, evictionPrice: evictionPrice, reasons: make([]reason, len(p.Needs)),
		enlarging: model.Budget{Effort: model.MaxEffort / 2}, staticRoom: map[*model.Need]int32{}}
}

// machineOf returns the input for a node that exists or is starting.
func (p *placer) machineOf(node *model.Node) *Machine { return &p.in.Machines[node.Machine.Index] }

const tooManyKinds = "the cluster has too many kinds of pods and machines for one plan; those of higher priority were served first"

// placeNeed places up to wanted pods of the need within the filter, and returns how many it has placed. It uses free room first, then machines that
// are being reclaimed, then new nodes.
func (p *placer) placeNeed(need *model.Need, wanted int32, filter model.NodeFilter) int32 {
	if wanted <= 0 {
		return 0
	}
	if p.Visits <= 0 {
		p.reasons[need.Index].why = tooManyKinds
		return 0
	}
	p.Visits--
	if filter.Node == nil {
		p.Visits -= len(p.Nodes) + len(p.Shortlist)
	}
	var n int32
	if need.HasRanks() && filter.Node == nil {
		n = p.placeByRank(need, wanted, filter)
	}
	if n < wanted {
		n += p.placeAmong(need, wanted-n, filter, model.AnyNode)
	}
	if n < wanted && filter.Node == nil && need.HasHostnameAffinity() {
		n += p.enlargeForAffinity(need, wanted-n, filter)
	}
	if n < wanted && p.reasons[need.Index].why == "" && need.HasOwnRules() {
		p.reasons[need.Index].why = p.affinityReason(need)
	}
	return n
}

// placeAmong is like placeNeed, with only the free room of the nodes for which use returns true.
func (p *placer) placeAmong(need *model.Need, wanted int32, filter model.NodeFilter, use func(*model.Node) bool) int32 {
	if need.HasHardSpread() {
		return p.placeSpread(need, wanted, filter, use)
	}
	n := p.fillFreeRoomAmong(need, wanted, filter, use)
	if filter.Node == nil {
		n += p.launch(need, wanted-n, filter)
	}
	return n
}

// fillFreeRoom places pods of the need in the free room of nodes that stay, and returns how many.
func (p *placer) fillFreeRoom(need *model.Need, wanted int32, filter model.NodeFilter) int32 {
	return p.fillFreeRoomAmong(need, wanted, filter, func(node *model.Node) bool { return !node.Reclaiming() })
}

// fillFreeRoomAmong is like fillFreeRoom, for the nodes for which use returns true. Those that are being reclaimed come last.
func (p *placer) fillFreeRoomAmong(need *model.Need, wanted int32, filter model.NodeFilter, use func(*model.Node) bool) (placed int32) {
	if wanted <= 0 {
		return 0
	}
	queue := p.NodesWithRoom(need, filter, func(node *model.Node) bool { return use(node) && node.Tier >= filter.Tier })
	for placed < wanted {
		node := queue.Pop()
		if node == nil {
			break
		}
		n := min(wanted-placed, p.PodsThatFit(node, need, model.ForNewPods))
		p.Place(node, need, n)
		placed += n
	}
	return placed
}

// estimate describes the result of one way to place pods.
type estimate struct {
	placed int32
	// price is the cost of the new nodes. quote is for comparisons: it subtracts nodes that were replaced by larger ones.
	price float64
	quote model.Quote
	// rankDeficit is model.Shortfall for the pods on new nodes.
	rankDeficit int64
	// lowestTier is the lowest tier of a new node.
	lowestTier int
	// offering is the offering of a node with the pods. perNode is the most pods that such a node can have.
	offering string
	perNode  int32
}

// estimate calls a function that places pods and returns their number, and then undoes it.
func (p *placer) estimate(place func() int32) estimate {
	e := estimate{lowestTier: p.Tiers}
	p.DryRun(func() {
		e.placed = place()
		changes := p.ChangesOfTry()
		e.price = model.TotalCost(model.Outcome{Changes: changes}.LaunchedNodes())
		for _, c := range changes {
			node := c.Node
			if c.Pods != 0 {
				e.offering = cmp.Or(e.offering, node.PoolName().OfferingName)
				e.perNode = max(e.perNode, p.PodsThatFitOnNew(node.Shape, c.Need, model.ForEmptyNode))
				e.quote.Score += int64(c.Pods) * int64(node.Shape.Score(c.Need))
			}
			if c.Pods != 0 && node.IsNew() {
				e.rankDeficit += model.RankDeficit(node.Pool, c.PodCount)
			}
			if c.Launched != 0 {
				e.quote.Cost += float64(c.Launched) * node.Cost
				e.quote.Reduced += float64(c.Launched) * p.PriceFor(node.Cost, node.Shape, node.PodCounts...)
			}
			if c.Launched > 0 && node.Pods > 0 {
				e.offering = node.Pool.OfferingName
				e.lowestTier = min(e.lowestTier, node.Tier)
			}
		}
	})
	return e
}

// enlargeForAffinity places up to wanted pods of a need with affinity by host name. If the pods that they have to join are on a new node, it replaces
// that node by a larger one. It returns how many pods it has placed.
func (p *placer) enlargeForAffinity(need *model.Need, wanted int32, filter model.NodeFilter) (placed int32) {
	for i := len(p.Machines); i < len(p.Nodes) && placed < wanted; i++ {
		node := p.Nodes[i]
		if node.Pods == 0 || !filter.Allows(node.Shape) || !node.Shape.AcceptsPods(need) {
			continue
		}
		for n := min(wanted-placed, p.PodsThatFit(node, need, model.BetweenPods)); n > 0; n /= 2 {
			larger := func() *model.Pool {
				p.Place(node, need, n)
				return cheapestPool(p.Placement, node, mathutil.MaxCost)
			}
			if p.TryProposal(p.ProposePool(i, larger)) {
				placed += n
				break
			}
		}
	}
	return placed
}
