package plan

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity/plan/internal/arith"
	"github.com/drover-sh/drover/capacity/plan/internal/model"
	"github.com/drover-sh/drover/internal/model/apart"
)

// replaceWidths places the pods of machines that go, if their demand would otherwise lose a zone or its second node.
func replaceWidths(p *placer) {
	replace := func(m *model.Machine, own *model.Host) {
		for _, id := range arith.SortedKeys(m.Running) {
			if d := p.ByID[id]; d != nil && d.Wish.Nodes && !d.Grouped() {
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
	if hosts > 1 && (zones.Has(zone) || !d.Wish.Zones) {
		return
	}
	running := runningWidth(p.Placement, d)
	lacksZone := d.Wish.Zones && !zones.Has(zone) && zones.Len() < running.Zones
	if !lacksZone && (hosts > 1 || running.Nodes < 2) {
		return
	}
	pack := func() bool {
		if p.Missing(d) == 0 && p.Surveyed() { // other pods have taken the place that the plan had
			if i := slices.IndexFunc(p.Hosts, func(h *model.Host) bool { return p.Open(h, d) > 0 }); i >= 0 {
				p.Place(p.Hosts[i], d, -1)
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
	before := apart.Width{Zones: zones.Len(), Nodes: hosts}
	wider := func(model.Outcome) bool { return d.Wish.Narrows(p.WidthOf(d), before) }
	p.Improve(model.Revision{Pack: pack, Better: wider})
}

// putApart places pods on a host that has none of their demand. own, unless it is nil, comes before a launch.
func putApart(p *placer, d *model.Demand, pods int32, own *model.Host) {
	for _, h := range model.FullestFirst(p.Hosts, func(h *model.Host) bool { return !h.Reclaiming() && h.PodsOf(d) == 0 }) {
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
func runningWidth(p *model.Placement, d *model.Demand) apart.Width {
	zones, nodes := sets.New[string](), 0
	for m := range p.AllMachines() {
		if m.Running[d.ID] > 0 {
			zones.Insert(m.Labels[corev1.LabelTopologyZone])
			nodes++
		}
	}
	return apart.Width{Zones: zones.Len(), Nodes: nodes}
}

// neededBySpreads returns the retiring hosts that must get no taint, as it outweighs a spread. Without them, new pods of a demand would find
// room in fewer zones, or on a single node.
func neededBySpreads(p *model.Placement) map[*model.Host]bool {
	usable := slices.DeleteFunc(slices.Clone(p.Hosts), func(h *model.Host) bool { return !h.Active() })
	if !slices.ContainsFunc(usable, retires) {
		return nil
	}
	// Those that stay come first, and then the fullest.
	slices.SortStableFunc(usable, func(a, b *model.Host) int {
		return cmp.Or(arith.TrueFirst(retires(b), retires(a)), cmp.Compare(b.Pods, a.Pods))
	})
	needed := map[*model.Host]bool{}
	for _, d := range p.Demands {
		if !d.Wish.Nodes {
			continue
		}
		zones, hosts := sets.New[int](), 0
		for _, h := range usable {
			widens := hosts < 2 || d.Wish.Zones && !zones.Has(h.Zone)
			if !widens || !h.Shape.AcceptsPods(d) {
				continue
			}
			// A full host has room again during a rollout.
			running, surveyed := h.Machine.Running, h.Machine.Surveyed
			room := p.Room(h.WithoutSpareRoom(), d, model.ForAnyNode) > 0 || surveyed && h.PodsOf(d) > running[d.ID]
			needed[h] = needed[h] || room || h.PodsOf(d) > 0
			if room && !h.Leaving && !h.Unschedulable() {
				zones.Insert(h.Zone)
				hosts++
			}
		}
	}
	return needed
}
