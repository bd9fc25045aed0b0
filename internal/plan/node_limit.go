package plan

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
	"github.com/drover-sh/drover/internal/plan/packers"
)

// Launched machines are not enlarged. Launching first would exceed the limit, and draining first would evict pods that have no place. With
// kube-scheduler, 15% of each node stay free if the limit leaves too few nodes for a second launch.

// Nodes are chosen by price, which may spend a limit on the number of machines on small ones. The methods in this file take larger nodes
// in place of those that the plan adds, for pods that such a limit leaves without a place.

// maxRefusals is how many hosts may fail to give way to a demand before it gives up.
const maxRefusals = 3

// putAtNodeLimit places the missing pods of d within w.
func (p *placer) putAtNodeLimit(d *model.Demand, w model.Where) {
	if p.Missing(d) <= 0 || w.Host != nil || d.Headroom > 0 || p.TallyOf(d).Doubts() {
		return
	}
	if !p.NodeLimitReached() || !slices.ContainsFunc(p.AddedHosts(), p.AtNodeLimit) || !p.inStock(d, w) {
		return
	}
	p.putOnLargerNodes(d, p.Missing(d), w)
	// Pods that no such node accepts need one of their own.
	mayGiveWay := func(h *model.Host) bool {
		return p.AtNodeLimit(h) && !packers.StaysAsItIs(p.Placement, h) && h.PodsOf(d) == 0
	}
	for refusals := 0; refusals < maxRefusals && p.Missing(d) > 0 && p.spendOnPut(); {
		hosts := model.Rank(p.AddedHosts(), mayGiveWay, (*model.Host).Worth, model.ByRank)
		if len(hosts) <= refusals {
			return
		}
		h := hosts[refusals].Host
		pack := func() bool { return p.takePlaceOf(h, d, w) }
		if !p.Improve(model.Revision{Removes: []*model.Host{h}, Pack: pack, Guards: []model.Guard{p.KeepsWidths(h.Loads)}}) {
			refusals++
		}
	}
}

// inStock reports whether a pod of d would get a new node if there were no limits.
func (p *placer) inStock(d *model.Demand, w model.Where) bool {
	for pl := range p.AcceptingPools(d) {
		if sh := pl.Shape; p.Stock[pl.Index] > 0 && w.Allows(sh) && p.RoomOnNew(sh, d, model.ForEmptyNode|model.BetweenPods) > 0 {
			return true
		}
	}
	return false
}

// spendOnPut accounts for a call of put, which examines each host several times.
func (p *placer) spendOnPut() bool { return p.enlarging.Spend(8 * (len(p.Hosts) + len(p.Pools))) }

// putOnLargerNodes places up to want pods, and returns how many. The hosts take turns, so that they stay of a similar size.
func (p *placer) putOnLargerNodes(d *model.Demand, want int32, w model.Where) (placed int32) {
	for before := int32(-1); placed > before; {
		before = placed
		for i := len(p.Machines); i < len(p.Hosts) && placed < want; i++ {
			placed += p.enlarge(i, d, want-placed, w)
		}
	}
	return placed
}

// enlarge replaces the added host with an index by a larger one, if room is what it lacks for a pod of d. It then places up to want pods, and
// returns how many.
func (p *placer) enlarge(i int, d *model.Demand, want int32, w model.Where) (placed int32) {
	h := p.Hosts[i]
	if h.Claimed() || !p.AtNodeLimit(h) || !w.Allows(h.Shape) || p.Room(h, d, model.BetweenPods) == 0 || p.Room(h, d, model.ForNewPods) > 0 {
		return 0
	}
	if !p.enlarging.Spend(len(p.Pools) + len(h.Loads)) {
		return 0
	}
	pack := func() bool {
		if !p.Substitute(i, largerPool(p.Placement, h, d)) {
			return false
		}
		p.spendOnPut()
		model.Assign(p.Placement, &p.Enlarged, true)
		placed = p.put(d, want, w)
		return true
	}
	p.Improve(model.Revision{Removes: []*model.Host{h}, Pack: pack, Better: model.Outcome.PlacesMore})
	return placed
}

// largerPool returns the cheapest pool for the pods of a leaving host and one more of d; nil if there is none.
func largerPool(p *model.Placement, h *model.Host, d *model.Demand) *model.Pool {
	node := h.Node
	node.Tier = 0 // a node of a lower tier is better than none
	draft := &model.Host{Node: node, Free: slices.Clone(h.Shape.Room)}
	for _, l := range h.Loads {
		draft.Put(l.Demand, l.Pods)
	}
	draft.Put(d, 1)
	pl := cheapestPool(p, draft, mathutil.MaxCost)
	if pl != nil && pl.Occupied != nil {
		return nil
	}
	return pl
}

// takePlaceOf launches a node for d instead of a leaving host, whose pods get room on the others. It reports whether that has worked.
func (p *placer) takePlaceOf(h *model.Host, d *model.Demand, w model.Where) bool {
	loads := p.Empty(h)
	p.DropEmpty()
	if p.put(d, p.Missing(d), w) == 0 {
		return false
	}
	for _, l := range loads {
		var within model.Where
		if l.Demand.TiedToDomain {
			within = l.Demand.DomainsOf(h, l.Demand.DomainKeys...)
		}
		p.spendOnPut()
		rest := l.Pods - p.put(l.Demand, l.Pods, within)
		if p.putOnLargerNodes(l.Demand, rest, within) < rest {
			return false
		}
	}
	p.putOnLargerNodes(d, p.Missing(d), w)
	return true
}

// limitReached returns the reason for pods of d that the limit with an index keeps from a node.
func (p *placer) limitReached(j int, d *model.Demand) string {
	l := &p.in.Limits[j]
	why := "limit reached: " + l.Text
	runs := func(n model.Node) bool { return n.Active() && n.Pool != nil && n.Pool.Uses[j] > 0 }
	if l.Unit == UnitMachines && l.Left < 1 && d.Headroom == 0 && slices.ContainsFunc(p.Machines, runs) {
		why += "; running nodes have used it up, and are not replaced by larger ones"
	}
	return why
}
