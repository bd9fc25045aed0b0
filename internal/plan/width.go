package plan

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/podspread"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// replaceWidths places the pods of machines that go, if their demand would otherwise lose a zone or its second node.
func replaceWidths(p *placer) {
	replace := func(m *model.Machine, own *model.Host) {
		for _, id := range mathutil.SortedKeys(m.Running) {
			if d := p.ByID[id]; d != nil && d.SpreadRules.Nodes && !d.Grouped() {
				replaceWidth(p, d, m, own)
			}
		}
	}
	for i := range p.Replaced {
		replace(&p.Replaced[i], nil)
	}
	for _, h := range p.Hosts[:len(p.Machines)] {
		if h.Reclaiming() {
			replace(h.Machine, h)
		}
	}
}

// replaceWidth is for the pods of one machine. own is its host if it may also stay, and else nil.
func replaceWidth(p *placer, d *model.Demand, m *model.Machine, own *model.Host) {
	// While the pods of a node move, their workload may be wider than it was. The drain keeps only the width that it has begun with.
	if own != nil && own.State() == model.StateReclaiming && p.Missing(d) == 0 {
		return
	}
	zone := m.Labels[corev1.LabelTopologyZone]
	zones, hosts := p.ZonesOf(d)
	if hosts > 1 && (zones.Has(zone) || !d.SpreadRules.Zones) {
		return
	}
	running := runningWidth(p.Placement, d)
	lacksZone := d.SpreadRules.Zones && !zones.Has(zone) && zones.Len() < running.Zones
	if !lacksZone && (hosts > 1 || running.Nodes < 2) {
		return
	}
	pack := func() bool {
		if p.Missing(d) == 0 && p.Surveyed() { // other pods have taken the place that the plan had
			places := p.HostsOf(d)
			if i := slices.IndexFunc(places, func(h *model.Host) bool { return p.Open(h, d) > 0 }); i >= 0 {
				p.Place(places[i], d, -1)
			}
		}
		pods := min(p.Missing(d), m.Running[d.ID])
		// Pods that run in one zone stay there. A node in another one would count for all spreads, also of pods that volumes tie to this one.
		if d.SpreadHard() && (running.Zones > 1 || len(d.Spreads) == 0) {
			pods = min(pods, 1) // the skew decides about the others
		}
		if lacksZone {
			p.put(d, pods, model.Where{}.With(corev1.LabelTopologyZone, zone))
		} else if pods > 0 {
			putApart(p, d, pods, own)
		}
		return true
	}
	before := podspread.Width{Zones: zones.Len(), Nodes: hosts}
	wider := func(model.Outcome) bool { return d.SpreadRules.Narrows(p.WidthOf(d), before) }
	p.Improve(model.Revision{Pack: pack, Better: wider})
}

// putApart places pods on a host that has none of their demand. own, unless it is nil, comes before a launch.
func putApart(p *placer, d *model.Demand, pods int32, own *model.Host) {
	usable := p.beforeLaunch(d, model.Where{})
	for _, h := range model.FullestFirst(p.Hosts, func(h *model.Host) bool { return !h.Reclaiming() && h.PodsOf(d) == 0 && usable(h) }) {
		if p.Room(h.Host, d, model.ForNewPods) > 0 && p.put(d, pods, model.Where{Host: h.Host}) > 0 {
			return
		}
	}
	if own != nil {
		p.put(d, pods, model.Where{Host: own})
	} else if len(d.Spreads) == 0 {
		p.launch(d, pods, model.Where{})
	}
}

// runningWidth returns the width that the survey shows.
func runningWidth(p *model.Placement, d *model.Demand) podspread.Width {
	zones := sets.New[string]()
	nodes := 0
	for m := range p.AllMachines() {
		if m.Running[d.ID] > 0 {
			zones.Insert(m.Labels[corev1.LabelTopologyZone])
			nodes++
		}
	}
	return podspread.Width{Zones: zones.Len(), Nodes: nodes}
}

// neededBySpreads returns the retiring hosts that must get no taint, as it outweighs a spread. Without them, new pods of a demand would find
// room in fewer zones, or on a single node.
func neededBySpreads(p *model.Placement) map[*model.Host]bool {
	services := needsOfRetiringServices(p)
	asksToBeApart := func(d *model.Demand) bool { return d.SpreadRules.Nodes || services[d.ID] }
	if !slices.ContainsFunc(p.Hosts, retires) || !slices.ContainsFunc(p.Demands, asksToBeApart) {
		return nil
	}
	r := newSpreadRoom(p)
	needed := map[*model.Host]bool{}
	for _, d := range p.Demands {
		if asksToBeApart(d) {
			r.markNeeded(d, needed)
		}
	}
	return needed
}

// spreadRoom has the Active hosts in the order in which spreads count on them: those that stay come first, and then the fullest.
type spreadRoom struct {
	*model.Placement
	usable []*model.Host
	// free is the room of each of them, with its spare room.
	free []model.Vector
	// position is the index in usable, by Machine.Index. has is set for the hosts with pods of the demand that is examined.
	position []int
	has      []*model.Demand
	zones    sets.Set[int]
}

func newSpreadRoom(p *model.Placement) spreadRoom {
	r := spreadRoom{Placement: p, position: make([]int, len(p.Machines)), zones: sets.New[int]()}
	r.usable = slices.DeleteFunc(slices.Clone(p.Hosts), func(h *model.Host) bool { return !h.Active() })
	slices.SortFunc(r.usable, func(a, b *model.Host) int {
		return cmp.Or(mathutil.TrueFirst(retires(b), retires(a)), cmp.Compare(b.Pods, a.Pods), model.InPlanOrder(a, b))
	})
	r.has = make([]*model.Demand, len(r.usable))
	r.free = make([]model.Vector, len(r.usable))
	for i, h := range r.usable {
		r.free[i] = h.FreeWithSpareRoom()
		r.position[h.Machine.Index] = i
		r.zones.Insert(h.Zone)
	}
	return r
}

// markNeeded marks the hosts up to the one with which new pods of d have room on two nodes, and in each zone if they ask for that.
// A zone with at most one pod of d needs two such hosts. Another pod may take the room of the first, and d would then lose the zone.
func (r spreadRoom) markNeeded(d *model.Demand, needed map[*model.Host]bool) {
	running := map[int]int32{} // by zone
	for h := range r.PlacesOf(d) {
		if !h.Active() {
			continue
		}
		r.has[r.position[h.Machine.Index]] = d
		if d.SpreadRules.Zones {
			running[h.Zone] += h.Machine.Running[d.ID]
		}
	}
	var zones, zonesWithRoom []int
	hosts := 0
	for i, h := range r.usable {
		if r.has[i] != d && model.FitCount(r.free[i], d) == 0 {
			continue
		}
		if !d.SpreadRules.Nodes && retires(h) && r.has[i] != d {
			continue // a service without a rule keeps its own nodes, and gets no others
		}
		widens := hosts < 2 || (d.SpreadRules.Zones && !slices.Contains(zones, h.Zone))
		if !widens || !h.Shape.AcceptsPods(d) {
			continue
		}
		if retires(h) {
			needed[h] = true
		}
		// A full host has room again during a rollout.
		room := model.FitCount(r.free[i], d) > 0 || (h.Machine.Surveyed && h.PodsOf(d) > h.Machine.Running[d.ID])
		if room && !h.Leaving && !h.Unschedulable() {
			if running[h.Zone] > 1 || slices.Contains(zonesWithRoom, h.Zone) {
				zones = model.Including(zones, h.Zone)
			}
			zonesWithRoom = model.Including(zonesWithRoom, h.Zone)
			hosts++
		}
		if hosts >= 2 && (!d.SpreadRules.Zones || len(zones) == r.zones.Len()) {
			return
		}
	}
}
