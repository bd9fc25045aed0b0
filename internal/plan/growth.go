package plan

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/model"
)

// A plan has the pods where they will be after all drains. But the scheduler judges a pending pod's hard spread by where the others run now,
// and a drain evicts no pod while its workload lacks one. So the two could wait for each other. The methods in this file prevent that.

// serveBeforeDrains gives pending pods places that their spreads allow before any further eviction.
func (p *planner) serveBeforeDrains() {
	draining := len(p.Replaced) > 0 || slices.ContainsFunc(p.Hosts, (*model.Host).Vacating)
	if !draining || !p.Surveyed() {
		return
	}
	for _, d := range p.Demands {
		if !d.SpreadHard() || d.Pending == 0 || d.Unit.Gang() {
			continue
		}
		exchanged := p.Try(func() bool { return p.exchangePlaces(d) })
		if exchanged {
			p.DropEmpty()
		}
	}
}

// exchangePlaces exchanges open places of d for others, if too few of them can be taken now. It reports whether it has.
func (p *planner) exchangePlaces(d *model.Demand) bool {
	placed := p.TallyOf(d).Placed
	var open []model.HostLoad
	for _, h := range p.HostsOf(d) {
		if n := p.Open(h, d); n > 0 && !h.Reclaiming() {
			open = append(open, model.HostLoad{Host: h, Load: model.Load{Demand: d, Pods: n}})
			p.Place(h, d, -n)
		}
	}
	model.Assign(p.Placement, &p.BeforeDrains, true)
	waiting := min(d.Pending, placed-p.TallyOf(d).Placed)
	waiting -= p.takeAllowed(d, open, waiting)
	if p.put(d, waiting, model.Where{}) == 0 {
		return false
	}
	model.Assign(p.Placement, &p.BeforeDrains, false)
	for _, e := range open {
		p.Place(e.Host, d, min(e.Pods, placed-p.TallyOf(d).Placed, p.Room(e.Host, d, model.ForRunningPods)))
	}
	return true
}

// takeAllowed places up to want pods on those of the places that the spreads allow, and returns how many. It subtracts them from the places.
func (p *planner) takeAllowed(d *model.Demand, places []model.HostLoad, want int32) (taken int32) {
	skews := p.NewSkews(d)
	allowed := func(e model.HostLoad) bool { return e.Pods > 0 && p.Room(e.Host, d, model.CheckSpread, skews...) > 0 }
	for ; taken < want; taken++ {
		p.Visits -= len(places)
		i := slices.IndexFunc(places, allowed)
		if i < 0 {
			break
		}
		places[i].Pods--
		p.Place(places[i].Host, d, 1)
		model.Follow(skews, model.HostLoad{Host: places[i].Host, Load: model.Load{Demand: d, Pods: 1}})
	}
	return taken
}
