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
	free   model.Vector
	// Replaced are the nodes before.
	Replaced []*model.Host
	// hosts are those of the result. limit and cost are the total costs before and after.
	hosts       []*model.Host
	limit, cost float64
}

// kind is an offering in domains that accept the same pods at the same cost.
type kind struct {
	pools   []*model.Pool
	room    model.Vector
	cost    float64
	accepts []bool
	// fractions is the linear program for the pods on one node if pods could be divided.
	fractions *mathutil.LinearProgram
}

func (t *kind) isLike(pl *model.Pool) bool {
	first := t.pools[0]
	return first.Offering == pl.Offering && first.Choice == pl.Choice && first.Cost == pl.Cost && slices.Equal(first.Shape.Room, pl.Shape.Room)
}

// losesTo reports whether nodes of another kind are in ample stock, and hold the same pods for less. Unlike the shortlist, it compares domains.
func (t *kind) losesTo(other *kind) bool {
	if other.cost >= t.cost || other.pools[0].Available < model.AmpleStock || !model.MayCover(other.pools[0], t.pools[0]) {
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

// portion is the pods of a demand that have to stay in the same domains, and get nodes of the same tier with at least a match.
type portion struct {
	demand *model.Demand
	within model.Where
	tier   int
	match  model.Match
	pods   int32
	left   int32 // pods without a node
}

// fits reports whether a node that is not part of the plan may get one more pod of the portion.
func (k *Packing) fits(l *portion, h *model.Host) bool {
	return h.Tier == l.tier && h.Shape.Match(l.demand) >= l.match && k.p.Room(h, l.demand, model.ForAnyNode) > 0 && l.within.Allows(h.Shape)
}

// maxPortions bounds how many portions are packed together, as the time grows with the square of their number.
const maxPortions = 64

// Repack replaces nodes that the plan adds by cheaper ones for the same pods, and leaves the part spare of them free. It
// reports whether it has replaced any.
func Repack(p *model.Placement, spare float64) (changed bool) {
	if p.IgnoresPlans {
		return false // the scheduler would not place the pods like this
	}
	k := &Packing{p: p, spare: spare}
	for _, h := range slices.SortedStableFunc(slices.Values(p.AddedHosts()), compareParts) {
		if h.Pods == 0 || h.Claimed() || h.Has(func(d *model.Demand) bool { return !p.Interchangeable(d) || p.TallyOf(d).Need != nil }) {
			continue
		}
		if len(k.pods) >= maxPortions || (len(k.Replaced) > 0 && compareParts(k.Replaced[0], h) != 0) {
			changed = k.replace() || changed
			k = &Packing{p: p, spare: spare}
		}
		k.include(h)
	}
	return k.replace() || changed
}

// compareParts sorts added hosts into the parts that are replaced separately: by tier, the highest first, and by their chosen labels.
func compareParts(a, b *model.Host) int {
	return cmp.Or(b.Tier-a.Tier, model.CompareChoices(a.Pool.Choice, b.Pool.Choice))
}

// partsOf divides added hosts by compareParts.
func partsOf(hosts []*model.Host) (parts [][]*model.Host) {
	for _, h := range slices.SortedStableFunc(slices.Values(hosts), compareParts) {
		if last := len(parts) - 1; last >= 0 && compareParts(parts[last][0], h) == 0 {
			parts[last] = append(parts[last], h)
		} else {
			parts = append(parts, []*model.Host{h})
		}
	}
	return parts
}

// ForMachines returns the packing for the pods of running machines. It includes as many of them as one packing takes.
func ForMachines(p *model.Placement, machines []model.Ranked) *Packing {
	k := &Packing{p: p}
	for _, h := range machines {
		if len(k.pods) < maxPortions {
			k.include(h.Host)
		}
	}
	if k.Mixed() {
		k.spare = model.SpareRoom
	}
	return k
}

// Mixed reports whether the pods differ, or have to be in different domains.
func (k *Packing) Mixed() bool { return len(k.pods) > 1 }

// include adds a host to those that are replaced, and its pods to the portions.
func (k *Packing) include(h *model.Host) {
	k.Replaced = append(k.Replaced, h)
	k.limit += h.Cost
	for _, l := range h.Loads {
		w := l.Demand.DomainsOf(h, l.Demand.DomainKeys...)
		tier := tierOfSuccessor(k.p, h, l)
		match := k.p.MatchFor(h, l)
		i := slices.IndexFunc(k.pods, func(o *portion) bool {
			return o.demand == l.Demand && o.tier == tier && o.match == match && slices.Equal(o.within.Labels, w.Labels)
		})
		if i < 0 {
			i = len(k.pods)
			k.pods = append(k.pods, &portion{demand: l.Demand, within: w, tier: tier, match: match})
		}
		k.pods[i].pods += l.Pods
		k.pods[i].left += l.Pods
	}
}

// tierOfSuccessor returns the tier of the new nodes for a load of a host that is replaced.
func tierOfSuccessor(p *model.Placement, h *model.Host, l model.Load) int {
	if h.Added() {
		return h.Tier
	}
	return p.TierFor(h, l)
}

// replace replaces the included hosts by cheaper ones for the same pods, if there are any.
func (k *Packing) replace() bool {
	return len(k.Replaced) > 1 && k.p.Improve(k.p.Replacing(k.Replaced, k.Solve))
}

// addKinds lists the nodes that can be launched for the pods.
func (k *Packing) addKinds() {
	loads := make([]model.Load, len(k.pods))
	for j, l := range k.pods {
		loads[j].Demand = l.demand
	}
	for pl := range k.p.LaunchablePools(loads...) {
		if pl.Occupied != nil {
			continue
		}
		draft := model.NewHost(pl)
		room := draft.Free
		room.Reduce(k.spare, room)
		accepts := make([]bool, len(k.pods))
		for j, l := range k.pods {
			accepts[j] = k.fits(l, draft)
		}
		if last := len(k.kinds) - 1; last >= 0 && k.kinds[last].isLike(pl) && slices.Equal(k.kinds[last].accepts, accepts) {
			k.kinds[last].pools = append(k.kinds[last].pools, pl)
		} else if slices.Contains(accepts, true) {
			k.kinds = append(k.kinds, &kind{pools: []*model.Pool{pl}, room: room, cost: pl.Cost, accepts: accepts})
		}
	}
	if len(k.kinds) > model.FewPools {
		k.dropLosers()
	}
	for _, t := range k.kinds {
		t.fractions = k.fractions(t.room)
	}
}

// dropLosers removes the kinds that lose to another. That is transitive, so each is compared only with the cheaper ones that stay.
func (k *Packing) dropLosers() {
	var kept [][]*kind // by the limits that they use, as each NodePool has its own
	lost := map[*kind]bool{}
	for _, t := range slices.SortedFunc(slices.Values(k.kinds), func(a, b *kind) int { return cmp.Compare(a.cost, b.cost) }) {
		rivals := func(group []*kind) bool { return model.UsesOnlyLimitsOf(group[0].pools[0], t.pools[0]) }
		lost[t] = slices.ContainsFunc(kept, func(group []*kind) bool { return rivals(group) && slices.ContainsFunc(group, t.losesTo) })
		own := slices.IndexFunc(kept, func(group []*kind) bool {
			return rivals(group) && model.UsesOnlyLimitsOf(t.pools[0], group[0].pools[0])
		})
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

// Solve returns drafts for all pods that cost less than the nodes before; nil if it finds none.
func (k *Packing) Solve() (drafts []*model.Host) {
	k.p.Drafting(nil, func() {
		if k.buyDrafts() {
			drafts = k.hosts
		}
	})
	return drafts
}

func (k *Packing) buyDrafts() bool {
	k.addKinds()
	if !k.start() {
		return false
	}
	k.values = make([]float64, len(k.pods))
	k.taken = make([]int32, len(k.pods))
	k.free = make(model.Vector, len(k.p.Space.Names))
	k.sortKinds()
	k.improve()
	for i, next := range k.basis {
		k.add(next, int(k.count[i]+mathutil.Tiny))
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
				best = next
				ratio = worth / t.cost
				if ratio > goodEnough {
					break
				}
			}
		}
		if ratio == 0 || k.cost >= k.limit {
			break
		}
		k.add(best, max(1, k.times(best)))
	}
	return mathutil.CompareCosts(k.cost, k.limit) < 0 && !k.podsLeft()
}

func (k *Packing) podsLeft() bool {
	return slices.ContainsFunc(k.pods, func(l *portion) bool { return l.left > 0 })
}

// times returns how many nodes with the pattern the remaining pods fill.
func (k *Packing) times(next pattern) int {
	n := int32(math.MaxInt32)
	for _, l := range next.parts {
		n = min(n, k.pods[l.of].left/l.pods)
	}
	return int(n)
}

// add adds up to n nodes with the pattern, as long as there are stock and pods for them.
func (k *Packing) add(next pattern, n int) {
	for range n {
		pl := k.pool(next.kind)
		if pl == nil {
			return
		}
		h := model.NewHost(pl)
		copy(h.Free, next.room)
		for _, l := range next.parts {
			k.pods[l.of].put(h, l.pods)
		}
		if h.Pods == 0 {
			return
		}
		k.p.Buy(1, h)
		k.cost += h.Cost
		k.hosts = append(k.hosts, h)
	}
}

// put places up to n of the remaining pods on a node.
func (l *portion) put(h *model.Host, n int32) {
	n = min(n, l.left, model.FitCount(h.Free, l.demand))
	if n > 0 {
		l.left -= n
		h.Put(l.demand, n)
	}
}

// fillGaps places remaining pods on nodes with free room, as some patterns were not filled completely.
func (k *Packing) fillGaps() {
	for _, l := range k.pods {
		for _, h := range k.hosts {
			if l.left > 0 && k.fits(l, h) {
				l.put(h, l.left)
			}
		}
	}
}

// pool returns the pool for the next node of a kind, in the zone with fewest nodes; nil if there is no stock.
func (k *Packing) pool(t *kind) (best *model.Pool) {
	for _, pl := range t.pools {
		if k.p.Launchable(pl) > 0 && (best == nil || k.p.InZone[pl.Zone] < k.p.InZone[best.Zone]) {
			best = pl
		}
	}
	return best
}
