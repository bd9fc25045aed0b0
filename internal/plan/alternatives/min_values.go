package alternatives

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// addMinValues adds the cheapest alternatives that have further values of the labels in MinValues. It takes expensive and crowded pools only if the
// others do not suffice, and more specialized pools last.
func (o *LaunchOptions) addMinValues() {
	least := o.pools[0].Offering.MinValues
	passes := []func(*model.Pool) bool{
		func(pool *model.Pool) bool {
			return !o.moreSpecialized(pool) && !o.tooExpensive(pool) && !o.crowded(pool)
		},
		func(pool *model.Pool) bool { return !o.moreSpecialized(pool) },
		o.moreSpecialized,
	}
	for _, key := range mathutil.SortedKeys(least) {
		values := o.values(key)
		for _, takes := range passes {
			for _, pool := range o.unexamined {
				if len(values) >= int(least[key]) || len(o.pools) == maxOffered {
					break
				}
				if !o.requiredRoom.Within(pool.Shape.Capacity) || !takes(pool) {
					continue
				}
				if v, has := pool.Label(key); has && !values[v] && o.add(pool) {
					values[v] = true
				}
			}
		}
	}
}

func (o *LaunchOptions) values(key string) map[string]bool {
	values := map[string]bool{}
	for _, pool := range o.pools {
		if v, has := pool.Label(key); has {
			values[v] = true
		}
	}
	return values
}

// UnmetMinValuesKey returns the first label with fewer values than MinValues asks for; empty if there is none.
func (o *LaunchOptions) UnmetMinValuesKey() string {
	least := o.pools[0].Offering.MinValues
	for _, key := range mathutil.SortedKeys(least) {
		if len(o.values(key)) < int(least[key]) {
			return key
		}
	}
	return ""
}

func meetsMinValues(p *model.Placement, pool *model.Pool, node *model.Node) bool {
	return len(pool.Offering.MinValues) == 0 || priceWithMinValues(p, pool, node) < mathutil.MaxCost
}

// priceWithMinValues returns how much a node of the pool may cost for the node's pods, with the alternatives that MinValues requires. It returns
// MaxCost if MinValues cannot be met. A provider may choose any spot alternative, but launches the cheapest on-demand one.
func priceWithMinValues(p *model.Placement, pool *model.Pool, node *model.Node) float64 {
	if len(pool.Offering.MinValues) == 0 {
		return pool.Price
	}
	o := newLaunchOptions(p, pool, node, slices.Clone(p.LimitsLeft), nil)
	if o.UnmetMinValuesKey() != "" {
		return mathutil.MaxCost
	}
	if mostExpensive := slices.MaxFunc(o.pools, model.CheapestFirst); pool.Offering.Spot && o.tooExpensive(mostExpensive) {
		return mostExpensive.Price
	}
	return pool.Price
}

// MinValuesCost returns how much more than planned the new nodes of a consolidation may cost. If the provider's choice saved nothing, the
// same consolidation would start again.
func MinValuesCost(p *model.Placement, nodes ...*model.Node) (more float64) {
	for _, node := range nodes {
		more += priceWithMinValues(p, node.Pool, node) - node.Pool.Price
	}
	return more
}

// MeetMinValues replaces new nodes with too few alternatives by nodes in another domain, or by smaller ones. If that does not help, a node
// stays as it is. It reports whether it has replaced any.
func MeetMinValues(p *model.Placement) (changed bool) {
	for _, node := range p.NewNodes() {
		if node.Preempts() || meetsMinValues(p, node.Pool, node) {
			continue
		}
		pack := func() bool {
			found := addWithMinValues(p, node, p.RemoveAllPods(node))
			p.DropEmpty()
			return found
		}
		if p.TryProposal(model.Proposal{Removes: []*model.Node{node}, Pack: pack, Guards: []model.Guard{p.KeepsRulesBetweenPods()}}) {
			changed = true
		}
	}
	return changed
}

// addWithMinValues adds a node for the pods that is similar to old and meets MinValues. If there is none, it tries the same for each half of the
// pods. It reports whether all pods have got a node.
func addWithMinValues(p *model.Placement, old *model.Node, counts []model.PodCount) bool {
	draft := model.NewDraft(old.Pool)
	for _, count := range counts {
		draft.Put(count.Need, count.Pods)
	}
	p.Visits -= len(p.AllPools)
	if p.Visits <= 0 {
		return false
	}
	var best *model.Pool
	needed := draft.RequiredRoom()
	for _, d := range old.Pool.Offering.Domains {
		for _, pool := range p.InterchangeablePools(p.PoolByName(model.PoolName{OfferingName: old.Pool.OfferingName, Domain: d.Name})) {
			if pool.Avoided || pool.Tier != old.Tier {
				continue
			}
			if pool.Price > (1+alternativePremium)*old.Pool.Price || (best != nil && model.CheapestFirst(pool, best) > 0) {
				break
			}
			if !needed.Within(pool.Shape.Capacity) {
				continue
			}
			pool = old.Pool.Choice.Apply(pool)
			if p.LaunchableNodes(pool) > 0 && MayReplace(p, pool, draft) {
				if meetsMinValues(p, pool, draft) {
					best = pool
				}
				break // the other interchangeable pools have the same alternatives
			}
		}
	}
	if best != nil {
		p.PlacePodCounts(p.AddNode(best), counts)
		return true
	}
	mustShareNode := func(need *model.Need) bool {
		return need.Unit.SameNode || (need.TiedToNode && len(need.Affinities) > 0)
	}
	if draft.Pods < 2 || draft.HasNeed(mustShareNode) {
		return false
	}
	first, second := halve(counts)
	return addWithMinValues(p, old, first) && addWithMinValues(p, old, second)
}

// halve splits each pod count in two. Odd pods go to the two halves in turn.
func halve(counts []model.PodCount) (first, second []model.PodCount) {
	odd := int32(0)
	for _, count := range counts {
		n := (count.Pods + odd) / 2
		odd = (count.Pods + odd) % 2
		if n > 0 {
			first = append(first, model.PodCount{Need: count.Need, Pods: n})
		}
		if n < count.Pods {
			second = append(second, model.PodCount{Need: count.Need, Pods: count.Pods - n})
		}
	}
	return first, second
}
