package plan

import (
	"math"
	"slices"
)

// packing searches for the cheapest nodes for given pods. It solves the linear program of the cutting-stock problem by column generation: a
// pattern is a set of pods that fits on one node, and the current prices of pods show which further pattern would save most.
type packing struct {
	p      *placement
	spare  float64 // part of each node to leave free
	pods   []*portion
	kinds  []*kind
	basis  []pattern
	count  []float64   // number of nodes with each pattern of the basis
	prices []float64   // of a pod of each portion
	rows   [][]float64 // the inverse of the basis
	// values, taken, open and free are reused buffers.
	values []float64
	taken  []int32
	open   []int
	free   vector
	// hosts are the nodes of the result, and cost is their total cost.
	hosts []*host
	cost  float64
}

// kind is an offering in domains that accept the same pods.
type kind struct {
	pools   []*pool
	room    vector
	cost    float64
	accepts []bool
	// fractions is the linear program for the pods on one node if pods could be divided.
	fractions *program
}

// pattern is a set of pods that fits on a node of a kind.
type pattern struct {
	*kind
	parts []part
}

// part is a number of pods of a portion.
type part struct {
	of   int // the index of the portion
	pods int32
}

// portion is the pods of a demand that have to stay in the same domains.
type portion struct {
	demand *demand
	within where
	pods   int32
	left   int32 // pods without a node
}

func (l *portion) accepts(sh *shape) bool { return sh.acceptsPods(l.demand) && l.within.allows(sh) }

// maxPortions bounds how many portions are packed together, as the time grows with the square of their number.
const maxPortions = 64

// repack replaces nodes that the plan adds by cheaper ones for the same pods, and leaves the part spare of them free. It
// reports whether it has replaced any.
func repack(p *placement, spare float64) (changed bool) {
	if p.in.IgnoresPlans {
		return false // the scheduler would not place the pods like this
	}
	type domains struct {
		demand *demand
		values string
	}
	var replaced []*host
	known, k := map[domains]*portion{}, &packing{p: p, spare: spare}
	next := func() {
		if len(replaced) > 1 {
			changed = k.replace(replaced) || changed
		}
		replaced, k = nil, &packing{p: p, spare: spare}
		clear(known)
	}
	for _, h := range slices.Clone(p.addedHosts()) {
		if h.pods == 0 || h.claimed() || h.has(func(d *demand) bool { return !p.interchangeable(d) || p.of(d).need != nil }) {
			continue
		}
		if len(k.pods) >= maxPortions {
			next()
		}
		replaced = append(replaced, h)
		for _, l := range h.loads {
			w := l.demand.domainsOf(h)
			for _, spread := range l.demand.soft { // keep pods in their domains
				w = w.with(spread.TopologyKey, h.shape.labels[spread.TopologyKey])
			}
			at := domains{l.demand, join(w.labels, "\x00", func(l label) string { return l.value })}
			if known[at] == nil {
				known[at] = &portion{demand: l.demand, within: w}
				k.pods = append(k.pods, known[at])
			}
			known[at].pods += l.pods
			known[at].left += l.pods
		}
	}
	next()
	return changed
}

// replace replaces added hosts by cheaper ones for the same pods, if there are any.
func (k *packing) replace(hosts []*host) (found bool) {
	cost := 0.0
	for _, h := range hosts {
		cost += h.cost
	}
	k.p.suppose(func() {
		k.p.buy(-1, hosts...)
		found = k.solve(cost)
	})
	if found {
		k.p.exchangeAll(hosts, k.hosts)
	}
	return found
}

// addKinds lists the nodes that can be launched for the pods.
func (k *packing) addKinds() {
	for _, pl := range k.p.pools {
		if k.p.launchable(pl) == 0 || pl.occupied != nil {
			continue
		}
		room := slices.Clone(pl.shape.room)
		room.reduce(k.spare, room)
		accepts, any := make([]bool, len(k.pods)), false
		for j, l := range k.pods {
			accepts[j] = l.accepts(pl.shape) && fitCount(room, l.demand) > 0
			any = any || accepts[j]
		}
		if last := len(k.kinds) - 1; last >= 0 && k.kinds[last].pools[0].offering == pl.offering && slices.Equal(k.kinds[last].accepts, accepts) {
			k.kinds[last].pools = append(k.kinds[last].pools, pl)
		} else if any {
			k.kinds = append(k.kinds, &kind{pools: []*pool{pl}, room: room, cost: pl.cost, accepts: accepts, fractions: k.fractions(room)})
		}
	}
}

// goodEnough: if a node's pods are worth more than this part of its cost, other kinds are not tried.
const goodEnough = 0.95

// solve reports whether it has found nodes for all pods that cost less than limit in total. It takes them from the stock.
func (k *packing) solve(limit float64) bool {
	k.addKinds()
	if !k.start() {
		return false
	}
	k.values, k.taken, k.free = make([]float64, len(k.pods)), make([]int32, len(k.pods)), make(vector, len(k.p.space.names))
	k.sortKinds()
	k.improve()
	for i, next := range k.basis {
		k.add(next, int(k.count[i]+tiny))
	}
	for i, next := range k.basis {
		if _, part := math.Modf(k.count[i]); part >= 0.5 {
			k.add(next, min(1, k.times(next)))
		}
	}
	k.fillGaps()
	for k.podsLeft() {
		var best pattern
		ratio := 0.0
		for _, t := range k.kinds {
			if k.pool(t) == nil {
				continue
			}
			if next, worth := k.fill(t, ratio*t.cost); worth > 0 {
				if best, ratio = next, worth/t.cost; ratio > goodEnough {
					break
				}
			}
		}
		if ratio == 0 || k.cost >= limit {
			break
		}
		k.add(best, max(1, k.times(best)))
	}
	return compareCosts(k.cost, limit) < 0 && !k.podsLeft()
}

func (k *packing) podsLeft() bool {
	return slices.ContainsFunc(k.pods, func(l *portion) bool { return l.left > 0 })
}

// times returns how many nodes with the pattern the remaining pods fill.
func (k *packing) times(next pattern) int {
	n := int32(math.MaxInt32)
	for _, l := range next.parts {
		n = min(n, k.pods[l.of].left/l.pods)
	}
	return int(n)
}

// add adds up to n nodes with the pattern, as long as there are stock and pods for them.
func (k *packing) add(next pattern, n int) {
	for range n {
		pl := k.pool(next.kind)
		if pl == nil {
			return
		}
		h := newHost(pl)
		copy(h.free, next.room)
		for _, l := range next.parts {
			k.pods[l.of].put(h, l.pods)
		}
		if h.pods == 0 {
			return
		}
		k.p.buy(1, h)
		k.cost, k.hosts = k.cost+h.cost, append(k.hosts, h)
	}
}

// put places up to n of the remaining pods on a node.
func (l *portion) put(h *host, n int32) {
	if n = min(n, l.left, fitCount(h.free, l.demand)); n > 0 {
		l.left -= n
		h.put(l.demand, n)
	}
}

// fillGaps places remaining pods on nodes with free room, as some patterns were not filled completely.
func (k *packing) fillGaps() {
	for _, l := range k.pods {
		for _, h := range k.hosts {
			if l.left > 0 && l.accepts(h.shape) {
				l.put(h, l.left)
			}
		}
	}
}

// pool returns the pool for the next node of a kind, in the zone with fewest nodes; nil if there is no stock.
func (k *packing) pool(t *kind) (best *pool) {
	for _, pl := range t.pools {
		if k.p.launchable(pl) > 0 && (best == nil || k.p.inZone[pl.zone] < k.p.inZone[best.zone]) {
			best = pl
		}
	}
	return best
}
