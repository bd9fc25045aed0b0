package plan

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/model/apart"
)

// replaceWidths places the pods of machines that go, if their demand would otherwise lose a zone or its second node.
func replaceWidths(p *placer) {
	replace := func(m *machine, own *host) {
		for _, id := range sorted(m.running) {
			if d := p.byID[id]; d != nil && d.wish.Nodes && !d.grouped() {
				replaceWidth(p, d, m, own)
			}
		}
	}
	for i := range p.replaced {
		replace(&p.replaced[i], nil)
	}
	for _, h := range p.hosts[:len(p.machines)] {
		if h.reclaiming() {
			replace(h.machine, h)
		}
	}
}

// replaceWidth is for the pods of one machine. own is its host if it may also stay, and else nil.
func replaceWidth(p *placer, d *demand, m *machine, own *host) {
	// While the pods of a node move, their workload may be wider than it was. The drain keeps only the width that it has begun with.
	if own != nil && own.state() == stateReclaiming && p.missing(d) == 0 {
		return
	}
	zone := m.labels[corev1.LabelTopologyZone]
	zones, hosts := p.zonesOf(d)
	if hosts > 1 && (zones.Has(zone) || !d.wish.Zones) {
		return
	}
	running := runningWidth(p.placement, d)
	lacksZone := d.wish.Zones && !zones.Has(zone) && zones.Len() < running.Zones
	if !lacksZone && (hosts > 1 || running.Nodes < 2) {
		return
	}
	pack := func() bool {
		if p.missing(d) == 0 && p.surveyed() { // other pods have taken the place that the plan had
			if i := slices.IndexFunc(p.hosts, func(h *host) bool { return p.open(h, d) > 0 }); i >= 0 {
				p.place(p.hosts[i], d, -1)
			}
		}
		pods := min(p.missing(d), m.running[d.ID])
		// Pods that run in one zone stay there. A node in another one would count for all spreads, also of pods that volumes tie to this one.
		if d.spreadHard() && (running.Zones > 1 || len(d.spreads) == 0) {
			pods = min(pods, 1) // the skew decides about the others
		}
		if lacksZone {
			p.put(d, pods, where{}.with(corev1.LabelTopologyZone, zone))
		} else if pods > 0 {
			putApart(p, d, pods, own)
		}
		return true
	}
	before := apart.Width{Zones: zones.Len(), Nodes: hosts}
	wider := func(outcome) bool { return d.wish.Narrows(p.widthOf(d), before) }
	p.improve(revision{pack: pack, better: wider})
}

// putApart places pods on a host that has none of their demand. own, unless it is nil, comes before a launch.
func putApart(p *placer, d *demand, pods int32, own *host) {
	for _, h := range fullestFirst(p.hosts, func(h *host) bool { return !h.reclaiming() && h.podsOf(d) == 0 }) {
		if p.room(h.host, d, forNewPods) > 0 && p.put(d, pods, where{host: h.host}) > 0 {
			return
		}
	}
	if own != nil {
		p.put(d, pods, where{host: own})
	} else if len(d.spreads) == 0 {
		p.launch(d, pods, where{})
	}
}

// runningWidth returns the width that the survey shows.
func runningWidth(p *placement, d *demand) apart.Width {
	zones, nodes := sets.New[string](), 0
	for m := range p.allMachines() {
		if m.running[d.ID] > 0 {
			zones.Insert(m.labels[corev1.LabelTopologyZone])
			nodes++
		}
	}
	return apart.Width{Zones: zones.Len(), Nodes: nodes}
}

// neededBySpreads returns the retiring hosts that must get no taint, as it outweighs a spread. Without them, new pods of a demand would find
// room in fewer zones, or on a single node.
func neededBySpreads(p *placement) map[*host]bool {
	usable := slices.DeleteFunc(slices.Clone(p.hosts), func(h *host) bool { return !h.active() })
	if !slices.ContainsFunc(usable, retires) {
		return nil
	}
	// Those that stay come first, and then the fullest.
	slices.SortStableFunc(usable, func(a, b *host) int { return cmp.Or(trueFirst(retires(b), retires(a)), cmp.Compare(b.pods, a.pods)) })
	needed := map[*host]bool{}
	for _, d := range p.demands {
		if !d.wish.Nodes {
			continue
		}
		zones, hosts := sets.New[int](), 0
		for _, h := range usable {
			widens := hosts < 2 || d.wish.Zones && !zones.Has(h.zone)
			if !widens || !h.shape.acceptsPods(d) {
				continue
			}
			// A full host has room again during a rollout.
			running, surveyed := h.machine.running, h.machine.surveyed
			room := p.room(h.withoutSpareRoom(), d, forAnyNode) > 0 || surveyed && h.podsOf(d) > running[d.ID]
			needed[h] = needed[h] || room || h.podsOf(d) > 0
			if room && !h.leaving && !h.unschedulable() {
				zones.Insert(h.zone)
				hosts++
			}
		}
	}
	return needed
}
