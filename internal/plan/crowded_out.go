package plan

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/model"
)

// The scheduler does not put all evicted pods where a saving has planned them, so a few later ones may have no room left. They would keep a
// machine that the saving removes, however large it is. The functions in this file give them a new node if that costs far less.

// serveDuringSaving is serveSparing, but pods that were crowded out get a far too expensive machine only if no node can be launched.
func (p *planner) serveDuringSaving() {
	left := crowdedOut(p.placer)
	if len(left) == 0 {
		serveSparing(p)
		return
	}
	going := slices.DeleteFunc(tooExpensive(p.placer, left), func(h *model.Host) bool { return !h.Reclaiming() })
	for _, h := range going {
		model.Assign(p.Placement, &h.StaysEmpty, true)
	}
	serveSparing(p)
	for _, h := range going {
		model.Assign(p.Placement, &h.StaysEmpty, false)
	}
	if len(going) == 0 {
		return
	}
	for _, l := range left {
		p.launchedForMoves = model.Including(p.launchedForMoves, l.Demand)
	}
	if p.AllMissing() > 0 {
		serveSparing(p)
	}
}

// crowdedOut returns the pods that have no room on the machines that stay. It returns none if a pod with rules lacks a place,
// too, or if the scheduler ignores plans, as it could then misuse each further node. With Occupied, a launch could take another cluster's machine.
func crowdedOut(p *placer) (left []model.Load) {
	if p.IgnoresPlans || len(p.in.Occupied) > 0 || !slices.ContainsFunc(p.Hosts, (*model.Host).Vacating) || !p.Surveyed() {
		return nil
	}
	var missing []*model.Demand
	for _, u := range p.Units {
		for _, d := range u.Demands {
			if d.Headroom == 0 && p.Missing(d) > 0 {
				missing = append(missing, d)
			}
		}
	}
	if slices.ContainsFunc(missing, func(d *model.Demand) bool { return !p.Interchangeable(d) }) {
		return nil
	}
	p.Suppose(func() {
		for _, d := range missing {
			p.fill(d, p.Missing(d), model.Where{})
			if p.Missing(d) > 0 {
				left = append(left, model.Load{Demand: d, Pods: p.Missing(d)})
			}
		}
	})
	return left
}
