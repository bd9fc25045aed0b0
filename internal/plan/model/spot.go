package model

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// SpotLimits are how many running pods a saving may put on one new spot node: two thirds of each demand and of the cluster, unless a node has
// more already. One interruption would otherwise stop pods that ran apart.
type SpotLimits struct {
	// Of is indexed by Demand.Index. It is nil if no spot node is offered.
	Of  []int32
	All int32
}

// SpotLimits returns the limits for the present places.
func (p *Placement) SpotLimits() (limits SpotLimits) {
	if !slices.ContainsFunc(p.AllPools, func(pl *Pool) bool { return pl.Offering.Spot }) {
		return limits
	}
	twoThirds := func(pods int64) int32 { return mathutil.Saturate(2 * pods / 3) }
	limits.All = twoThirds(TotalPods(p.Hosts))
	for _, d := range p.Demands {
		limits.Of = append(limits.Of, twoThirds(int64(d.Count)))
	}
	for _, h := range p.Hosts {
		limits.All = max(limits.All, mathutil.Saturate(h.Pods))
		for _, l := range h.Loads {
			limits.Of[l.Demand.Index] = max(limits.Of[l.Demand.Index], l.Pods)
		}
	}
	return limits
}

// Allow reports whether no spot node among the hosts exceeds the limits.
func (s SpotLimits) Allow(hosts []*Host) bool {
	tooMany := func(l Load) bool { return l.Pods > s.Of[l.Demand.Index] }
	exceeds := func(h *Host) bool {
		return h.Spot() && (h.Pods > int64(s.All) || slices.ContainsFunc(h.Loads, tooMany))
	}
	return s.Of == nil || !slices.ContainsFunc(hosts, exceeds)
}

// KeepsSpotLimits guards the limits for the nodes that a revision launches.
func (p *Placement) KeepsSpotLimits() Guard {
	limits := p.SpotLimits()
	return func(o Outcome) bool { return limits.Allow(o.Launched()) }
}
