package plan

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/capacity/plan/internal/alternatives"
	"github.com/drover-sh/drover/capacity/plan/internal/model"
	"github.com/drover-sh/drover/capacity/plan/internal/packers"
)

// The passes in this file improve the added hosts one at a time.

// reduceCost drops added nodes without pods, moves pods that fit on other nodes, and replaces nodes by cheaper ones. It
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
		emptyAddedHosts(p.placer)
	}
	freed = p.DropEmpty() || freed
	return downsizeAddedHosts(p.Placement) || freed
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

// movableShare is how full a new node may be for emptyAddedHosts to try it. The pods of fuller nodes rarely fit on others.
const movableShare = 0.5

// emptyAddedHosts moves the pods of little used new nodes to other hosts. Free room only becomes less, so each node is tried once.
func emptyAddedHosts(p *placer) {
	movable := func(h *model.Host) bool { return !h.Chosen && h.Pods > 0 && h.Used() <= movableShare }
	sources := model.Rank(p.AddedHosts(), movable, (*model.Host).Used, func(a, b model.Ranked) int {
		return cmp.Or(cmp.Compare(a.Figure, b.Figure), cmp.Compare(b.Cost, a.Cost), cmp.Compare(a.Shape.Key, b.Shape.Key))
	})
	if len(sources) == 0 {
		return
	}
	m := newMover(p)
	for _, h := range sources {
		if movable(h.Host) {
			m.vacate(h.Host, false)
		}
	}
}

// downsizeAddedHosts replaces each new node by a cheaper one for the same pods, if there is one. It reports whether there was any.
func downsizeAddedHosts(p *model.Placement) (changed bool) {
	for i, h := range p.Hosts {
		if !h.Added() || h.Chosen || h.Spread {
			continue
		}
		cheaper := func() *model.Pool { return cheaperPool(p, h, h.Cost) }
		if p.Improve(p.ChangingPool(i, cheaper)) {
			changed = true
		}
	}
	return changed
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
