package plan

import (
	"slices"

	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// The functions in this file keep pods out of free room on nodes that they rank lower than a new one. model/preference.go defines the rank.

// putByRank is put without the free room that comes after a launch.
func (p *placer) putByRank(d *model.Demand, want int32, w model.Where) (placed int32) {
	best := p.BestRank(d, w)
	if !d.SpreadHard() {
		placed = p.fillAmong(d, want, w, func(h *model.Host) bool { return !h.Reclaiming() && h.Shape.Rank(d) >= best })
	}
	return placed + p.putAmong(d, want-placed, w, p.beforeLaunch(d, w))
}

// beforeLaunch returns whether the free room of a host comes before a launch for pods of d within w.
//
// The scheduler binds a pending pod to any node with room, so a launch beside a machine of a lower rank would be in vain. A pod that
// still runs is evicted only when its new node is Ready.
func (p *placer) beforeLaunch(d *model.Demand, w model.Where) func(*model.Host) bool {
	if !d.Ranked() {
		return model.EveryHost
	}
	best := p.BestRank(d, w)
	moves := p.onlyMoves(d)
	return func(h *model.Host) bool {
		switch {
		case h.Shape.Rank(d) >= best:
			return true
		case h.Added(): // it may have been added for these pods, in a domain that has no better node
			return h.Pods == 0 || h.PodsOf(d) > 0
		}
		return !moves || h.Machine.Running[d.ID] > 0
	}
}

// onlyMoves reports whether the pods of d that lack a place run on machines that are going.
func (p *placer) onlyMoves(d *model.Demand) bool {
	if d.Pending > 0 || !p.Surveyed() {
		return false
	}
	return slices.ContainsFunc(p.Replaced, func(m model.Machine) bool { return m.Running[d.ID] > 0 }) ||
		slices.ContainsFunc(p.Hosts[:len(p.Machines)], func(h *model.Host) bool { return h.Reclaiming() && h.Machine.Running[d.ID] > 0 })
}

// keepsRank reports whether pods of d rank a host at least as high as the one that they leave.
func keepsRank(h, from *model.Host, d *model.Demand) bool {
	return h.Shape == from.Shape || h.Shape.Rank(d) >= from.Shape.Rank(d)
}

// neededByRanks returns the retiring hosts that must get no taint, as it outweighs a preference. Further pods like theirs would go to a
// machine of a lower rank. A host whose pods fit on others is not needed.
func neededByRanks(p *model.Placement) (needed map[*model.Host]bool) {
	if !slices.ContainsFunc(p.Demands, (*model.Demand).Ranked) {
		return nil
	}
	machines := p.Hosts[:len(p.Machines)]
	shapes := map[*model.Class]*model.Shape{}
	for _, h := range machines {
		shapes[h.Shape.Class] = h.Shape
	}
	for _, h := range machines {
		outranks := func(d *model.Demand) bool {
			for _, sh := range shapes {
				if d.Ranked() && sh.AcceptsPods(d) && sh.Rank(d) < h.Shape.Rank(d) {
					return true
				}
			}
			return false
		}
		if retires(h) && !h.Fits && h.Has(outranks) {
			maputil.Put(&needed, h, true)
		}
	}
	return needed
}
