package plan

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/plan/model"
)

// Rival is a cluster that waits for machines of a pool. Fleet leaves its share of the pool unused, for a later plan of that cluster.
type Rival struct {
	// ID, Weight, Guaranteed and ShortSince are those of its Cluster.
	ID         string
	Weight     float64
	Guaranteed int32
	ShortSince time.Time
	// Want is from its last plan, and Has is how many machines it has in that pool.
	Want
	Has int32
	// Collects: its share is left even if it is planned in the same call and cannot use the share yet. So its gang gets the machines that
	// become free one by one.
	Collects bool
}

// rivalsOf returns the rivals by pool, without those whose plan in this call says what they want. plans are made with the whole stock.
func rivalsOf(clusters []*Cluster, plans []Plan) map[model.PoolName][]Rival {
	rivals := map[model.PoolName][]Rival{}
	planned := map[string]*Plan{}
	if len(clusters) == 0 {
		return rivals
	}
	for i, c := range clusters {
		planned[c.ID] = &plans[i]
	}
	last := clusters[len(clusters)-1]
	for _, r := range last.Rivals {
		if p := planned[r.ID]; p == nil || (r.Collects && p.stillWaits(r.Want, last)) {
			rivals[r.at()] = append(rivals[r.at()], r)
		}
	}
	return rivals
}

// stillWaits reports whether a gang waits for the pool of an earlier want, and the plan uses none of its machines.
func (p *Plan) stillWaits(earlier Want, c *Cluster) bool {
	return slices.ContainsFunc(p.Wants, func(w Want) bool {
		return c.stockOf(w.at()) == earlier.at() && w.Priority == earlier.Priority && w.AtOnce > 1
	}) &&
		!slices.ContainsFunc(p.Launches, func(l Launch) bool { return c.stockOf(l.at()) == earlier.at() })
}

// claim returns the rival's claim, if it has got some machines for a higher priority.
func (r *Rival) claim(got int32) Claim {
	return Claim{Cluster: &Party{ID: r.ID, Weight: r.Weight, Guaranteed: r.Guaranteed, ShortSince: r.ShortSince}, Has: r.Has + got, Want: r.Machines}
}
