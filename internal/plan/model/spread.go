package model

import (
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/podspread"
)

// Running pods that ask to be spread keep their number of zones, and a second node. The manager enforces that before each eviction. The functions in
// this file make plans that pass its check.

// MustKeepSpread reports whether the need has running pods that ask to be spread.
func MustKeepSpread(need *Need) bool {
	return need.SpreadRules.Nodes && need.Count > need.Pending+need.Headroom
}

// ZonesOf returns the zones in which a need has places, and on how many nodes.
func (p *Placement) ZonesOf(need *Need) (zones sets.Set[string], nodes int) {
	zones = sets.New[string]()
	for node := range p.PlacesOf(need) {
		zones.Insert(node.ZoneName())
	}
	return zones, p.CountNodes(need)
}

// SpreadOf returns in how many zones and on how many nodes a need has places.
func (p *Placement) SpreadOf(need *Need) podspread.Width {
	zones := make([]string, 0, 8)
	for node := range p.PlacesOf(need) {
		zones = AppendUnique(zones, node.ZoneName())
		if len(zones) == p.index.zones.Len() {
			break
		}
	}
	return podspread.Width{Zones: len(zones), Nodes: p.CountNodes(need)}
}

// SpreadsOf returns the current spread of each of the needs that must keep theirs.
func (p *Placement) SpreadsOf(counts []PodCount) map[*Need]podspread.Width {
	spreads := map[*Need]podspread.Width{}
	for _, count := range counts {
		if MustKeepSpread(count.Need) {
			p.Spend(p.CountNodes(count.Need))
			spreads[count.Need] = p.SpreadOf(count.Need)
		}
	}
	return spreads
}

// KeepsSpreads guards that none of the needs loses a zone or its second node.
func (p *Placement) KeepsSpreads(counts []PodCount) Guard {
	before := p.SpreadsOf(counts)
	return func(Outcome) bool {
		for need, spread := range before {
			if need.SpreadRules.Narrows(spread, p.SpreadOf(need)) {
				return false
			}
		}
		return true
	}
}

// KeepsAllSpreads is like KeepsSpreads, for a proposal that may move any pod.
func (p *Placement) KeepsAllSpreads() Guard {
	counts := make([]PodCount, len(p.Needs))
	for i, need := range p.Needs {
		counts[i].Need = need
	}
	return p.KeepsSpreads(counts)
}

// KeepsReplacedSpreads guards that a change of new nodes takes no zone or second node from the pods of replaced machines. Otherwise each plan would
// launch a further node in vain.
func (p *Placement) KeepsReplacedSpreads() Guard {
	if len(p.Replaced) == 0 {
		return p.KeepsSpreads(nil)
	}
	return p.KeepsAllSpreads()
}
