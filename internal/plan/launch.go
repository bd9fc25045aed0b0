package plan

import (
	"cmp"
	"math"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// launchOption is a pool in which nodes could be launched for some pods.
type launchOption struct {
	pool        *model.Pool
	nodeCount   int32   // how many nodes to add before choosing again
	podsPerNode int32   // pods on each node
	cost        float64 // for all wanted pods
	crowding    int64   // the pods in the pool's domains of soft spread constraints, in the high bits, and the nodes in its zone
}

// launch adds nodes for up to wanted pods of the need, and returns how many pods it has placed on them.
func (p *placer) launch(need *model.Need, wanted int32, filter model.NodeFilter) (placed int32) {
	if paused := p.StateOf(need).Paused; paused > 0 && p.Unplaced(need) > paused && !need.Unit.IsGang() {
		wanted = min(wanted, p.Unplaced(need)-paused)
	}
	for placed < wanted {
		o, ok := p.choosePool(need, wanted-placed, filter, model.ManyPods)
		if !ok {
			break
		}
		for range o.nodeCount {
			n := min(o.podsPerNode, wanted-placed)
			p.Place(p.AddNode(o.pool), need, n)
			placed += n
		}
	}
	return placed
}

// choosePool selects the pool for wanted pods of the need. Among the pools of the highest rank and tier, it takes the one with the lowest total cost:
// the cost of the full nodes, plus the cheapest node for the remaining pods. A pool that the pods prefer may cost a little more. A node gets at most
// limit pods.
func (p *placer) choosePool(need *model.Need, wanted int32, filter model.NodeFilter, limit int32) (best launchOption, ok bool) {
	if why := p.launchBlocked(need); why != "" {
		p.reasons[need.Index].why = why
		return best, false
	}
	p.listOptions(need, wanted, filter, limit)
	p.options = highestRank(need, p.leastRisky(need, p.options))
	if len(p.options) == 0 {
		return best, false
	}
	var preferred []launchOption
	if need.HasScores() {
		preferred = slices.Clone(p.options)
	}
	p.options = highestTier(p.options)
	p.listRemainderOptions()
	p.setTotals(need, wanted, p.options)
	best = slices.MinFunc(p.options, compareOptions)
	p.setTotals(need, wanted, preferred)
	preferred = p.mostPreferred(need, preferred, best)
	if len(preferred) > 0 {
		p.options = preferred
		best = slices.MinFunc(p.options, compareOptions)
	}
	// Equally good pools share the nodes, so that these are spread over the zones.
	if best.nodeCount > 1 {
		alike := int32(0)
		for _, o := range p.options {
			if o.podsPerNode == best.podsPerNode && mathutil.CompareCosts(o.cost, best.cost) == 0 {
				alike++
			}
		}
		best.nodeCount = mathutil.CeilDiv(best.nodeCount, alike)
	}
	return best, true
}

// setTotals sets the crowding of options, and replaces the cost of one node by the cost for wanted pods.
func (p *placer) setTotals(need *model.Need, wanted int32, options []launchOption) {
	for i := range options {
		o := &options[i]
		o.cost *= float64(o.nodeCount)
		if left := wanted - min(o.podsPerNode, wanted)*o.nodeCount; left > 0 {
			least := math.Inf(1)
			for _, r := range p.remainderOptions {
				least = min(least, r.cost*float64(mathutil.CeilDiv(left, r.podsPerNode)))
			}
			o.cost += least
		}
		o.crowding = int64(p.NodesInZone[o.pool.Zone])
		for _, key := range need.SoftSpreadKeys {
			o.crowding += int64(p.StateOf(need).Counts[key][o.pool.Shape.Labels[key]]) << 20
		}
	}
}

// compareOptions sorts by cost. If costs are equal, the domain with fewest pods of a soft spread constraint comes first, then the zone with
// fewest nodes, then the largest nodes.
func compareOptions(a, b launchOption) int {
	return cmp.Or(mathutil.CompareCosts(a.cost, b.cost), cmp.Compare(a.crowding, b.crowding), cmp.Compare(b.podsPerNode, a.podsPerNode),
		cmp.Compare(a.pool.Cost, b.pool.Cost))
}

// mostPreferred returns the options that the pods prefer to the cheapest one, and that cost at most Cluster.PreferenceShare more. Of these, it keeps
// those with the highest score. An option may be in a lower tier if no higher tier has nodes with its score. A billed node never replaces a prepaid
// one.
func (p *placer) mostPreferred(need *model.Need, options []launchOption, cheapest launchOption) []launchOption {
	if len(options) == 0 {
		return nil
	}
	tiers := map[int]int{} // the highest one for each score
	for _, o := range options {
		score := o.pool.Shape.Score(need)
		tiers[score] = max(tiers[score], o.pool.Tier)
	}
	options = slices.DeleteFunc(options, func(o launchOption) bool {
		premium := o.pool.Cost - p.PriceFor(o.pool.Cost, o.pool.Shape, model.PodCount{Need: need})
		tooExpensive := o.cost-float64(o.nodeCount)*premium > cheapest.cost || (cheapest.pool.Prepaid && !o.pool.Prepaid)
		score := o.pool.Shape.Score(need)
		return tooExpensive || score <= cheapest.pool.Shape.Score(need) || o.pool.Tier < tiers[score]
	})
	return highest(options, func(pool *model.Pool) int { return pool.Shape.Score(need) })
}

// listRemainderOptions lists the options for the pods that do not fill a whole node. It leaves out an option if another one holds at least as many
// pods at no higher cost.
func (p *placer) listRemainderOptions() {
	p.remainderOptions = p.remainderOptions[:0]
	for _, o := range p.options {
		isAsGood := func(other launchOption) bool { return other.podsPerNode >= o.podsPerNode && other.cost <= o.cost }
		isNoBetter := func(other launchOption) bool { return other.podsPerNode <= o.podsPerNode && other.cost >= o.cost }
		if !slices.ContainsFunc(p.remainderOptions, isAsGood) {
			p.remainderOptions = append(slices.DeleteFunc(p.remainderOptions, isNoBetter), o)
		}
	}
}

// leastRisky keeps the options whose nodes the scheduler is most likely to use for the need. Unless a pool is being searched for its pods, an untried
// pool counts as safe.
func (p *placer) leastRisky(need *model.Need, options []launchOption) []launchOption {
	backoffs := &p.StateOf(need).Backoffs
	if !backoffs.HasBackoff() {
		return options
	}
	isWorthTrying := func(o launchOption) bool {
		return !backoffs.TooExpensive(o.pool) && backoffs.Risk(o.pool) < model.RiskFailed
	}
	if slices.ContainsFunc(options, isWorthTrying) {
		options = slices.DeleteFunc(options, func(o launchOption) bool { return backoffs.TooExpensive(o.pool) })
	}
	least := model.RiskFailed
	for _, o := range options {
		least = min(least, backoffs.Risk(o.pool))
	}
	if backoffs.Search == nil {
		least = max(least, model.RiskUntried)
	}
	return slices.DeleteFunc(options, func(o launchOption) bool { return backoffs.Risk(o.pool) > least })
}

// launchBlocked returns why no node may be launched for the need, or "" if one may. While the search for a pool is paused, usually only the closed
// pools are blocked. So a pool that was not tried yet may be used as soon as it has stock.
func (p *placer) launchBlocked(need *model.Need) string {
	if p.NoNewHeadroom && need.Headroom > 0 {
		return "a limit is reached, and pods come first"
	}
	backoffs := &p.StateOf(need).Backoffs
	searchIsPaused := backoffs.Search != nil && backoffs.Search.Closed
	if searchIsPaused && (need.Unit.IsGang() || len(backoffs.Pools) == 0) {
		return whyPaused(backoffs, need)
	}
	return ""
}

// highestRank keeps the options that pods of the need rank highest.
func highestRank(need *model.Need, options []launchOption) []launchOption {
	if !need.HasRanks() {
		return options
	}
	return highest(options, need.LaunchRank)
}

// highestTier keeps the options of the highest tier.
func highestTier(options []launchOption) []launchOption {
	return highest(options, func(pool *model.Pool) int { return pool.Tier })
}

// highest keeps the options whose pools have the highest key.
func highest(options []launchOption, sortKey func(*model.Pool) int) []launchOption {
	most := 0
	for i := range options {
		most = max(most, sortKey(options[i].pool))
	}
	return slices.DeleteFunc(options, func(o launchOption) bool { return sortKey(o.pool) < most })
}
