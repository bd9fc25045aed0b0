package plan

import (
	"slices"

	"github.com/drover-sh/drover/capacity"
)

// addSecondNodes keeps a new service with a rule by host name from starting on a single node. A spread allows that, as the scheduler counts only
// nodes that exist. The services of a plan share the second node where they fit.
func addSecondNodes(p *placer) {
	if !p.in.SecondNode {
		return
	}
	pass := func() bool {
		divided := false
		for _, d := range p.demands {
			if startsApart(p.placement, d) {
				moved := divide(p, d)
				divided = divided || moved
			}
		}
		if divided {
			downsizeAddedHosts(p.placement)
		}
		return divided
	}
	p.improve(revision{pack: pass, guards: []guard{p.breaksNoRule()}})
}

// startsApart reports whether all pods of a demand are pending, and more than its rule by host name wants on one node.
func startsApart(p *placement, d *demand) bool {
	if d.Pending < d.Count || d.grouped() || len(d.joins) > 0 || p.of(d).doubts() {
		return false
	}
	return slices.ContainsFunc(d.Profile.Spread, func(s capacity.Spread) bool {
		return s.TopologyKey == hostnameKey && d.Count > max(1, s.MaxSkew)
	})
}

// divide moves half of a demand's pods to another host if all are on one that is not Ready yet.
func divide(p *placer, d *demand) bool {
	i := slices.IndexFunc(p.hosts, func(h *host) bool { return h.podsOf(d) > 0 })
	if i < 0 || p.hosts[i].podsOf(d) < d.Count || p.hosts[i].active() {
		return false
	}
	first := p.hosts[i]
	pack := func() bool {
		p.place(first, d, -d.Count/2)
		putApart(p, d, p.missing(d), nil)
		p.put(d, p.missing(d), where{host: first})
		return p.missing(d) == 0
	}
	inferior := func(h *host) bool { return h.claimed() || h.tier < first.tier }
	wider := func(o outcome) bool { return first.podsOf(d) < d.Count && !slices.ContainsFunc(o.launched(), inferior) }
	return p.improve(revision{pack: pack, better: wider})
}
