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

// fractions returns the linear program for the pods on one node if pods could be divided.
func (k *packing) fractions(room vector) *program {
	var limits []int
	for r := range room {
		if r != unofferedIndex && room[r] < unlimited/2 {
			limits = append(limits, r)
		}
	}
	l := newProgram(len(limits), len(k.pods))
	for i, r := range limits {
		l.table[i][len(k.pods)] = 1
		for j, pods := range k.pods {
			l.table[i][j] = float64(pods.demand.request[r]) / float64(max(room[r], 1))
		}
	}
	return l
}

// start creates a basis of patterns with one kind of pod each.
func (k *packing) start() bool {
	n := len(k.pods)
	k.prices, k.count, k.rows, k.basis = make([]float64, n), make([]float64, n), make([][]float64, n), make([]pattern, n)
	for i, l := range k.pods {
		var best *kind
		per := int32(0)
		for _, t := range k.kinds {
			if t.accepts[i] {
				m := min(fitCount(t.room, l.demand), l.pods)
				if c := t.cost / float64(m); best == nil || c < k.prices[i] {
					best, per, k.prices[i] = t, m, c
				}
			}
		}
		if best == nil {
			return false
		}
		k.basis[i] = pattern{best, []part{{i, per}}}
		k.count[i] = float64(l.pods) / float64(per)
		k.rows[i] = make([]float64, n)
		k.rows[i][i] = 1 / float64(per)
	}
	return true
}

// sortKinds sorts the kinds by how much their nodes hold for their cost, as the search ends sooner if the best come first.
func (k *packing) sortKinds() {
	bounds := make(map[*kind]float64, len(k.kinds))
	for _, t := range k.kinds {
		bounds[t] = k.bound(t)
	}
	slices.SortStableFunc(k.kinds, func(a, b *kind) int { return cmp.Compare(bounds[b], bounds[a]) })
}

// bound returns the highest worth of the pods on a node of the kind, divided by the node's cost.
func (k *packing) bound(t *kind) float64 {
	for i, price := range k.prices {
		if k.values[i] = price / t.cost; !t.accepts[i] || k.pods[i].left == 0 {
			k.values[i] = 0
		}
	}
	return t.fractions.maximize(k.values)
}

// fill chooses pods without a node for a node of the kind, so that the sum of their prices is high. It returns the pattern
// and the sum, or nothing if the sum is not higher than least.
func (k *packing) fill(t *kind, least float64) (pattern, float64) {
	if k.bound(t) <= least/t.cost {
		return pattern{}, 0
	}
	copy(k.free, t.room)
	clear(k.taken)
	worth := 0.0
	put := func(i int, n int32) {
		take(k.free, k.pods[i].demand, n)
		k.taken[i] += n
		worth += float64(n) * k.prices[i]
	}
	for row, i := range t.fractions.atRow {
		if i < len(k.pods) && k.values[i] > 0 {
			n := int32(t.fractions.table[row][len(k.pods)] + tiny)
			put(i, min(n, k.pods[i].left, fitCount(k.free, k.pods[i].demand)))
		}
	}
	k.open = k.open[:0]
	for i, v := range k.values {
		if v > 0 {
			k.open = append(k.open, i)
		}
	}
	for {
		best, most, n := -1, 0.0, int32(0)
		open := k.open[:0]
		for _, i := range k.open {
			fits := fitCount(k.free, k.pods[i].demand)
			more := min(fits, k.pods[i].left-k.taken[i])
			if more == 0 {
				continue
			}
			open = append(open, i)
			if v := float64(more) * k.prices[i]; v > most {
				// Use only a part of the room, as a mix of pods may fit better. Gangs stay together.
				if best, most, n = i, v, more; !k.pods[i].demand.unit.gang() {
					n = min((fits+3)/4, more)
				}
			}
		}
		if k.open = open; best < 0 {
			break
		}
		put(best, n)
	}
	if worth <= least {
		return pattern{}, 0
	}
	next := pattern{kind: t}
	for i, n := range k.taken {
		if n > 0 {
			next.parts = append(next.parts, part{i, n})
		}
	}
	return next, worth
}

// minGain is how many times its cost a new pattern has to be worth. Searching for smaller gains takes too long.
const minGain = 1.02

// improve adds patterns that are worth more than they cost, until it finds no more.
func (k *packing) improve() {
	for at, failed := 0, 0; failed < len(k.kinds) && k.p.spend(8*len(k.pods)); {
		t := k.kinds[at]
		if next, worth := k.fill(t, minGain*t.cost); worth > 0 {
			failed = 0
			k.enter(next, t.cost-worth)
			continue
		}
		failed++
		at = (at + 1) % len(k.kinds)
	}
}

// enter adds a pattern to the basis and removes another one.
func (k *packing) enter(next pattern, saving float64) {
	n := len(k.pods)
	column := make([]float64, n)
	leaves := -1
	for i, row := range k.rows {
		for _, l := range next.parts {
			column[i] += row[l.of] * float64(l.pods)
		}
		if column[i] > tiny && (leaves < 0 || k.count[i]*column[leaves] < k.count[leaves]*column[i]) {
			leaves = i
		}
	}
	if leaves < 0 {
		return
	}
	pivotRow := k.rows[leaves]
	for j := range pivotRow {
		pivotRow[j] /= column[leaves]
	}
	k.count[leaves] /= column[leaves]
	for i, row := range k.rows {
		if f := column[i]; i != leaves && f != 0 {
			for j, v := range pivotRow {
				row[j] -= f * v
			}
			k.count[i] = max(0, k.count[i]-f*k.count[leaves])
		}
	}
	for j := range k.prices {
		k.prices[j] += saving * pivotRow[j]
	}
	k.basis[leaves] = next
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
