package plan

import (
	"slices"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/model"
)

// addSecondNodes keeps a new service with a rule by host name from starting on a single node. A spread allows that, as the scheduler counts only
// nodes that exist. The services of a plan share the second node where they fit.
func addSecondNodes(p *placer) {
	if !p.in.SecondNode {
		return
	}
	pass := func() bool {
		divided := false
		for _, d := range p.Demands {
			if startsApart(p.Placement, d) {
				moved := divide(p, d)
				divided = divided || moved
			}
		}
		if divided {
			downsizeAddedHosts(p.Placement)
		}
		return divided
	}
	p.Improve(model.Revision{Pack: pass, Guards: []model.Guard{p.KeepsRulesBetweenPods()}})
}

// startsApart reports whether all pods of a demand are pending, and more than its rule by host name wants on one node.
func startsApart(p *model.Placement, d *model.Demand) bool {
	if d.Pending < d.Count || d.Grouped() || len(d.Joins) > 0 || p.TallyOf(d).Doubts() {
		return false
	}
	return slices.ContainsFunc(d.Profile.Spread, func(s podneeds.Spread) bool {
		return s.TopologyKey == model.HostnameKey && d.Count > max(1, s.MaxSkew)
	})
}

// divide moves half of a demand's pods to another host if all are on one that is not Ready yet.
func divide(p *placer, d *model.Demand) bool {
	if p.CountHosts(d) != 1 {
		return false
	}
	first := p.HostsOf(d)[0]
	if first.PodsOf(d) < d.Count || first.Active() {
		return false
	}
	pack := func() bool {
		p.Place(first, d, -d.Count/2)
		putApart(p, d, p.Missing(d), nil)
		p.put(d, p.Missing(d), model.Where{Host: first})
		return p.Missing(d) == 0
	}
	inferior := func(h *model.Host) bool { return h.Claimed() || h.Tier < first.Tier }
	wider := func(o model.Outcome) bool {
		return first.PodsOf(d) < d.Count && !slices.ContainsFunc(o.Launched(), inferior)
	}
	return p.Improve(model.Revision{Pack: pack, Better: wider})
}

// downsizeAddedHosts replaces each new node by a cheaper one for the same pods, if there is one.
func downsizeAddedHosts(p *model.Placement) {
	for i, h := range p.Hosts {
		if h.Added() && !h.Chosen {
			p.Improve(p.ChangingPool(i, func() *model.Pool { return cheaperPool(p, h, h.Cost) }))
		}
	}
}
