package model

import (
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/podspread"
)

// Running pods that ask to be apart keep their number of zones, and a second node. The manager enforces that before each eviction. The functions
// in this file make plans that pass its check.

// RunsSpread reports whether pods of the demand run, and ask to be apart.
func RunsSpread(d *Demand) bool { return d.SpreadRules.Nodes && d.Count > d.Pending+d.Headroom }

// ZonesOf returns the zones in which a demand has places, and on how many hosts.
func (p *Placement) ZonesOf(d *Demand) (zones sets.Set[string], hosts int) {
	zones = sets.New[string]()
	for h := range p.PlacesOf(d) {
		zones.Insert(h.ZoneName())
	}
	return zones, p.CountHosts(d)
}

// WidthOf returns in how many zones and on how many hosts a demand has places.
func (p *Placement) WidthOf(d *Demand) podspread.Width {
	zones := make([]string, 0, 8)
	for h := range p.PlacesOf(d) {
		zones = Including(zones, h.ZoneName())
		if len(zones) == p.index.zones.Len() {
			break
		}
	}
	return podspread.Width{Zones: len(zones), Nodes: p.CountHosts(d)}
}

// WidthsOf returns the widths of the loads' demands that have to keep theirs.
func (p *Placement) WidthsOf(loads []Load) map[*Demand]podspread.Width {
	widths := map[*Demand]podspread.Width{}
	for _, l := range loads {
		if RunsSpread(l.Demand) {
			p.Spend(p.CountHosts(l.Demand))
			widths[l.Demand] = p.WidthOf(l.Demand)
		}
	}
	return widths
}

// KeepsWidths guards that the demand of no load is narrowed.
func (p *Placement) KeepsWidths(loads []Load) Guard {
	before := p.WidthsOf(loads)
	return func(Outcome) bool {
		for d, width := range before {
			if d.SpreadRules.Narrows(width, p.WidthOf(d)) {
				return false
			}
		}
		return true
	}
}

// KeepsAllWidths is KeepsWidths for a revision that may move any pod.
func (p *Placement) KeepsAllWidths() Guard {
	loads := make([]Load, len(p.Demands))
	for i, d := range p.Demands {
		loads[i].Demand = d
	}
	return p.KeepsWidths(loads)
}

// KeepsReplacedWidths guards that a revision of added hosts takes no zone or second node from the pods of replaced machines.
// Each plan would then launch a further node in vain.
func (p *Placement) KeepsReplacedWidths() Guard {
	if len(p.Replaced) == 0 {
		return p.KeepsWidths(nil)
	}
	return p.KeepsAllWidths()
}
