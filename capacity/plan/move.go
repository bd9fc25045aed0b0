package plan

import (
	"cmp"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// minExchange is the least part of a machine's cost that has to be saved if new machines replace it.
const minExchange = 0.1

// leastSavingOf is how much moving the host's pods has to save per hour.
func leastSavingOf(h *host) float64 { return max(leastShare(h)*h.cost, h.toll) }

func leastShare(h *host) float64 {
	if h.spot() && !h.added() {
		return minSpotExchange
	}
	return minExchange
}

// mover moves all pods off hosts.
type mover struct {
	*placer
	// to are the hosts at the beginning, in the order in which they get pods.
	to []ranked
	// free has at least their free room, so no host that stays may lose pods while the mover is used.
	free roomTree
	// visited are the indexes of hosts that the last move has examined. Their entries in free are set when the next move begins,
	// so a move may be undone only until then.
	visited []int
}

func newMover(p *placer) *mover {
	m := &mover{placer: p, to: fullestFirst(p.hosts, everyHost), free: newRoomTree(len(p.hosts), len(p.space.names))}
	for i, h := range m.to {
		m.free.set(i, h.host)
	}
	return m
}

// vacate moves all pods off a host, marks it as leaving, and reports whether it has. It does nothing if the pods do not fit on others in
// the domains that they may use, if that saves too little, or if a guard refuses it. If launch is set, it also adds nodes for them.
func (m *mover) vacate(from *host, launch bool, guards ...guard) bool {
	for _, i := range m.visited {
		m.free.set(i, m.to[i].host)
	}
	m.visited = m.visited[:0]
	if !m.spend(len(from.loads)) {
		return false
	}
	loads := slices.SortedFunc(slices.Values(from.loads), byDemand)
	keepsSpreads := m.keepsWidths
	if from.added() && len(m.replaced) == 0 {
		keepsSpreads = m.keepsCheapSpreads
	}
	return m.improve(revision{
		removes: []*host{from},
		pack:    func() bool { return m.moveAll(from, loads, launch) },
		better:  func(o outcome) bool { return m.saving(from, loads, o) >= leastSavingOf(from) },
		guards:  append([]guard{keepsSpotApart(m.placement, from, loads), keepsSpreads(loads)}, guards...),
	})
}

// supposeVacated calls look after the pods of the sources have moved to free room as far as possible, and then undoes it all.
func (p *placer) supposeVacated(sources []ranked, look func()) {
	p.suppose(func() {
		m := newMover(p)
		for _, h := range sources {
			m.vacate(h.host, false)
		}
		look()
	})
}

// moveAll moves the loads off a host, and reports whether all pods have a place.
func (m *mover) moveAll(from *host, loads []load, launch bool) bool {
	for _, l := range loads {
		m.place(from, l.demand, -l.pods)
	}
	for _, l := range loads {
		move := m.move
		if l.demand.spreadHard() {
			move = m.moveSpread
		}
		if l.demand.unit.sameHost || move(from, l, launch) > 0 {
			return false
		}
	}
	return true
}

// saving returns how much less the loads cost per hour after they have left a host.
func (m *mover) saving(from *host, loads []load, o outcome) float64 {
	saved := m.priceFor(from.cost, from.shape, loads...) - totalCost(o.reused())
	launched := o.launched()
	for _, h := range launched {
		saved -= h.cost
	}
	return saved - minValuesCost(m.placement, launched...)
}

// vacateWithSpareNodes is vacate with launches, and with n more nodes like the cheapest of them that has several pods. Each gets one pod.
func (m *mover) vacateWithSpareNodes(from *host, n int, guards ...guard) bool {
	before := len(m.hosts)
	pack := func() bool {
		if !m.vacate(from, true) {
			return false
		}
		for range n {
			shared := slices.DeleteFunc(slices.Clone(m.hosts[before:]), func(h *host) bool { return h.pods < 2 || m.launchable(h.pool) == 0 })
			if len(shared) == 0 {
				return false
			}
			h := slices.MinFunc(shared, func(a, b *host) int { return cmp.Compare(a.cost, b.cost) })
			d := h.loads[0].demand
			m.place(h, d, -1)
			m.place(m.add(h.pool), d, 1)
		}
		return true
	}
	saves := func(o outcome) bool { return totalCost(o.launched()) <= from.cost-leastSavingOf(from) }
	return m.improve(revision{pack: pack, better: saves, guards: guards})
}

// move places a load that has left a host. It returns how many pods have no place.
func (m *mover) move(from *host, l load, launch bool) (rest int32) {
	w := l.demand.domainsOf(from)
	if zone := from.zoneName(); l.demand.wish.Zones && !from.added() && m.of(l.demand).counts[corev1.LabelTopologyZone][zone] == 0 {
		w = w.with(corev1.LabelTopologyZone, zone) // the scheduler prefers the zone for all of them
	}
	w.tier = from.tier
	rest = m.moveToFreeRoom(from, l, w)
	if rest > 0 && launch && m.effort > 0 {
		rest -= m.launch(l.demand, rest, w)
	}
	return rest
}

// moveSpread is move for pods with hard spread constraints. A drained node counts for these until it is gone, with no pods. The pods
// of an added host stay in their domains, as these were chosen for the constraints.
func (m *mover) moveSpread(from *host, l load, launch bool) (rest int32) {
	if !m.spend(len(m.hosts)) {
		return l.pods
	}
	var keys []string
	if from.added() {
		keys = l.demand.domainKeys
	}
	w := l.demand.domainsOf(from, keys...)
	w.tier = from.tier
	k := newDealer(m.placer, l.demand, w, func(h *host) bool { return takesPodsOf(h, from) })
	if k.byHost != nil && !from.added() {
		k.byHost.hosts = append(k.byHost.hosts, from)
		k.byHost.setFloor()
	}
	// With more pods than the skew by host name, one node would become several. exchange is cheaper.
	if launch && (k.byHost == nil || l.pods <= k.byHost.MaxSkew || m.blocksExchange(l)) {
		k.offerPools(l.pods, false)
	}
	before := m.of(l.demand).placed
	k.deal(l.pods)
	k.launch()
	return l.pods - (m.of(l.demand).placed - before)
}

// takesPodsOf reports whether moving pods to the host can save anything. An empty host would be reclaimed, so it has to be cheaper.
// Pods do not move to a new node of a lower tier, or from a prepaid node to one that is billed.
func takesPodsOf(h *host, from *host) bool {
	if h.added() && h.tier < from.tier || from.prepaid && !h.prepaid {
		return false
	}
	return !h.reclaiming() && !h.busy && (h.pods > 0 || h.cost < from.cost)
}

// moveToFreeRoom places the load on hosts within w. It returns how many pods have no room.
func (m *mover) moveToFreeRoom(from *host, l load, w where) (rest int32) {
	rest = l.pods
	for i := 0; rest > 0; i++ {
		if i < len(m.to) {
			next := m.free.next(i, l.demand.request)
			m.effort, i = m.effort-(next-i), next
		}
		if i == len(m.hosts) || !m.spend(1) {
			break
		}
		h := m.hosts[i]
		if i < len(m.to) { // the remaining hosts were added later
			h, m.visited = m.to[i].host, append(m.visited, i)
		}
		n := min(rest, m.room(h, l.demand, forNewPods))
		if n == 0 || !takesPodsOf(h, from) || !w.allows(h.shape) {
			continue
		}
		m.place(h, l.demand, n)
		rest -= n
	}
	return rest
}

// exchange moves all pods of a host to one cheaper new node, if there is one, and marks it as leaving. This does not change
// how evenly pods are spread over nodes.
func (m *mover) exchange(from *host, guards ...guard) bool {
	if slices.ContainsFunc(from.loads, m.blocksExchange) {
		return false
	}
	limit := from.cost - leastSavingOf(from)
	pack := func() bool {
		pl := cheaperPool(m.placement, from, limit)
		if pl != nil {
			m.placeLoads(m.add(pl), m.empty(from))
		}
		return pl != nil
	}
	saves := func(o outcome) bool {
		launched := o.launched()
		return totalCost(launched)+minValuesCost(m.placement, launched...) <= limit
	}
	return m.improve(revision{removes: []*host{from}, pack: pack, better: saves, guards: guards})
}

// blocksExchange reports whether a hard spread by host name keeps the pods from moving to one node. They move one by one, and only the last one
// may wait until the old node is gone. Before that, the new node has all but one, and the old node one.
func (m *mover) blocksExchange(l load) bool {
	return slices.ContainsFunc(m.newSkews(l.demand), func(k *skew) bool {
		return k.key == hostnameKey && (l.pods-k.least() > k.MaxSkew || !k.HonorTaints && l.pods-2 > k.MaxSkew)
	})
}

// cheaperPool returns the pool with the cheapest nodes that can run the pods of h in the same domains; nil if none costs
// less than h and at most limit.
func cheaperPool(p *placement, h *host, limit float64) *pool {
	if pl := cheapestPool(p, h, limit); pl != nil && p.priceFor(pl.cost, pl.shape, h.loads...) < p.priceFor(h.cost, h.shape, h.loads...) {
		return pl
	}
	return nil
}

// cheapestPool is cheaperPool, whatever h costs. The tier is at least that of h. For a machine, it is at least one that all its pods would get now.
func cheapestPool(p *placement, h *host, limit float64) (best *pool) {
	least, priority := math.Inf(1), int32(math.MinInt32)
	for _, l := range h.loads {
		priority = max(priority, l.demand.Profile.Priority)
	}
	tier, needed := h.tier, h.needed()
	if !h.added() {
		tier = p.tiers - 1
		for _, l := range h.loads {
			tier = min(tier, p.tierFor(h, l))
		}
	}
	for pl := range p.launchablePools(h.loads...) {
		if pl.cost > limit || pl.tier < tier || !needed.within(pl.shape.capacity) || !pl.open(priority) {
			continue
		}
		if c := p.priceFor(pl.cost, pl.shape, h.loads...); (pl.tier > tier || c < least || c == least && pl.zone == h.zone && best.zone != h.zone) && p.carries(pl.shape, h) && p.expectsAll(pl, h) {
			best, least, tier = pl, c, pl.tier
		}
	}
	return best
}
