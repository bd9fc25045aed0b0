package plan

import (
	"cmp"
	"math"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// option is a pool whose nodes pods could run on.
type option struct {
	pool     *model.Pool
	nodes    int32   // how many nodes to add before choosing again
	per      int32   // pods on each node
	cost     float64 // for all wanted pods
	crowding int64   // compares the pods in the domains of soft spread constraints, and then the nodes in the zone
}

// launch adds nodes for up to want pods of d, and returns how many pods it has placed on them.
func (p *placer) launch(d *model.Demand, want int32, w model.Where) (placed int32) {
	if paused := p.TallyOf(d).Paused; paused > 0 && p.Missing(d) > paused && !d.Unit.Gang() {
		want = min(want, p.Missing(d)-paused)
	}
	for placed < want {
		o, ok := p.choose(d, want-placed, w, model.ManyPods)
		if !ok {
			break
		}
		for range o.nodes {
			n := min(o.per, want-placed)
			p.Place(p.Add(o.pool), d, n)
			placed += n
		}
	}
	return placed
}

// choose selects, in the highest rank and tier, the pool with the lowest total cost for want pods of d: that of full nodes, and of the
// cheapest node for the remaining pods. A pool that the pods prefer may cost a little more. A node gets at most limit pods.
func (p *placer) choose(d *model.Demand, want int32, w model.Where, limit int32) (best option, ok bool) {
	if why := p.launchBlocked(d); why != "" {
		p.reasons[d.Index].why = why
		return best, false
	}
	p.listOptions(d, want, w, limit)
	p.options = highestRank(d, p.leastDoubtful(d, p.options))
	if len(p.options) == 0 {
		return best, false
	}
	var preferred []option
	if d.Prefers() {
		preferred = slices.Clone(p.options)
	}
	p.options = highestTier(p.options)
	p.listRests()
	p.setTotals(d, want, p.options)
	best = slices.MinFunc(p.options, compareOptions)
	p.setTotals(d, want, preferred)
	preferred = p.mostPreferred(d, preferred, best)
	if len(preferred) > 0 {
		p.options = preferred
		best = slices.MinFunc(p.options, compareOptions)
	}
	if best.nodes > 1 {
		alike := int32(0)
		for _, o := range p.options {
			if o.per == best.per && mathutil.CompareCosts(o.cost, best.cost) == 0 {
				alike++
			}
		}
		best.nodes = mathutil.CeilDiv(best.nodes, alike)
	}
	return best, true
}

// setTotals sets the crowding of options, and replaces the cost of one node by the cost for want pods.
func (p *placer) setTotals(d *model.Demand, want int32, options []option) {
	for i := range options {
		o := &options[i]
		o.cost *= float64(o.nodes)
		if left := want - min(o.per, want)*o.nodes; left > 0 {
			least := math.Inf(1)
			for _, r := range p.rests {
				least = min(least, r.cost*float64(mathutil.CeilDiv(left, r.per)))
			}
			o.cost += least
		}
		o.crowding = int64(p.InZone[o.pool.Zone])
		for _, key := range d.Soft {
			o.crowding += int64(p.TallyOf(d).Counts[key][o.pool.Shape.Labels[key]]) << 20
		}
	}
}

// compareOptions sorts by cost. If costs are equal, the domain with fewest pods of a soft spread constraint comes first, then the zone with
// fewest nodes, then the largest nodes.
func compareOptions(a, b option) int {
	return cmp.Or(mathutil.CompareCosts(a.cost, b.cost), cmp.Compare(a.crowding, b.crowding), cmp.Compare(b.per, a.per), cmp.Compare(a.pool.Cost, b.pool.Cost))
}

// mostPreferred keeps the options with the highest score among those that the pods prefer to the cheapest one, and that cost at most
// Cluster.PreferenceShare more. They may be in a lower tier if no higher one has nodes with their score, unless the cheapest one is prepaid.
func (p *placer) mostPreferred(d *model.Demand, options []option, cheapest option) []option {
	if len(options) == 0 {
		return nil
	}
	tiers := map[int]int{} // the highest one for each score
	for _, o := range options {
		score := o.pool.Shape.Score(d)
		tiers[score] = max(tiers[score], o.pool.Tier)
	}
	options = slices.DeleteFunc(options, func(o option) bool {
		allowed := o.pool.Cost - p.PriceFor(o.pool.Cost, o.pool.Shape, model.Load{Demand: d})
		tooDear := o.cost-float64(o.nodes)*allowed > cheapest.cost || (cheapest.pool.Prepaid && !o.pool.Prepaid)
		score := o.pool.Shape.Score(d)
		return tooDear || score <= cheapest.pool.Shape.Score(d) || o.pool.Tier < tiers[score]
	})
	return highest(options, func(pl *model.Pool) int { return pl.Shape.Score(d) })
}

// listRests sets the rests: the options for which no other one holds as many pods at the same cost or less.
func (p *placer) listRests() {
	p.rests = p.rests[:0]
	for _, o := range p.options {
		if !slices.ContainsFunc(p.rests, func(r option) bool { return r.per >= o.per && r.cost <= o.cost }) {
			p.rests = append(slices.DeleteFunc(p.rests, func(r option) bool { return r.per <= o.per && r.cost >= o.cost }), o)
		}
	}
}

// leastDoubtful keeps the options that are most likely to get pods of d. Unless pods wait for a search, an untried pool is as good as any.
func (p *placer) leastDoubtful(d *model.Demand, options []option) []option {
	s := &p.TallyOf(d).Setbacks
	if !s.Doubts() {
		return options
	}
	if slices.ContainsFunc(options, func(o option) bool { return !s.Dear(o.pool) && s.Doubt(o.pool) < model.DoubtFailed }) {
		options = slices.DeleteFunc(options, func(o option) bool { return s.Dear(o.pool) })
	}
	least := model.DoubtFailed
	for _, o := range options {
		least = min(least, s.Doubt(o.pool))
	}
	if s.Need == nil {
		least = max(least, model.DoubtUntried)
	}
	return slices.DeleteFunc(options, func(o option) bool { return s.Doubt(o.pool) > least })
}

// launchBlocked returns why no node is launched for d; empty if nodes may be launched. During the pause of a search, the closed
// pools say where. So a pool that was not tried yet may be used as soon as it has stock.
func (p *placer) launchBlocked(d *model.Demand) string {
	if p.NoNewHeadroom && d.Headroom > 0 {
		return "a limit is reached, and pods come first"
	}
	if s := &p.TallyOf(d).Setbacks; s.Need != nil && s.Need.Closed && (d.Unit.Gang() || len(s.Pools) == 0) {
		return whyPaused(s, d)
	}
	return ""
}

// highestRank keeps the options that pods of d rank highest.
func highestRank(d *model.Demand, options []option) []option {
	if !d.Ranked() {
		return options
	}
	return highest(options, d.LaunchRank)
}

// highestTier keeps the options of the highest tier.
func highestTier(options []option) []option {
	return highest(options, func(pl *model.Pool) int { return pl.Tier })
}

// highest keeps the options whose pools have the highest figure.
func highest(options []option, figure func(*model.Pool) int) []option {
	most := 0
	for i := range options {
		most = max(most, figure(options[i].pool))
	}
	return slices.DeleteFunc(options, func(o option) bool { return figure(o.pool) < most })
}
