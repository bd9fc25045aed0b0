package plan

import (
	"cmp"
	"math"
	"slices"

	"github.com/drover-sh/drover/internal/plan/alternatives"
	"github.com/drover-sh/drover/internal/plan/model"
	"github.com/drover-sh/drover/internal/plan/packers"
)

// Pods that arrive one service at a time get nodes that are just large enough. A merge later replaces these by one set of nodes. Larger nodes from
// the start would cost more, because the planner cannot tell when new services will stop coming. Pods move only once, so an early merge would leave
// out the later machines for good. So if a tenth of the machines are new, and at least three, consolidation waits until the cluster stops growing,
// for at most 15 minutes.
//
// A merge launches all its nodes first, so it has further limits:
//
//   - A spot node gets at most two thirds of all pods, and of the pods of each need, unless a node had more before. So if no spot type lies between
//     the small nodes and one that holds all pods, there may be no merge.
//   - It leaves out nodes for which a scheduled budget of 0 begins within 30 minutes. In a window of less than an hour, it uses the first half.
//
// If the demand falls during a merge, the new nodes are too large for an hour. If it keeps falling and returning, a merge rarely pays off.

const (
	// maxRepacked and maxRegrouped bound the machines that one merge replaces, as the old and the new ones are paid for at the same time. Later
	// merges take the others. Pods with rules run on smaller machines.
	maxRepacked  = 128
	maxRegrouped = 256
	// maxDrainRounds bounds them further, as a multiple of the machines that a budget drains at a time.
	maxDrainRounds = 16
	// Some new nodes of a merge may have the same offering as an old one. If these make up more than retryLikeForLike of its cost, the merge is also
	// tried without them. Above maxLikeForLike, it is tried only without them.
	retryLikeForLike = 0.1
	maxLikeForLike   = 0.5
)

// findMerges returns sets of machines that cheaper new nodes could replace, if SearchOptions.Merge is set. maxMoves is how many machines may be
// drained at a time. Sets whose new nodes would not wait long for the drains come first, and then those that gain most.
func (c *consolidation) findMerges(maxMoves int32) (found []mergeOption) {
	// The target of an earlier consolidation may have room once its pods have arrived.
	awaitsPods := func(node *model.Node) bool { return c.busy.Has(node) && node.TargetUsage > 0 && node.Pods > 0 }
	if c.in.Search == nil || !c.in.Search.Merge || slices.ContainsFunc(c.Nodes, awaitsPods) {
		return nil
	}
	c.WithOwnEffort(maxSearchEffort, func() { found = c.mergesByRepacking(maxMoves) })
	limits := c.SpotLimits()
	repacked := len(found)
	found = slices.DeleteFunc(found, func(m mergeOption) bool { return !limits.Allow(m.drafts) })
	exceededSpotLimits := len(found) < repacked
	c.WithOwnEffort(maxSearchEffort, func() { found = append(found, c.mergesByRegrouping(maxMoves, exceededSpotLimits)...) })
	maxLaunches := int32(math.MaxInt32)
	if maxMoves != math.MaxInt32 {
		maxLaunches = cmp.Or(c.in.Search.MaxReplacements, maxLaunches)
	}
	slices.SortStableFunc(found, func(a, b mergeOption) int {
		return cmp.Or(cmp.Compare(a.launchesBeyond(maxLaunches), b.launchesBeyond(maxLaunches)), cmp.Compare(b.gain, a.gain))
	})
	return found
}

// applyFirstMerge applies the first of the merges that the guards accept. It returns the moves, or false if there is no such merge.
//
// The validation lets misplaced pods keep machines that cost up to half of the savings. The merge still saves money then, and hardly any set of nodes
// would suit kube-scheduler in every order.
func (c *consolidation) applyFirstMerge(merges []mergeOption, validate bool) (moves []move, ok bool) {
	for _, m := range merges {
		proposal := m.proposal()
		proposal.Guards = []model.Guard{
			leavesHalfOfLimits(c.Placement), c.KeepsAllSpreads(), c.KeepsServices, c.KeepsAllowedPlaces(),
			alternatives.KeepsSavings(c.Placement, m.replaced...),
		}
		if validate {
			proposal.Guards = append(proposal.Guards, c.passesValidation(m.savings/2))
		}
		if !c.TryProposal(proposal) {
			continue
		}
		for _, node := range proposal.Removes {
			moves = append(moves, move{from: node})
		}
		return moves, true
	}
	return nil, false
}

// leavesHalfOfLimits guards that pods that arrive during the drains can still get new nodes.
func leavesHalfOfLimits(p *model.Placement) model.Guard {
	before := slices.Clone(p.LimitsLeft)
	return func(model.Outcome) bool {
		for j, left := range p.LimitsLeft {
			if left < min(before[j], before[j]/2) {
				return false
			}
		}
		return true
	}
}

// mergeable returns the first machines that may be merged, as far as the budgets can drain them in maxDrainRounds.
func (c *consolidation) mergeable(machines []model.SortedNode, maxMoves int32) (candidates []model.SortedNode) {
	left := c.groupMovesLeft(maxMoves)
	taken := map[string]int{}
	for _, node := range machines {
		group := node.Machine.Group
		groupLimit, limited := left[group]
		tooMany := len(candidates)/maxDrainRounds >= int(maxMoves) || (limited && taken[group]/maxDrainRounds >= int(groupLimit))
		if !tooMany && !node.Machine.NoMerge && !node.Prepaid && c.disruptionCosts.of(node.Node) < node.Cost/2 {
			candidates = append(candidates, node)
			taken[group]++
		}
	}
	return candidates
}

// mergesByRepacking solves the linear program for the 2, 4, 8 and so on least used machines. It leaves out machines with rules by host name, which
// the linear program does not know.
func (c *consolidation) mergesByRepacking(maxMoves int32) (found []mergeOption) {
	isConstrained := func(need *model.Need) bool { return !c.FreelyPackable(need) || c.StateOf(need).Search != nil }
	isPackable := func(node *model.Node) bool { return c.movable(node) && !node.HasNeed(isConstrained) }
	candidates := c.mergeable(c.leastUsed(isPackable), maxMoves)
	for size, last := 2, 1; size <= maxRepacked && last < len(candidates); size *= 2 {
		pk := packers.ForMachines(c.Placement, candidates[:min(size, len(candidates))])
		if len(pk.Replaced) <= last || isUnpredictable(c.Placement, pk) {
			break
		}
		last = len(pk.Replaced)
		m := mergeOption{p: c.Placement, replaced: pk.Replaced, drafts: pk.Solve()}
		if m.drafts != nil && m.savesEnough(c.disruptionCosts) {
			found = append(found, m)
		}
	}
	return found
}

// mergesByRegrouping searches for a set of nodes that replaces the least used machines, then half of them, and so on. Unless always is true, it does
// so only for pods that the linear program packs badly.
func (c *consolidation) mergesByRegrouping(maxMoves int32, always bool) (found []mergeOption) {
	p := c.Placement
	used := func(node *model.Node) float64 { return (node.MinSharedCost() + c.disruptionCosts.of(node)) / node.Cost }
	isCandidate := func(node *model.Node) bool {
		return c.movable(node) && used(node) < 1 && !packers.MustNotBeReplaced(p, node)
	}
	leastUsed := model.SortNodes(c.Nodes, isCandidate, used, model.BySortKey)
	candidates := c.mergeable(packers.InterleaveServices(leastUsed), maxMoves)
	for size := maxRegrouped; ; {
		set := packers.FirstBatch(p, candidates, size)
		if len(set) < 2 || (!always && !packers.NeedsRegrouping(p, set)) {
			return found
		}
		merges, betterKept := c.regroup(set)
		found = append(found, merges...)
		candidates = slices.DeleteFunc(candidates, func(node model.SortedNode) bool { return slices.Contains(betterKept, node.Node) })
		// The next set is half as large, or only lacks the machines that are better kept.
		size = len(set) / 2
		if len(betterKept) > 0 {
			size = len(set) - len(betterKept)
		}
	}
}

// regroup returns the merges of a set of machines that save enough. It also returns the machines without which a merge may gain more.
func (c *consolidation) regroup(set []*model.Node) (merges []mergeOption, betterKept []*model.Node) {
	p := c.Placement
	fewPods := model.TotalPods(set) <= maxValidatedPods
	for _, drafts := range packers.RegroupMachines(p, set, fewPods, &c.searches) {
		m := mergeOption{p: p, replaced: set, drafts: drafts, hasRules: packers.HasRules(p, set)}
		likeForLike := m.likeForLike()
		fraction := model.TotalCost(likeForLike) / model.TotalCost(drafts)
		if fraction <= maxLikeForLike && m.savesEnough(c.disruptionCosts) {
			merges = append(merges, m)
		}
		if fraction > retryLikeForLike && betterKept == nil {
			betterKept = likeForLike
		}
	}
	return merges, betterKept
}

// likeForLike returns the machines that a new node of the same offering would replace, the most used first. Their pods would be evicted for little gain.
func (m *mergeOption) likeForLike() (twins []*model.Node) {
	for _, draft := range m.drafts {
		for _, node := range slices.Backward(m.replaced) {
			if node.PoolName().OfferingName == draft.PoolName().OfferingName && !slices.Contains(twins, node) {
				twins = append(twins, node)
				break
			}
		}
	}
	return twins
}

// mergeOption is a set of machines, and the drafts of cheaper nodes that may replace them.
type mergeOption struct {
	p                *model.Placement
	replaced, drafts []*model.Node
	// savings is per hour, after the disruption costs. gain also counts Cluster.NodeCost.
	savings, gain float64
	// hasRules is true if the pods need many nodes even if they are few. Several small merges would then save less than this one.
	hasRules bool
}

// launchesBeyond returns how many of the new nodes would wait idle for the drains, if a smaller merge could avoid that.
func (m mergeOption) launchesBeyond(step int32) int {
	if m.hasRules {
		return 0
	}
	return max(0, len(m.drafts)-int(step))
}

// isUnpredictable reports whether the scheduler ignores the plan, the pods differ, and they are too many for a validation.
func isUnpredictable(p *model.Placement, pk *packers.Packing) bool {
	return p.IgnoresPlans && pk.Mixed() && model.TotalPods(pk.Replaced) > maxValidatedPods
}

// savesEnough sets the savings and the gain, and reports whether the savings justify the evictions. That depends only on the offerings' prices,
// without Cluster.NodeCost.
func (m *mergeOption) savesEnough(costs disruptionCosts) bool {
	var disruptionCost, required float64
	for _, node := range m.replaced {
		disruptionCost += costs.of(node)
		required += minSavingsFraction(node) * (node.Cost - m.p.NodePrice)
	}
	roomValue := m.p.FreeRoomValue(model.AllGrowth, m.replaced...)
	before := model.TotalCost(m.replaced) - m.p.NodePrice*float64(len(m.replaced))
	after := costOfReplacements(m.p, roomValue, m.drafts) - m.p.NodePrice*float64(len(m.drafts))
	saved := before - after
	m.savings = saved - disruptionCost
	m.gain = m.savings + m.p.NodePrice*float64(len(m.replaced)-len(m.drafts))
	return m.savings > 0 && saved >= required
}

// proposal returns the proposal that moves the pods. A machine stays if a new node would be like it, and would get all of its pods. The machine then
// gets the other pods of that node.
func (m *mergeOption) proposal() model.Proposal {
	replaced := slices.Clone(m.replaced)
	drafts := []*model.Node{}
	stay := map[*model.Node]*model.Node{}
	for _, draft := range m.drafts {
		i := slices.IndexFunc(replaced, func(node *model.Node) bool { return m.canServeAs(node, draft) })
		if i < 0 {
			drafts = append(drafts, draft)
			continue
		}
		stay[replaced[i]] = draft
		replaced = slices.Delete(replaced, i, i+1)
	}
	return model.Proposal{Removes: replaced, Pack: func() bool {
		for _, node := range m.replaced {
			if draft := stay[node]; draft != nil {
				m.p.RemoveAllPods(node)
				m.p.PlacePodCounts(node, draft.PodCounts)
			}
		}
		m.p.ReplaceByDrafts(replaced, drafts)
		return true
	}}
}

// canServeAs reports whether a machine can take the place of a new node without losing a pod.
func (m *mergeOption) canServeAs(node, draft *model.Node) bool {
	if node.PoolName().OfferingName != draft.PoolName().OfferingName || node.Pool == nil || node.Pool.Price > draft.Pool.Price {
		return false
	}
	losesPods := func(count model.PodCount) bool { return count.Pods > draft.PodsOf(count.Need) }
	return m.p.AdmitsAllPodsOf(node.Shape, draft) && !slices.ContainsFunc(node.PodCounts, losesPods)
}
