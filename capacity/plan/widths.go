package plan

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/model/apart"
)

// Running pods that ask to be apart keep their number of zones, and a second node. The manager enforces that before each eviction. The functions
// in this file make plans that pass its check.

// runsSpread reports whether pods of the demand run, and ask to be apart.
func runsSpread(d *demand) bool { return d.wish.Nodes && d.Count > d.Pending+d.Headroom }

// zonesOf returns the zones in which a demand has places, and on how many hosts.
func (p *placement) zonesOf(d *demand) (zones sets.Set[string], hosts int) {
	zones = sets.New[string]()
	for _, h := range p.hosts {
		if h.podsOf(d) > 0 {
			zones.Insert(h.zoneName())
			hosts++
		}
	}
	return zones, hosts
}

func (p *placement) widthOf(d *demand) apart.Width {
	zones, hosts := p.zonesOf(d)
	return apart.Width{Zones: zones.Len(), Nodes: hosts}
}

// widthsOf returns the widths of the loads' demands that have to keep theirs.
func (p *placement) widthsOf(loads []load) map[*demand]apart.Width {
	widths := map[*demand]apart.Width{}
	for _, l := range loads {
		if runsSpread(l.demand) {
			p.spend(len(p.hosts))
			widths[l.demand] = p.widthOf(l.demand)
		}
	}
	return widths
}

// keepsWidths guards that the demand of no load is narrowed.
func (p *placement) keepsWidths(loads []load) guard {
	before := p.widthsOf(loads)
	return func(outcome) bool {
		for d, width := range before {
			if d.wish.Narrows(width, p.widthOf(d)) {
				return false
			}
		}
		return true
	}
}

// keepsAllWidths is keepsWidths for a revision that may move any pod.
func (p *placement) keepsAllWidths() guard {
	loads := make([]load, len(p.demands))
	for i, d := range p.demands {
		loads[i].demand = d
	}
	return p.keepsWidths(loads)
}

// keepsReplacedWidths guards that a revision of added hosts does not undo replaceWidths. Each plan would then launch a further node in vain.
func (p *placement) keepsReplacedWidths() guard {
	if len(p.replaced) == 0 {
		return p.keepsWidths(nil)
	}
	return p.keepsAllWidths()
}

// While a plan saves nodes, pods with a soft spread constraint keep a second node and zone that cost no more than Cluster.PreferenceShare.

// cheapToSpread reports whether two nodes for all pods of d would cost at most PreferenceShare more than one.
func (p *placement) cheapToSpread(d *demand) bool {
	price := func(pods int32) float64 {
		least := maxCost
		for _, pl := range p.pools {
			if p.roomOnNew(pl.shape, d, forEmptyNode) >= pods {
				least = min(least, pl.cost-p.nodePrice)
			}
		}
		return least
	}
	p.spend(len(p.pools))
	return d.Count > 1 && price(d.Count/2)+price(d.Count-d.Count/2) <= (1+p.preferenceShare)*price(d.Count)+tiny
}

// keepsCheapSpreads guards that pods of the loads do not lose a second zone or node that they can have cheaply.
func (p *placement) keepsCheapSpreads(loads []load) guard {
	before := map[*demand]int{}
	for _, l := range loads {
		if d := l.demand; len(d.soft) > 0 {
			zones, hosts := p.reach(d)
			before[d] = zones + hosts
		}
	}
	narrowed := func(l load) bool {
		if before[l.demand] <= 2 {
			return false
		}
		zones, hosts := p.reach(l.demand)
		return zones+hosts < before[l.demand] && p.cheapToSpread(l.demand)
	}
	return func(outcome) bool { return !slices.ContainsFunc(loads, narrowed) }
}
