package model

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity/plan/internal/arith"
	"github.com/drover-sh/drover/internal/model/apart"
)

// Running pods that ask to be apart keep their number of zones, and a second node. The manager enforces that before each eviction. The functions
// in this file make plans that pass its check.

// RunsSpread reports whether pods of the demand run, and ask to be apart.
func RunsSpread(d *Demand) bool { return d.Wish.Nodes && d.Count > d.Pending+d.Headroom }

// ZonesOf returns the zones in which a demand has places, and on how many hosts.
func (p *Placement) ZonesOf(d *Demand) (zones sets.Set[string], hosts int) {
	zones = sets.New[string]()
	for h := range p.PlacesOf(d) {
		zones.Insert(h.ZoneName())
	}
	return zones, p.CountHosts(d)
}

// WidthOf returns in how many zones and on how many hosts a demand has places.
func (p *Placement) WidthOf(d *Demand) apart.Width {
	zones := make([]string, 0, 8)
	for h := range p.PlacesOf(d) {
		zones = Including(zones, h.ZoneName())
		if len(zones) == p.index.zones.Len() {
			break
		}
	}
	return apart.Width{Zones: len(zones), Nodes: p.CountHosts(d)}
}

// WidthsOf returns the widths of the loads' demands that have to keep theirs.
func (p *Placement) WidthsOf(loads []Load) map[*Demand]apart.Width {
	widths := map[*Demand]apart.Width{}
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
			if d.Wish.Narrows(width, p.WidthOf(d)) {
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

// While a plan saves nodes, pods with a soft spread constraint keep a second node and zone that cost no more than Cluster.PreferenceShare.

// cheapToSpread reports whether two nodes for all pods of d would cost at most PreferenceShare more than one.
func (p *Placement) cheapToSpread(d *Demand) bool {
	price := func(pods int32) float64 {
		least := arith.MaxCost
		for _, pl := range p.Pools {
			if p.RoomOnNew(pl.Shape, d, ForEmptyNode) >= pods {
				least = min(least, pl.Cost-p.NodePrice)
			}
		}
		return least
	}
	p.Spend(len(p.Pools))
	return d.Count > 1 && price(d.Count/2)+price(d.Count-d.Count/2) <= (1+p.PreferenceShare)*price(d.Count)+arith.Tiny
}

// KeepsCheapSpreads guards that pods of the loads do not lose a second zone or node that they can have cheaply.
func (p *Placement) KeepsCheapSpreads(loads []Load) Guard {
	before := map[*Demand]int{}
	for _, l := range loads {
		if d := l.Demand; len(d.Soft) > 0 {
			zones, hosts := p.reach(d)
			before[d] = zones + hosts
		}
	}
	narrowed := func(l Load) bool {
		if before[l.Demand] <= 2 {
			return false
		}
		zones, hosts := p.reach(l.Demand)
		return zones+hosts < before[l.Demand] && p.cheapToSpread(l.Demand)
	}
	return func(Outcome) bool { return !slices.ContainsFunc(loads, narrowed) }
}
