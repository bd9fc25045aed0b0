package plan

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/alternatives"
	"github.com/drover-sh/drover/internal/plan/model"
	"github.com/drover-sh/drover/internal/plan/packers"
)

// The passes in this file improve the added hosts one at a time.

// reduceCost drops added nodes without pods, and replaces nodes by cheaper ones. It
// reports whether this has freed any stock.
func (p *planner) reduceCost() (freed bool) {
	if len(p.AddedHosts()) == 0 {
		return false
	}
	// With many offerings, Repack could spend all the effort. Regroup and the consolidation need some, too.
	kept := p.Effort / 4
	p.Effort -= kept
	if !p.repacked {
		freed = p.Improve(model.Revision{Pack: func() bool { return packers.Repack(p.Placement, 0) }, Guards: []model.Guard{p.KeepsReplacedWidths()}})
	}
	p.repacked = true
	p.Effort += kept
	if !p.corrected {
		promoteAddedHosts(p.placer)
	}
	return p.DropEmpty() || freed
}

// promoteAddedHosts empties added nodes whose pods can all get nodes of a higher tier. Repacking may have freed stock there, or have given
// pods that only filled gaps a node of their own.
func promoteAddedHosts(p *placer) {
	promote := func(h *model.Host) bool {
		for _, l := range p.Empty(h) {
			w := l.Demand.DomainsOf(h, l.Demand.DomainKeys...)
			w.Tier = h.Tier + 1
			rest := l.Pods - p.fill(l.Demand, l.Pods, w)
			if p.launch(l.Demand, rest, w) < rest {
				return false
			}
		}
		return true
	}
	for _, h := range p.AddedHosts() {
		if h.Pods > 0 && h.Tier < p.Tiers-1 {
			pack := func() bool { return mayBePromoted(p.Placement, h) && promote(h) }
			p.Improve(model.Revision{Removes: []*model.Host{h}, Pack: pack})
		}
	}
}

func mayBePromoted(p *model.Placement, h *model.Host) bool {
	stays := func(l model.Load) bool { return !p.Interchangeable(l.Demand) || p.TierFor(h, l) == h.Tier }
	return !slices.ContainsFunc(h.Loads, stays)
}

// dropUnwantedChoices gives added nodes the labels of their offering if the pods that wanted others have got another place.
func dropUnwantedChoices(p *model.Placement) {
	for i, h := range p.Hosts {
		if !h.Added() || h.Pool.Choice == nil || h.Pool.Choice.WantedBy(h.Loads) {
			continue
		}
		if plain := p.AllPools[h.Pool.Index]; slices.Equal(plain.Uses, h.Pool.Uses) && alternatives.MayReplace(p, plain, h) {
			p.Improve(p.ChangingPool(i, func() *model.Pool { return plain }))
		}
	}
}
