package plan

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/model/apart"
)

// Running pods that ask to be apart keep their number of zones, and a second node. The manager enforces that before each eviction. The functions
// in this file make plans that pass its check.

func (n *node) zoneName() string { return n.shape.labels[corev1.LabelTopologyZone] }

// runsSpread reports whether pods of the demand run, and ask to be apart.
func runsSpread(d *demand) bool { return d.wish.Nodes && d.Count > d.Pending+d.Headroom }

// zonesOf returns the zones in which a demand has places, and on how many hosts.
func zonesOf(p *placement, d *demand) (zones sets.Set[string], hosts int) {
	zones = sets.New[string]()
	for _, h := range p.hosts {
		if h.podsOf(d) > 0 {
			zones.Insert(h.zoneName())
			hosts++
		}
	}
	return zones, hosts
}

func widthOf(p *placement, d *demand) apart.Width {
	zones, hosts := zonesOf(p, d)
	return apart.Width{Zones: zones.Len(), Nodes: hosts}
}

// widthsOf returns the widths of the loads' demands that have to keep theirs.
func widthsOf(p *placement, loads []load) map[*demand]apart.Width {
	widths := map[*demand]apart.Width{}
	for _, l := range loads {
		if runsSpread(l.demand) {
			p.spend(len(p.hosts))
			widths[l.demand] = widthOf(p, l.demand)
		}
	}
	return widths
}

// keepsWidths guards that the demand of no load is narrowed.
func keepsWidths(p *placement, loads []load) guard {
	before := widthsOf(p, loads)
	return func(outcome) bool {
		for d, width := range before {
			if d.wish.Narrows(width, widthOf(p, d)) {
				return false
			}
		}
		return true
	}
}

// keepsAllWidths is keepsWidths for a revision that may move any pod.
func keepsAllWidths(p *placement) guard {
	loads := make([]load, len(p.demands))
	for i, d := range p.demands {
		loads[i].demand = d
	}
	return keepsWidths(p, loads)
}

// keepsReplacedWidths guards that a revision of added hosts does not undo replaceWidths. Each plan would then launch a further node in vain.
func keepsReplacedWidths(p *placement) guard {
	if len(p.in.Replaced) == 0 {
		return keepsWidths(p, nil)
	}
	return keepsAllWidths(p)
}

// replaceWidths places the pods of machines that go, if their demand would otherwise lose a zone or its second node.
func replaceWidths(p *placer) {
	replace := func(m *Machine, own *host) {
		for _, id := range sorted(p.in.Standing[m.ID]) {
			if d := p.byID[id]; d != nil && d.wish.Nodes && !d.grouped() {
				replaceWidth(p, d, m, own)
			}
		}
	}
	for i := range p.in.Replaced {
		replace(&p.in.Replaced[i], nil)
	}
	for _, h := range p.hosts[:len(p.machines)] {
		if h.reclaiming() {
			replace(h.machine, h)
		}
	}
}

// replaceWidth is for the pods of one machine. own is its host if it may also stay, and else nil.
func replaceWidth(p *placer, d *demand, m *Machine, own *host) {
	// While the pods of a node move, their workload may be wider than it was. The drain keeps only the width that it has begun with.
	if own != nil && own.state() == MachineReclaiming && p.missing(d) == 0 {
		return
	}
	zone := m.Labels[corev1.LabelTopologyZone]
	zones, hosts := zonesOf(p.placement, d)
	if hosts > 1 && (zones.Has(zone) || !d.wish.Zones) {
		return
	}
	running := runningWidth(p.placement, d)
	lacksZone := d.wish.Zones && !zones.Has(zone) && zones.Len() < running.Zones
	if !lacksZone && (hosts > 1 || running.Nodes < 2) {
		return
	}
	pack := func() bool {
		if p.missing(d) == 0 && surveyed(p.placement) { // other pods have taken the place that the plan had
			if i := slices.IndexFunc(p.hosts, func(h *host) bool { return p.open(h, d) > 0 }); i >= 0 {
				p.place(p.hosts[i], d, -1)
			}
		}
		pods := min(p.missing(d), p.in.Standing[m.ID][d.ID])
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
	wider := func(outcome) bool { return d.wish.Narrows(widthOf(p.placement, d), before) }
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
	for _, machines := range [][]Machine{p.in.Machines, p.in.Replaced} {
		for i := range machines {
			if m := &machines[i]; p.in.Standing[m.ID][d.ID] > 0 {
				zones.Insert(m.Labels[corev1.LabelTopologyZone])
				nodes++
			}
		}
	}
	return apart.Width{Zones: zones.Len(), Nodes: nodes}
}

// neededBySpreads returns the retiring hosts that must get no taint, as it outweighs a spread. Without them, new pods of a demand would find
// room in fewer zones, or on a single node.
func neededBySpreads(p *placement) map[*host]bool {
	usable := slices.DeleteFunc(slices.Clone(p.hosts), func(h *host) bool { return !h.active() })
	if !slices.ContainsFunc(usable, (*host).retires) {
		return nil
	}
	// Those that stay come first, and then the fullest.
	slices.SortStableFunc(usable, func(a, b *host) int { return cmp.Or(trueFirst(b.retires(), a.retires()), cmp.Compare(b.pods, a.pods)) })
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
			running, surveyed := p.in.Standing[h.machine.ID]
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
