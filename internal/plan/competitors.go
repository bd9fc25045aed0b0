package plan

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/plan/model"
)

// Competitor is a cluster that waits for machines of a pool. Fleet leaves its share of the pool unused, for a later plan of that cluster.
type Competitor struct {
	// ID, Weight, Guaranteed and ShortSince are those of its Cluster.
	ID         string
	Weight     float64
	Guaranteed int32
	ShortSince time.Time
	// Shortfall is from its last plan, and Has is how many machines it has in that pool.
	Shortfall
	Has int32
	// HoldsForGang is true if its share is left unused even if it is planned in the same call, and cannot use the share yet. So its gang gets the
	// machines that become free one by one.
	HoldsForGang bool
}

// competitorsOf returns, by pool, the clusters whose shares Fleet leaves unused. A cluster that is planned in this call is left out, as its
// plan shows what it needs now, unless it holds its share for a gang that still waits.
// plans[i] is the plan of clusters[i] from before the stock is divided.
func competitorsOf(clusters []*Cluster, plans []Plan) map[model.PoolName][]Competitor {
	competitors := map[model.PoolName][]Competitor{}
	planned := map[string]*Plan{}
	if len(clusters) == 0 {
		return competitors
	}
	for i, c := range clusters {
		planned[c.ID] = &plans[i]
	}
	latest := clusters[len(clusters)-1] // it has the newest list of competitors
	for _, competitor := range latest.Competitors {
		plan, isPlanned := planned[competitor.ID]
		keepsShare := !isPlanned || (competitor.HoldsForGang && plan.stillWaits(competitor.Shortfall, latest))
		if keepsShare {
			pool := competitor.at()
			competitors[pool] = append(competitors[pool], competitor)
		}
	}
	return competitors
}

// stillWaits reports whether a gang still waits for the pool of an earlier shortfall, and the plan launches none of that pool's machines.
func (p *Plan) stillWaits(earlier Shortfall, c *Cluster) bool {
	gangWaits := func(s Shortfall) bool {
		return c.stockOf(s.at()) == earlier.at() && s.Priority == earlier.Priority && s.AtOnce > 1
	}
	usesPool := func(l Launch) bool { return c.stockOf(l.at()) == earlier.at() }
	return slices.ContainsFunc(p.Shortfalls, gangWaits) && !slices.ContainsFunc(p.Launches, usesPool)
}

// shareRequest returns what the competitor asks for. got is how many machines it has already got for higher priorities.
func (c *Competitor) shareRequest(got int32) ShareRequest {
	participant := &Participant{ID: c.ID, Weight: c.Weight, Guaranteed: c.Guaranteed, ShortSince: c.ShortSince}
	return ShareRequest{Cluster: participant, Has: c.Has + got, Wanted: c.Machines}
}
