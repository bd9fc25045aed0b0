package plan

import "cmp"

// placer is a placement together with the input of Make. It places pods of one demand at a time.
type placer struct {
	*placement
	in *Cluster
	// evictionPrice is that of an ordinary pod.
	evictionPrice float64
	// reasons say why pods got no place, by demand.index. They remain if the attempt is undone.
	reasons []reason
	// options and rests are buffers of choose.
	options, rests []option
	// enlarging bounds the search for larger nodes at a limit. That search may fail often, and must leave the effort to other steps.
	enlarging budget
}

// reason is why a need is short, and the offering that almost fits. Each is empty if it is not known.
type reason struct {
	why, nearest string
	// fewValues is a label for which a launch for the need does not meet MinValues.
	fewValues string
}

func newPlacer(p *placement, in *Cluster, evictionPrice float64) *placer {
	return &placer{placement: p, in: in, evictionPrice: evictionPrice, reasons: make([]reason, len(p.demands)), enlarging: budget{effort: maxEffort / 2}}
}

// machineOf returns the input for a host that exists or is on its way.
func (p *placer) machineOf(h *host) *Machine { return &p.in.Machines[h.machine.index] }

const tooManyKinds = "the cluster has too many kinds of pods and machines for one plan; those of higher priority were served first"

// put places up to want pods of d within w, and returns how many it has placed. It uses free room first, then machines that
// are being reclaimed, then new nodes.
func (p *placer) put(d *demand, want int32, w where) int32 {
	if want <= 0 {
		return 0
	}
	if p.visits <= 0 {
		p.reasons[d.index].why = tooManyKinds
		return 0
	}
	if p.visits--; w.host == nil {
		p.visits -= len(p.hosts) + len(p.pools)
	}
	var n int32
	if d.spreadHard() {
		n = p.putSpread(d, want, w)
	} else {
		n = p.fill(d, want, w, false)
		if n += p.fill(d, want-n, w, true); w.host == nil {
			n += p.launch(d, want-n, w)
		}
	}
	if n < want && w.host == nil && d.joinsByHost() {
		n += p.joinAddedHosts(d, want-n, w)
	}
	if n < want && p.reasons[d.index].why == "" && d.ruled() {
		p.reasons[d.index].why = p.whyApart(d)
	}
	return n
}

// fill places pods of d on hosts with free room. If reclaiming is set, it uses machines that are being reclaimed instead.
func (p *placer) fill(d *demand, want int32, w where, reclaiming bool) (placed int32) {
	if want <= 0 {
		return 0
	}
	open := func(h *host) bool {
		return h.reclaiming() == reclaiming && p.room(h, d, forNewPods) > 0 && h.tier >= w.tier && w.allows(h.shape)
	}
	for _, h := range fullestFirst(w.among(p.hosts), open) {
		n := min(want-placed, p.room(h.host, d, forNewPods))
		p.place(h.host, d, n)
		if placed += n; placed == want {
			break
		}
	}
	return placed
}

// estimate is what one way to place pods would bring.
type estimate struct {
	placed int32
	// price is the cost of the new nodes. cost compares ways: it counts preferences, and subtracts nodes that were replaced by larger ones.
	price, cost float64
	// lowest is the lowest tier of a new node.
	lowest int
	// offering is that of a host with the pods, and perNode the most pods that such a host can have.
	offering string
	perNode  int32
}

// estimate calls a function that places pods and returns their number, and then undoes it.
func (p *placer) estimate(place func() int32) estimate {
	e := estimate{lowest: p.tiers}
	p.suppose(func() {
		e.placed = place()
		changes := p.tried()
		e.price = totalCost(outcome{changes}.launched())
		for _, c := range changes {
			h := c.host
			if c.pods != 0 {
				e.offering = cmp.Or(e.offering, h.at().offeringName)
				e.perNode = max(e.perNode, p.roomOnNew(h.shape, c.demand, forEmptyNode))
			}
			if c.bought != 0 {
				e.cost += float64(c.bought) * p.priceFor(h.cost, h.shape, h.loads...)
			}
			if c.bought > 0 && h.pods > 0 {
				e.offering = h.pool.offeringName
				e.lowest = min(e.lowest, h.tier)
			}
		}
	})
	return e
}

// joinAddedHosts makes room for up to want pods of d beside the pods that they have to share a node with, if the plan adds
// that node: it takes a larger one. It returns how many pods it has placed.
func (p *placer) joinAddedHosts(d *demand, want int32, w where) (placed int32) {
	for i := len(p.machines); i < len(p.hosts) && placed < want; i++ {
		h := p.hosts[i]
		if h.pods == 0 || !w.allows(h.shape) || !h.shape.acceptsPods(d) {
			continue
		}
		for n := min(want-placed, p.room(h, d, betweenPods)); n > 0; n /= 2 {
			larger := func() *pool {
				p.place(h, d, n)
				return cheapestPool(p.placement, h, maxCost)
			}
			if p.improve(p.changingPool(i, larger)) {
				placed += n
				break
			}
		}
	}
	return placed
}
