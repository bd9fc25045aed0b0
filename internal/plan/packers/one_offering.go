package packers

import (
	"slices"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// maxPremium is how much more the machines of one offering may cost than those that they replace.
const maxPremium = 0.08

// UseOneOffering replaces new nodes of several offerings by nodes of one offering, each with an equal part of every need. A scheduler that does not
// read plans distributes pods like this. It would fill nodes that were chosen for certain pods with others, and more nodes would be needed. Nodes are
// replaced in groups whose pods accept the same offerings and domains. It reports whether it has replaced any.
func UseOneOffering(p *model.Placement) (changed bool) {
	for _, nodes := range partsOf(p.NewNodes()) {
		if len(nodes) < 2 {
			continue
		}
		pools := poolsOfShortlistedOfferings(p.Problem, nodes[0].Tier, nodes[0].Pool.Choice)
		if splitEvenly(p, nodes, pools) {
			changed = true
		}
	}
	return changed
}

// poolsOfShortlistedOfferings returns all pools of a tier whose offering has any pool in the shortlist, sorted by name.
func poolsOfShortlistedOfferings(p *model.Problem, tier int, c *model.LabelChoice) (pools []*model.Pool) {
	wanted := map[*capacity.Offering]bool{}
	for _, pool := range p.Shortlist {
		if pool.Choice == c {
			wanted[pool.Offering] = true
		}
	}
	for _, pool := range p.AllPools {
		if pool.Tier == tier && !pool.Avoided && wanted[pool.Offering] {
			pools = append(pools, c.Apply(pool))
		}
	}
	return pools
}

// splitEvenly is like UseOneOffering, for some nodes and pools.
func splitEvenly(p *model.Placement, nodes []*model.Node, from []*model.Pool) (changed bool) {
	type needMatch struct {
		need  *model.Need
		match model.Match
	}
	accepting := map[needMatch][]byte{}
	groups := map[string][]*model.Node{}
	isConstrained := func(need *model.Need) bool {
		return !p.FreelyPackable(need) || need.Unit.IsGang() || need.HasOwnRules() || len(need.CountedBy) > 0
	}
	for _, node := range nodes {
		if node.Preempts() || node.HasNeed(isConstrained) {
			continue
		}
		pools := slices.Repeat([]byte{1}, len(from)) // 1: accepts all pods
		for _, count := range node.PodCounts {
			w := needMatch{need: count.Need, match: p.MatchFor(node, count)}
			if accepting[w] == nil {
				accepting[w] = markAccepting(p, from, w.need, w.match)
			}
			for i, accepts := range accepting[w] {
				pools[i] &= accepts
			}
		}
		groups[string(pools)] = append(groups[string(pools)], node)
	}
	for _, pools := range mathutil.SortedKeys(groups) {
		split := &evenSplit{Placement: p, from: from}
		if len(groups[pools]) > 1 && split.replace(groups[pools], pools) {
			changed = true
		}
	}
	return changed
}

// markAccepting returns a 1 for each pool that is not occupied, reaches the match for the need, and has some of each resource that the need requests.
func markAccepting(p *model.Placement, pools []*model.Pool, need *model.Need, match model.Match) []byte {
	marks := make([]byte, len(pools))
	for i, pool := range pools {
		isLacking := func(resource int) bool { return pool.Shape.Room[resource] <= 0 }
		if pool.Occupied == nil && pool.Shape.Match(need) >= match && !slices.ContainsFunc(need.RequestedIndexes, isLacking) {
			marks[i] = 1
		}
	}
	return marks
}

// evenSplit searches for the cheapest machines of one offering that each have an equal part of each need's pods.
type evenSplit struct {
	*model.Placement
	from      []*model.Pool
	podCounts []model.PodCount
	// unused is the cost of the room that remains unused on each machine: on average half of the largest pod.
	unused float64
	// best are the best machines so far. Better ones have to cost less than limit, including their unused room.
	best  []*model.Node
	limit float64
}

// replace replaces nodes by at most as many nodes of one offering, from pools that are marked with 1.
func (s *evenSplit) replace(replaced []*model.Node, accepting string) bool {
	podsByNeed := map[*model.Need]int32{}
	domains := map[string]bool{}
	for _, node := range replaced {
		s.limit += node.Cost
		domains[node.Pool.Domain] = true
		for _, count := range node.PodCounts {
			podsByNeed[count.Need] += count.Pods
			s.unused = max(s.unused, count.Need.MinCostOn(node)/2)
		}
	}
	for need, n := range podsByNeed {
		s.podCounts = append(s.podCounts, model.PodCount{Need: need, Pods: n})
	}
	model.SortByNeed(s.podCounts)
	s.limit *= 1 + maxPremium
	return s.TryProposal(s.ProposeReplacement(replaced, func() []*model.Node {
		var pools []*model.Pool // of one offering
		for i, pool := range s.from {
			if accepting[i] == 1 && s.LaunchableNodes(pool) > 0 {
				pools = append(pools, pool)
			}
			isLastOfOffering := i+1 == len(s.from) || s.from[i+1].Offering != pool.Offering
			if isLastOfOffering {
				if len(pools) >= len(domains) {
					s.distribute(cheapestOf(pools, len(domains)), len(replaced))
				}
				pools = pools[:0]
			}
		}
		return s.best
	}))
}

// cheapestOf returns the n cheapest pools, and further ones that cost no more than these.
func cheapestOf(pools []*model.Pool, n int) []*model.Pool {
	slices.SortFunc(pools, model.CheapestFirst)
	for n < len(pools) && pools[n].Cost == pools[n-1].Cost {
		n++
	}
	return pools[:n]
}

// distribute puts the pods on as few nodes of the pools as possible, and on no more than most. It keeps the nodes if they are the best so far.
func (s *evenSplit) distribute(pools []*model.Pool, most int) {
	n := 1
	each := pools[0].Cost + s.unused
	for _, pool := range pools {
		each += (pool.Cost - pools[0].Cost) / float64(len(pools))
	}
	for r, room := range pools[0].Shape.Room {
		total := int64(0)
		for _, count := range s.podCounts {
			total += int64(count.Pods) * count.Need.Request[r]
		}
		if total > 0 {
			n = max(n, int((total-1)/room)+1)
		}
	}
	for ; n <= most && float64(n)*each < s.limit && s.Spend(n); n += 1 + n/50 {
		nodes := s.drafts(pools, n)
		if len(nodes) < n {
			return
		}
		if s.spreadEvenly(nodes) {
			s.best = nodes
			s.limit = float64(n) * each
			return
		}
	}
}

// drafts returns n nodes, equally many from each pool, or fewer if the stock is too small. They are not part of the plan.
func (s *evenSplit) drafts(pools []*model.Pool, n int) (nodes []*model.Node) {
	s.WithDraftStock(nil, func() {
		for last := -1; len(nodes) > last; {
			last = len(nodes)
			for _, pool := range pools {
				if len(nodes) < n && s.LaunchableNodes(pool) > 0 {
					node := model.NewDraft(pool)
					s.TakeStock(1, node)
					nodes = append(nodes, node)
				}
			}
		}
	})
	return nodes
}

// spreadEvenly puts an equal part of each need's pods on each node, as far as there is room. It returns false if there is not enough room.
func (s *evenSplit) spreadEvenly(nodes []*model.Node) bool {
	next := 0 // the node that gets the next pod
	for _, count := range s.podCounts {
		open := slices.Clone(nodes)
		for left := count.Pods; left > 0; {
			open = slices.DeleteFunc(open, func(node *model.Node) bool { return s.PodsThatFit(node, count.Need, model.CheckResources) == 0 })
			if len(open) == 0 || !s.Spend(len(open)) {
				return false
			}
			part := max(1, left/int32(len(open)))
			for range min(len(open), int(left)) {
				node := open[next%len(open)]
				next++
				n := min(part, left, s.PodsThatFit(node, count.Need, model.CheckResources))
				node.Put(count.Need, n)
				left -= n
			}
		}
	}
	return true
}
