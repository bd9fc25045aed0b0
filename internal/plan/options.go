package plan

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/model"
)

// The methods in this file list the pools among which a launch chooses. They have to be fast: a search for consolidations calls them for each pod
// that finds no free room.

// classOptions is what listOptions has found out about the pools of a class. Only their sizes and prices differ.
type classOptions struct {
	examined bool
	// room is how many of the pods the rules allow on a new node of any size.
	room int32
	// sufficient is the cheapest pool so far of which one node holds all wanted pods. It may be nil.
	sufficient *model.Pool
}

// clearlyMoreExpensive is a ratio of two costs that mathutil.CompareCosts never takes for a rounding error.
const clearlyMoreExpensive = 1 + 1e-6

// excludes reports whether a pool of the class costs clearly more than one node for all wanted pods. It can then never be the best choice.
func (c *classOptions) excludes(pool *model.Pool) bool {
	return c.sufficient != nil && pool.Cost > clearlyMoreExpensive*c.sufficient.Cost && pool.Tier == c.sufficient.Tier && !pool.LastResort
}

// listOptions lists the pools that can be launched for the need, each with the cost of one node. It leaves out most of the pools that cost more than
// one node for all wanted pods.
func (p *placer) listOptions(need *model.Need, wanted int32, filter model.NodeFilter, limit int32) {
	p.options = p.options[:0]
	clear(p.classes)
	hasBackoff := p.StateOf(need).HasBackoff() // then a more expensive pool may be the better one
	singly := launchesSingly(need)
	for pool := range p.LaunchablePools(model.PodCount{Need: need}) {
		class := p.classOptionsOf(pool.Shape, need, filter)
		if class.room == 0 || class.excludes(pool) || pool.Tier < filter.Tier || !pool.AllowsPriority(need.Profile.Priority) {
			continue
		}
		room := min(class.room, model.FitCount(pool.Shape.Room, need))
		if room == 0 {
			continue
		}
		pods, nodes := p.BackoffLimits(pool, need)
		perNode := min(limit, pods, room)
		if perNode == 0 || nodes == 0 {
			continue
		}
		o := launchOption{pool: pool, nodeCount: max(1, min(wanted/perNode, p.LaunchableNodes(pool), nodes)), podsPerNode: perNode, cost: pool.Cost}
		if singly {
			o.nodeCount = 1
		}
		p.options = append(p.options, o)
		if perNode >= wanted && !hasBackoff {
			class.addSufficient(pool)
		}
	}
}

// addSufficient notes a pool of which one node holds all wanted pods. The highest tier counts, as launches come from there.
func (c *classOptions) addSufficient(pool *model.Pool) {
	if pool.LastResort || pool.Occupied != nil {
		return
	}
	if last := c.sufficient; last == nil || pool.Tier > last.Tier || (pool.Tier == last.Tier && pool.Cost < last.Cost) {
		c.sufficient = pool
	}
}

// classOptionsOf returns the entry for the class of a pool's shape. It is valid until the next call.
func (p *placer) classOptionsOf(shape *model.Shape, need *model.Need, filter model.NodeFilter) *classOptions {
	for len(p.classes) <= shape.Index {
		p.classes = append(p.classes, classOptions{})
	}
	class := &p.classes[shape.Index]
	if !class.examined && filter.Allows(shape) {
		class.room = p.PodsThatFitOnNew(shape, need, (model.ForEmptyNode|model.BetweenPods)&^model.CheckResources)
	}
	class.examined = true
	return class
}

// launchesSingly reports whether each new node for pods of the need changes where their rules allow the next one.
func launchesSingly(need *model.Need) bool {
	excludesDomain := func(r model.Rule) bool { return r.MatchesSelf && r.Key != model.HostnameKey }
	requiresSameNode := func(r model.Rule) bool { return r.MatchesSelf && r.Key == model.HostnameKey }
	return slices.ContainsFunc(need.AntiAffinities, excludesDomain) || slices.ContainsFunc(need.Affinities, requiresSameNode)
}
