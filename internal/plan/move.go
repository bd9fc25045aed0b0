package plan

import (
	"cmp"
	"iter"
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/plan/alternatives"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// minExchange is the least part of a machine's cost that has to be saved if new machines replace it.
const minExchange = 0.1

// leastSavingOf is how much moving the host's pods has to save per hour.
func leastSavingOf(h *model.Host) float64 { return max(leastShare(h)*h.Cost, h.Toll) }

func leastShare(h *model.Host) float64 {
	if h.Spot() {
		return alternatives.MinSpotExchange
	}
	return minExchange
}

// mover moves all pods off machines.
type mover struct {
	*placer
	// to are the hosts at the beginning, in the order in which they get pods.
	to []model.Ranked
	// free has at least their free room, so no host that stays may lose pods while the mover is used.
	free model.RoomTree
	// visited are the indexes of hosts that the last move has examined. Their entries in free are set when the next move begins,
	// so a move may be undone only until then.
	visited []int
	// firstRoom has, by Demand.Index, an index in to before which no host has the resources for a pod. Only moves without launches use it.
	firstRoom []int
}

func newMover(p *placer) *mover {
	m := &mover{placer: p, to: model.FullestFirst(p.Hosts, model.EveryHost), free: model.NewRoomTree(len(p.Hosts), len(p.Space.Names)),
		firstRoom: make([]int, len(p.Demands))}
	for i, h := range m.to {
		m.free.Set(i, h.Host)
	}
	return m
}

// vacate moves all pods off a host, marks it as leaving, and reports whether it has. It does nothing if the pods do not fit on others in
// the domains that they may use, if that saves too little, or if a guard refuses it. If launch is set, it also adds nodes for them.
func (m *mover) vacate(from *model.Host, launch bool, guards ...model.Guard) bool {
	for _, i := range m.visited {
		m.free.Set(i, m.to[i].Host)
	}
	m.visited = m.visited[:0]
	if !m.Spend(len(from.Loads)) {
		return false
	}
	if !launch && from.Has(func(d *model.Demand) bool { return !m.hasResourcesFor(d, from) }) {
		from.SortLoadsAsAfterFailedMove()
		return false
	}
	loads := slices.Clone(from.Loads)
	slices.SortFunc(loads, model.ByDemand)
	always := []model.Guard{alternatives.KeepsSpotApart(m.Placement, from, loads), m.KeepsWidths(loads), m.KeepsServices, alternatives.KeepsSaving(m.Placement, from)}
	return m.Improve(model.Revision{
		Removes: []*model.Host{from},
		Pack:    func() bool { return m.moveAll(from, loads, launch) },
		Better:  m.pays(from, m.PriceFor(from.Cost, from.Shape, loads...)),
		Guards:  append(always, guards...),
	})
}

// hasResourcesFor reports whether any host but from has the resources for a pod of d. In a full cluster, that ends most moves before they
// begin. Free room only shrinks between the moves, so each call goes on where the last one has found some.
func (m *mover) hasResourcesFor(d *model.Demand, from *model.Host) bool {
	fits := func(h *model.Host) bool { return !h.Reclaiming() && model.FitCount(h.Free, d) > 0 }
	next := func(start int) int {
		i := start
		for i < len(m.to) && !fits(m.to[i].Host) {
			i = m.free.Next(i+1, d.Request)
		}
		return i
	}
	i := next(m.firstRoom[d.Index])
	m.firstRoom[d.Index] = i
	if i < len(m.to) && m.to[i].Host == from {
		i = next(i + 1)
	}
	return i < len(m.to) || slices.ContainsFunc(m.Static, fits)
}

// supposeVacated calls look after the pods of the sources have moved to free room as far as possible, and then undoes it all. They do not get
// the room for the pods of the earlier machines.
func (p *placer) supposeVacated(earlier []*model.Host, sources []model.Ranked, look func()) {
	p.Suppose(func() {
		for _, h := range earlier {
			model.Assign(p.Placement, &h.Leaving, true)
		}
		m := newMover(p)
		for _, h := range earlier {
			m.setRoomAside(h)
		}
		for _, h := range sources {
			m.vacate(h.Host, false)
		}
		look()
	})
}

// setRoomAside takes the resources of a host's pods from the hosts that would get one of them. It is an estimate that takes far less time than
// a move: it divides pods, and ignores the rules between them.
func (m *mover) setRoomAside(from *model.Host) {
	d := slices.MinFunc(from.Loads, model.ByDemand).Demand
	needed := make(model.Vector, len(from.Free))
	for _, l := range from.Loads {
		model.Take(needed, l.Demand, -l.Pods)
	}
	left := 1.0
	for i := m.free.Next(0, d.Request); i < len(m.to) && left > 0; i = m.free.Next(i+1, d.Request) {
		h := m.to[i].Host
		if takesPodsOf(h, from, d) && h.Shape.AcceptsPods(d) {
			part := min(left, needed.PartWithin(h.Free))
			m.SetAside(h, part, needed)
			m.free.Set(i, h)
			left -= part
		}
	}
}

// moveAll moves the loads off a host, and reports whether all pods have a place. It gives up when the new nodes cost too much for a saving.
func (m *mover) moveAll(from *model.Host, loads []model.Load, launch bool) bool {
	for _, l := range loads {
		m.Place(from, l.Demand, -l.Pods)
	}
	before := len(m.Hosts)
	placed := m.moveReplicas(from, loads)
	for _, l := range loads {
		l.Pods -= placed[l.Demand]
		move := m.move
		if l.Demand.SpreadHard() {
			move = m.moveSpread
		}
		if l.Demand.Unit.SameHost || move(from, l, launch) > 0 {
			return false
		}
		if launched := m.Hosts[before:]; from.Cost-model.TotalCost(launched) < leastSavingOf(from) {
			return false
		}
	}
	return !launch || m.launchForReplicas(from, m.Hosts[before:])
}

// pays returns the test of whether a move saves enough of the host's cost before. It sets the host's Saving.
func (m *mover) pays(from *model.Host, before float64) func(model.Outcome) bool {
	room := m.RoomWorth(model.AllLater, from)
	return func(o model.Outcome) bool {
		after := model.TotalCost(o.Reused()) + costOfSuccessors(m.Placement, room, o.Launched())
		model.Assign(m.Placement, &from.Saving, before-after)
		return from.Saving >= leastSavingOf(from)
	}
}

// vacateWithSpareNodes is vacate with launches, and with n more nodes like the cheapest of them that has several pods. Each gets one pod.
func (m *mover) vacateWithSpareNodes(from *model.Host, n int, guards ...model.Guard) bool {
	before := len(m.Hosts)
	pack := func() bool {
		if !m.vacate(from, true) {
			return false
		}
		for range n {
			shared := slices.DeleteFunc(slices.Clone(m.Hosts[before:]), func(h *model.Host) bool { return h.Pods < 2 || m.Launchable(h.Pool) == 0 })
			if len(shared) == 0 {
				return false
			}
			h := slices.MinFunc(shared, func(a, b *model.Host) int { return cmp.Compare(a.Cost, b.Cost) })
			d := h.Loads[0].Demand
			m.Place(h, d, -1)
			m.Place(m.Add(h.Pool), d, 1)
		}
		return true
	}
	guards = append([]model.Guard{alternatives.KeepsSaving(m.Placement, from)}, guards...)
	return m.Improve(model.Revision{Pack: pack, Better: m.pays(from, from.Cost), Guards: guards})
}

// move places a load that has left a host. It returns how many pods have no place.
func (m *mover) move(from *model.Host, l model.Load, launch bool) (rest int32) {
	w := l.Demand.DomainsOf(from)
	if zone := from.ZoneName(); l.Demand.SpreadRules.Zones && m.TallyOf(l.Demand).Counts[corev1.LabelTopologyZone][zone] == 0 {
		w = w.With(corev1.LabelTopologyZone, zone) // the scheduler prefers the zone for all of them
	}
	w.Tier = from.Tier
	rest = m.moveToFreeRoom(from, l, w)
	if rest > 0 && launch && m.Effort > 0 {
		rest -= m.launch(l.Demand, rest, w)
	}
	return rest
}

// moveSpread is move for pods with hard spread constraints. A drained node counts for these until it is gone, unless they honor taints.
func (m *mover) moveSpread(from *model.Host, l model.Load, launch bool) (rest int32) {
	if !m.Spend(1 + m.CountHosts(l.Demand)) {
		return l.Pods
	}
	w := l.Demand.DomainsOf(from)
	w.Tier = from.Tier
	k := newDealer(m.placer, l.Demand, w, func(h *model.Host) bool { return takesPodsOf(h, from, l.Demand) })
	k.offerHosts(m.staticTargets(from, l.Demand))
	counted := k.byHost != nil && !k.byHost.HonorTaints
	if counted && k.byHost.Self && !launch {
		return l.Pods - k.dealAsDrained(from, l.Pods)
	}
	if counted {
		k.byHost.AddHost(from)
	}
	// With more pods than the skew by host name, one node would become several. exchange is cheaper.
	if launch && (k.byHost == nil || l.Pods <= k.byHost.MaxSkew || m.blocksExchange(l)) {
		k.offerPools(l.Pods, false)
	}
	before := m.TallyOf(l.Demand).Placed
	k.deal(l.Pods)
	k.launch()
	return l.Pods - (m.TallyOf(l.Demand).Placed - before)
}

// takesPodsOf reports whether moving pods to the host can save anything. An empty host would be reclaimed, so it has to be cheaper.
// Pods do not move to a node of a lower rank, to a new node of a lower tier, or from a prepaid node to one that is billed.
func takesPodsOf(h *model.Host, from *model.Host, d *model.Demand) bool {
	if (h.Added() && h.Tier < from.Tier) || (from.Prepaid && !h.Prepaid) {
		return false
	}
	return !h.Reclaiming() && !h.Busy && (h.Pods > 0 || h.Cost < from.Cost) && keepsRank(h, from, d)
}

// moveToFreeRoom places the load on hosts within w, the static ones first. It returns how many pods have no room.
func (m *mover) moveToFreeRoom(from *model.Host, l model.Load, w model.Where) (rest int32) {
	rest = l.Pods
	if rest == 0 {
		return 0
	}
	for h := range m.targets(from, l.Demand) {
		if n := min(rest, m.Room(h, l.Demand, model.ForNewPods)); n > 0 && w.Allows(h.Shape) {
			m.Place(h, l.Demand, n)
			rest -= n
		}
		if rest == 0 {
			break
		}
	}
	return rest
}

// targets returns the hosts that may get pods of d from a host, the static ones first, while the effort lasts.
func (m *mover) targets(from *model.Host, d *model.Demand) iter.Seq[*model.Host] {
	return func(yield func(*model.Host) bool) {
		for _, h := range m.staticTargets(from, d) {
			if !m.Spend(1) || !yield(h) {
				return
			}
		}
		for i := 0; ; i++ {
			if i < len(m.to) {
				i = m.free.Next(i, d.Request)
			}
			if i == len(m.Hosts) || !m.Spend(1) {
				return
			}
			h := m.Hosts[i]
			if i < len(m.to) { // the remaining hosts were added later
				h = m.to[i].Host
				m.visited = append(m.visited, i)
			}
			if takesPodsOf(h, from, d) && !yield(h) {
				return
			}
		}
	}
}

// exchange moves all pods of a host to one cheaper new node, if there is one, and marks it as leaving. This does not change
// how evenly pods are spread over nodes.
func (m *mover) exchange(from *model.Host, guards ...model.Guard) bool {
	if !m.Spend(len(from.Loads)) || slices.ContainsFunc(from.Loads, m.blocksExchange) {
		return false
	}
	if from.Has((*model.Demand).JoinsByHost) { // the pods that they need may have left
		guards = append([]model.Guard{m.KeepsRulesBetweenPods()}, guards...)
	}
	guards = append([]model.Guard{m.KeepsServices, alternatives.KeepsSaving(m.Placement, from)}, guards...)
	limit := from.Cost - leastSavingOf(from)
	pack := func() bool {
		pl := cheaperPool(m.Placement, from, limit)
		if pl != nil {
			m.PlaceLoads(m.Add(pl), m.Empty(from))
		}
		return pl != nil
	}
	return m.Improve(model.Revision{Removes: []*model.Host{from}, Pack: pack, Better: m.pays(from, from.Cost), Guards: guards})
}

// blocksExchange reports whether a hard spread by host name keeps the pods from moving to one node. They move one by one, and only the last one
// may wait until the old node is gone. Before that, the new node has all but one, and the old node one.
func (m *mover) blocksExchange(l model.Load) bool {
	if l.Demand.HostSpread == nil {
		return false
	}
	m.Spend(1 + m.CountHosts(l.Demand))
	return slices.ContainsFunc(m.NewSkews(l.Demand), func(k *model.Skew) bool {
		return k.Key == model.HostnameKey && (l.Pods-k.Least() > k.MaxSkew || (!k.HonorTaints && l.Pods-2 > k.MaxSkew))
	})
}

// cheaperPool returns the pool with the cheapest nodes that can run the pods of h in the same domains; nil if none costs
// less than h and at most limit.
func cheaperPool(p *model.Placement, h *model.Host, limit float64) *model.Pool {
	if pl := cheapestPool(p, h, limit); pl != nil && p.QuoteFor(pl.Cost, pl.Shape, h.Loads...).Compare(p.QuoteFor(h.Cost, h.Shape, h.Loads...)) < 0 {
		return pl
	}
	return nil
}

// cheapestPool is cheaperPool, whatever h costs. It returns the highest ranks and tier. The tier is at least that of h.
// For a machine, both are at least what all its pods would get now.
func cheapestPool(p *model.Placement, h *model.Host, limit float64) (best *model.Pool) {
	var least model.Quote
	var shortfall int64
	leastRanks := map[*model.Demand]int{}
	priority := int32(math.MinInt32)
	for _, l := range h.Loads {
		priority = max(priority, l.Demand.Profile.Priority)
	}
	tier := h.Tier
	needed := h.Needed()
	if !h.Added() {
		tier = p.Tiers - 1
		for _, l := range h.Loads {
			tier = min(tier, p.TierFor(h, l))
			if l.Demand.Ranked() {
				leastRanks[l.Demand] = l.Demand.RankIn(p.MatchFor(h, l))
			}
		}
	}
	for pl := range p.LaunchablePools(h.Loads...) {
		if pl.Cost > limit || pl.Tier < tier || !needed.Within(pl.Shape.Capacity) || !pl.Open(priority) {
			continue
		}
		quote := p.QuoteFor(pl.Cost, pl.Shape, h.Loads...)
		short := model.Shortfall(pl, h.Loads...)
		if best != nil && cmp.Or(cmp.Compare(short, shortfall), best.Tier-pl.Tier, quote.Compare(least),
			mathutil.TrueFirst(pl.Zone == h.Zone, best.Zone == h.Zone)) >= 0 {
			continue
		}
		tooLow := func(d *model.Demand) bool { return d.Ranked() && pl.Shape.Rank(d) < leastRanks[d] }
		if !h.Has(tooLow) && p.Carries(pl.Shape, h) && p.ExpectsAll(pl, h) {
			best = pl
			least = quote
			shortfall = short
		}
	}
	return best
}
