package plan

import (
	"cmp"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
	"github.com/drover-sh/drover/internal/plan/packers"
)

// placer is a placement together with the input of Make. It places pods of one demand at a time.
type placer struct {
	*model.Placement
	in *Cluster
	// evictionPrice is that of an ordinary pod.
	evictionPrice float64
	// reasons say why pods got no place, by Demand.Index. They remain if the attempt is undone.
	reasons []reason
	// options and rests are buffers of choose.
	options, rests []option
	// enlarging bounds the search for larger nodes at a limit. That search may fail often, and must leave the effort to other steps.
	enlarging model.Budget
	// staticRoom is a cache of staticRoomFor.
	staticRoom map[*model.Demand]int32
	// classes is a buffer of listOptions, by Class.Index.
	classes []classOptions
	// searches are those for merges. The search within the limits on moves asks about the same machines as that for the whole saving.
	searches packers.Searches
}

// reason is why a need is short, and the offering that almost fits. Each is empty if it is not known.
type reason struct {
	why, nearest string
	// fewValues is a label for which a launch for the need does not meet MinValues.
	fewValues string
}

func newPlacer(p *model.Placement, in *Cluster, evictionPrice float64) *placer {
	return &placer{Placement: p, in: in, evictionPrice: evictionPrice, reasons: make([]reason, len(p.Demands)),
		enlarging: model.Budget{Effort: model.MaxEffort / 2}, staticRoom: map[*model.Demand]int32{}}
}

// machineOf returns the input for a host that exists or is on its way.
func (p *placer) machineOf(h *model.Host) *Machine { return &p.in.Machines[h.Machine.Index] }

const tooManyKinds = "the cluster has too many kinds of pods and machines for one plan; those of higher priority were served first"

// put places up to want pods of d within w, and returns how many it has placed. It uses free room first, then machines that
// are being reclaimed, then new nodes.
func (p *placer) put(d *model.Demand, want int32, w model.Where) int32 {
	if want <= 0 {
		return 0
	}
	if p.Visits <= 0 {
		p.reasons[d.Index].why = tooManyKinds
		return 0
	}
	p.Visits--
	if w.Host == nil {
		p.Visits -= len(p.Hosts) + len(p.Pools)
	}
	var n int32
	if d.Ranked() && w.Host == nil {
		n = p.putByRank(d, want, w)
	}
	if n < want {
		n += p.putAmong(d, want-n, w, model.EveryHost)
	}
	if n < want && w.Host == nil && d.JoinsByHost() {
		n += p.joinAddedHosts(d, want-n, w)
	}
	if n < want && p.reasons[d.Index].why == "" && d.Ruled() {
		p.reasons[d.Index].why = p.whyApart(d)
	}
	return n
}

// putAmong is put with only the free room of the hosts for which use returns true.
func (p *placer) putAmong(d *model.Demand, want int32, w model.Where, use func(*model.Host) bool) int32 {
	if d.SpreadHard() {
		return p.putSpread(d, want, w, use)
	}
	n := p.fillAmong(d, want, w, use)
	if w.Host == nil {
		n += p.launch(d, want-n, w)
	}
	return n
}

// fill places pods of d in the free room of hosts that stay.
func (p *placer) fill(d *model.Demand, want int32, w model.Where) int32 {
	return p.fillAmong(d, want, w, func(h *model.Host) bool { return !h.Reclaiming() })
}

// fillAmong is fill for the hosts for which use returns true. Those that are being reclaimed come last.
func (p *placer) fillAmong(d *model.Demand, want int32, w model.Where, use func(*model.Host) bool) (placed int32) {
	if want <= 0 {
		return 0
	}
	queue := p.Candidates(d, w, func(h *model.Host) bool { return use(h) && h.Tier >= w.Tier })
	for placed < want {
		h := queue.Pop()
		if h == nil {
			break
		}
		n := min(want-placed, p.Room(h, d, model.ForNewPods))
		p.Place(h, d, n)
		placed += n
	}
	return placed
}

// estimate is what one way to place pods would bring.
type estimate struct {
	placed int32
	// price is the cost of the new nodes. quote compares ways: it subtracts nodes that were replaced by larger ones.
	price float64
	quote model.Quote
	// shortfall is model.Shortfall for the pods on added nodes.
	shortfall int64
	// lowest is the lowest tier of a new node.
	lowest int
	// offering is that of a host with the pods, and perNode the most pods that such a host can have.
	offering string
	perNode  int32
}

// estimate calls a function that places pods and returns their number, and then undoes it.
func (p *placer) estimate(place func() int32) estimate {
	e := estimate{lowest: p.Tiers}
	p.Suppose(func() {
		e.placed = place()
		changes := p.Tried()
		e.price = model.TotalCost(model.Outcome{Changes: changes}.Launched())
		for _, c := range changes {
			h := c.Host
			if c.Pods != 0 {
				e.offering = cmp.Or(e.offering, h.At().OfferingName)
				e.perNode = max(e.perNode, p.RoomOnNew(h.Shape, c.Demand, model.ForEmptyNode))
				e.quote.Score += int64(c.Pods) * int64(h.Shape.Score(c.Demand))
			}
			if c.Pods != 0 && h.Added() {
				e.shortfall += model.Shortfall(h.Pool, c.Load)
			}
			if c.Bought != 0 {
				e.quote.Cost += float64(c.Bought) * h.Cost
				e.quote.Reduced += float64(c.Bought) * p.PriceFor(h.Cost, h.Shape, h.Loads...)
			}
			if c.Bought > 0 && h.Pods > 0 {
				e.offering = h.Pool.OfferingName
				e.lowest = min(e.lowest, h.Tier)
			}
		}
	})
	return e
}

// joinAddedHosts makes room for up to want pods of d beside the pods that they have to share a node with, if the plan adds
// that node: it takes a larger one. It returns how many pods it has placed.
func (p *placer) joinAddedHosts(d *model.Demand, want int32, w model.Where) (placed int32) {
	for i := len(p.Machines); i < len(p.Hosts) && placed < want; i++ {
		h := p.Hosts[i]
		if h.Pods == 0 || !w.Allows(h.Shape) || !h.Shape.AcceptsPods(d) {
			continue
		}
		for n := min(want-placed, p.Room(h, d, model.BetweenPods)); n > 0; n /= 2 {
			larger := func() *model.Pool {
				p.Place(h, d, n)
				return cheapestPool(p.Placement, h, mathutil.MaxCost)
			}
			if p.Improve(p.ChangingPool(i, larger)) {
				placed += n
				break
			}
		}
	}
	return placed
}
