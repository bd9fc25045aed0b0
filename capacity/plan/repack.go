package plan

import (
	"cmp"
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
	// replaced are the nodes before, which cost limit in total. hosts are those of the result, with their total cost.
	replaced, hosts []*host
	limit, cost     float64
}

// kind is an offering in domains that accept the same pods at the same cost.
type kind struct {
	pools   []*pool
	room    vector
	cost    float64
	accepts []bool
	// fractions is the linear program for the pods on one node if pods could be divided.
	fractions *program
}

func (t *kind) isLike(pl *pool) bool {
	first := t.pools[0]
	return first.offering == pl.offering && first.choice == pl.choice && first.cost == pl.cost && slices.Equal(first.shape.room, pl.shape.room)
}

// losesTo reports whether nodes of another kind are in ample stock, and hold the same pods for less. Unlike the shortlist, it compares domains.
func (t *kind) losesTo(other *kind) bool {
	if other.cost >= t.cost || other.pools[0].available < ampleStock || !mayCover(other.pools[0], t.pools[0]) {
		return false
	}
	for j, accepts := range t.accepts {
		if accepts && !other.accepts[j] {
			return false
		}
	}
	return true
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

// portion is the pods of a demand that have to stay in the same domains, and get nodes of the same tier.
type portion struct {
	demand *demand
	within where
	tier   int
	pods   int32
	left   int32 // pods without a node
}

// fits reports whether a node that is not part of the plan may get one more pod of the portion.
func (k *packing) fits(l *portion, h *host) bool {
	return h.tier == l.tier && k.p.room(h, l.demand, forAnyNode) > 0 && l.within.allows(h.shape)
}

// maxPortions bounds how many portions are packed together, as the time grows with the square of their number.
const maxPortions = 64

// repack replaces nodes that the plan adds by cheaper ones for the same pods, and leaves the part spare of them free. It
// reports whether it has replaced any.
func repack(p *placement, spare float64) (changed bool) {
	if p.ignoresPlans {
		return false // the scheduler would not place the pods like this
	}
	k := &packing{p: p, spare: spare}
	for _, h := range slices.SortedStableFunc(slices.Values(p.addedHosts()), compareParts) {
		if h.pods == 0 || h.claimed() || h.has(func(d *demand) bool { return !p.interchangeable(d) || p.of(d).need != nil }) {
			continue
		}
		if len(k.pods) >= maxPortions || len(k.replaced) > 0 && compareParts(k.replaced[0], h) != 0 {
			changed, k = k.replace() || changed, &packing{p: p, spare: spare}
		}
		k.include(h)
	}
	return k.replace() || changed
}

// compareParts sorts added hosts into the parts that are replaced separately: by tier, the highest first, and by their chosen labels.
func compareParts(a, b *host) int {
	return cmp.Or(b.tier-a.tier, compareChoices(a.pool.choice, b.pool.choice))
}

// partsOf divides added hosts by compareParts.
func partsOf(hosts []*host) (parts [][]*host) {
	for _, h := range slices.SortedStableFunc(slices.Values(hosts), compareParts) {
		if last := len(parts) - 1; last >= 0 && compareParts(parts[last][0], h) == 0 {
			parts[last] = append(parts[last], h)
		} else {
			parts = append(parts, []*host{h})
		}
	}
	return parts
}

// include adds a host to those that are replaced, and its pods to the portions.
func (k *packing) include(h *host) {
	k.replaced, k.limit = append(k.replaced, h), k.limit+h.cost
	for _, l := range h.loads {
		w, tier := l.demand.domainsOf(h, l.demand.domainKeys...), h.tier
		if !h.added() {
			tier = k.p.tierFor(h, l)
		}
		i := slices.IndexFunc(k.pods, func(o *portion) bool {
			return o.demand == l.demand && o.tier == tier && slices.Equal(o.within.labels, w.labels)
		})
		if i < 0 {
			i, k.pods = len(k.pods), append(k.pods, &portion{demand: l.demand, within: w, tier: tier})
		}
		k.pods[i].pods += l.pods
		k.pods[i].left += l.pods
	}
}

// replace replaces the included hosts by cheaper ones for the same pods, if there are any.
func (k *packing) replace() bool {
	return len(k.replaced) > 1 && k.p.improve(k.p.replacing(k.replaced, k.solve))
}

// addKinds lists the nodes that can be launched for the pods.
func (k *packing) addKinds() {
	loads := make([]load, len(k.pods))
	for j, l := range k.pods {
		loads[j].demand = l.demand
	}
	for pl := range k.p.launchablePools(loads...) {
		if pl.occupied != nil {
			continue
		}
		draft := newHost(pl)
		room := draft.free
		room.reduce(k.spare, room)
		accepts := make([]bool, len(k.pods))
		for j, l := range k.pods {
			accepts[j] = k.fits(l, draft)
		}
		if last := len(k.kinds) - 1; last >= 0 && k.kinds[last].isLike(pl) && slices.Equal(k.kinds[last].accepts, accepts) {
			k.kinds[last].pools = append(k.kinds[last].pools, pl)
		} else if slices.Contains(accepts, true) {
			k.kinds = append(k.kinds, &kind{pools: []*pool{pl}, room: room, cost: pl.cost, accepts: accepts})
		}
	}
	if len(k.kinds) > fewPools {
		k.dropLosers()
	}
	for _, t := range k.kinds {
		t.fractions = k.fractions(t.room)
	}
}

// dropLosers removes the kinds that lose to another. That is transitive, so each is compared only with the cheaper ones that stay.
func (k *packing) dropLosers() {
	var kept [][]*kind // by the limits that they use, as each NodePool has its own
	lost := map[*kind]bool{}
	for _, t := range slices.SortedFunc(slices.Values(k.kinds), func(a, b *kind) int { return cmp.Compare(a.cost, b.cost) }) {
		rivals := func(group []*kind) bool { return usesOnlyLimitsOf(group[0].pools[0], t.pools[0]) }
		lost[t] = slices.ContainsFunc(kept, func(group []*kind) bool { return rivals(group) && slices.ContainsFunc(group, t.losesTo) })
		own := slices.IndexFunc(kept, func(group []*kind) bool { return rivals(group) && usesOnlyLimitsOf(t.pools[0], group[0].pools[0]) })
		switch {
		case lost[t]:
		case own < 0:
			kept = append(kept, []*kind{t})
		default:
			kept[own] = append(kept[own], t)
		}
	}
	k.kinds = slices.DeleteFunc(k.kinds, func(t *kind) bool { return lost[t] })
}

// goodEnough: if a node's pods are worth more than this part of its cost, other kinds are not tried.
const goodEnough = 0.95

// solve returns drafts for all pods that cost less than the nodes before; nil if it finds none.
func (k *packing) solve() (drafts []*host) {
	k.p.drafting(nil, func() {
		if k.buyDrafts() {
			drafts = k.hosts
		}
	})
	return drafts
}

func (k *packing) buyDrafts() bool {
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
		if ratio == 0 || k.cost >= k.limit {
			break
		}
		k.add(best, max(1, k.times(best)))
	}
	return compareCosts(k.cost, k.limit) < 0 && !k.podsLeft()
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
			if l.left > 0 && k.fits(l, h) {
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
