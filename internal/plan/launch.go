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

// choose selects, in the highest tier, the pool with the lowest total cost for want pods of d: that of full nodes, and of the cheapest node for the remaining
// pods. If costs are equal, it selects the domain with fewest pods of a soft spread constraint, then the zone with fewest nodes, then
// the largest nodes, then the first by name. A node gets at most limit pods.
func (p *placer) choose(d *model.Demand, want int32, w model.Where, limit int32) (best option, ok bool) {
	if why := p.launchBlocked(d); why != "" {
		p.reasons[d.Index].why = why
		return best, false
	}
	p.listOptions(d, want, w, limit)
	p.options = highestTier(p.leastDoubtful(d, p.options))
	p.listRests()
	for i := range p.options {
		o := &p.options[i]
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
		if i == 0 || cmp.Or(mathutil.CompareCosts(o.cost, best.cost), cmp.Compare(o.crowding, best.crowding),
			cmp.Compare(best.per, o.per), cmp.Compare(o.pool.Cost, best.pool.Cost)) < 0 {
			best = *o
		}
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
	return best, len(p.options) > 0
}

// listOptions sets the options, each with the cost of one node.
func (p *placer) listOptions(d *model.Demand, want int32, w model.Where, limit int32) {
	p.options = p.options[:0]
	clear(p.classRoom)
	for pl := range p.LaunchablePools(model.Load{Demand: d}) {
		sh := pl.Shape
		stock := p.Launchable(pl)
		if pl.Tier < w.Tier || !pl.Open(d.Profile.Priority) {
			continue
		}
		room := p.roomOnNewWithin(sh, d, w)
		if room == 0 {
			continue
		}
		pods, nodes := p.ExpectedOf(pl, d)
		per := min(limit, pods, room)
		if per == 0 || nodes == 0 {
			continue
		}
		o := option{pool: pl, nodes: max(1, min(want/per, stock, nodes)), per: per, cost: p.PriceFor(pl.Cost, sh, model.Load{Demand: d})}
		if slices.ContainsFunc(d.Avoids, func(r model.Rule) bool { return r.Self && r.Key != model.HostnameKey }) ||
			slices.ContainsFunc(d.Joins, func(r model.Rule) bool { return r.Key == model.HostnameKey && r.Self }) {
			o.nodes = 1
		}
		p.options = append(p.options, o)
	}
}

// roomOnNewWithin returns how many pods of d a new node may get. Only its resources differ among the many shapes of a class.
func (p *placer) roomOnNewWithin(sh *model.Shape, d *model.Demand, w model.Where) int32 {
	most, known := p.classRoom[sh.Class]
	if !known {
		if w.Allows(sh) {
			most = p.RoomOnNew(sh, d, (model.ForEmptyNode|model.BetweenPods)&^model.CheckResources)
		}
		p.classRoom[sh.Class] = most
	}
	if most == 0 {
		return 0
	}
	return min(most, model.FitCount(sh.Room, d))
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

// highestTier keeps the options of the highest tier.
func highestTier(options []option) []option {
	tier := 0
	for i := range options {
		tier = max(tier, options[i].pool.Tier)
	}
	return slices.DeleteFunc(options, func(o option) bool { return o.pool.Tier < tier })
}
