package plan

import (
	"cmp"
	"math"
	"slices"

	"github.com/drover-sh/drover/internal/plan/alternatives"
	"github.com/drover-sh/drover/internal/plan/model"
	"github.com/drover-sh/drover/internal/plan/packers"
)

// Pods that arrive one service at a time get nodes that are just large enough, and a merge later replaces these by one set of nodes. Larger nodes
// from the start would cost more, as the planner cannot tell when new services will stop coming. Pods move only once, so an early merge would leave
// out the later machines for good. So if a tenth of the machines are new, and at least three, consolidation waits until the cluster stops growing,
// for at most 15 minutes.
//
// A merge launches all its nodes first, so it has further limits:
//
//   - A spot node gets at most two thirds of all pods, and of the pods of each need, unless a node had more before. So if no spot type lies between
//     the small nodes and one that holds all pods, there may be no merge.
//   - It leaves out nodes for which a scheduled budget of 0 begins within 30 minutes. In a window of less than an hour, it uses the first half.
//
// If the demand falls during a merge, the new nodes are too large for an hour. If it keeps falling and returning, a merge rarely pays.

const (
	// maxRepacked and maxRegrouped bound the machines that one merge replaces, as the old and the new ones are paid for at the same time. Later
	// merges take the others. Pods with rules run on smaller machines.
	maxRepacked  = 128
	maxRegrouped = 256
	// maxDrainRounds bounds them further, as a multiple of the machines that a budget drains at a time.
	maxDrainRounds = 16
	// A merge is also tried without its twins if they are more than fewTwins of its cost, and only without them above mostTwins.
	fewTwins  = 0.1
	mostTwins = 0.5
)

// mergers returns sets of machines that cheaper new nodes could replace, if the Review asks for that. most is how many machines may be drained
// at a time. Sets whose new nodes would not wait long for the drains come first, and then those that gain most.
func (c consolidation) mergers(most int32) (found []merger) {
	// The target of an earlier consolidation may have room once its pods have arrived.
	awaitsPods := func(h *model.Host) bool { return h.Busy && h.Keeps > 0 && h.Pods > 0 }
	if c.in.Review == nil || !c.in.Review.Merge || slices.ContainsFunc(c.Hosts, awaitsPods) {
		return nil
	}
	c.WithOwnEffort(maxSearch, func() { found = c.repacked(most) })
	limits := c.SpotLimits()
	repacked := len(found)
	found = slices.DeleteFunc(found, func(m merger) bool { return !limits.Allow(m.hosts) })
	c.WithOwnEffort(maxSearch, func() { found = append(found, c.regrouped(most, len(found) < repacked)...) })
	step := int32(math.MaxInt32)
	if most != math.MaxInt32 {
		step = cmp.Or(c.in.Review.Step, step)
	}
	slices.SortStableFunc(found, func(a, b merger) int {
		return cmp.Or(cmp.Compare(a.launchesBeyond(step), b.launchesBeyond(step)), cmp.Compare(b.gain, a.gain))
	})
	return found
}

// merge makes the first of the merges that the guards accept, and reports whether there was one. In a rehearsal, misplaced pods may keep
// machines that cost up to half of its saving: it still pays then, and hardly any set of nodes would suit kube-scheduler in every order.
func merge(found []merger, rehearse bool) bool {
	return slices.ContainsFunc(found, func(m merger) bool {
		r := m.revision()
		r.Guards = []model.Guard{leavesHalfOfLimits(m.p), m.p.KeepsAllWidths(), m.p.KeepsServices, m.p.KeepsAllowedPlaces(),
			alternatives.KeepsSaving(m.p, m.replaced...)}
		if rehearse {
			r.Guards = append(r.Guards, passesRehearsal(m.p, m.saving/2))
		}
		return m.p.Improve(r)
	})
}

// leavesHalfOfLimits guards that pods that arrive during the drains can still get new nodes.
func leavesHalfOfLimits(p *model.Placement) model.Guard {
	before := slices.Clone(p.Left)
	return func(model.Outcome) bool {
		for j, left := range p.Left {
			if left < min(before[j], before[j]/2) {
				return false
			}
		}
		return true
	}
}

// mergeable returns as many of the first machines as may be merged, and as the budgets drain in maxDrainRounds.
func (c consolidation) mergeable(machines []model.Ranked, most int32) (sources []model.Ranked) {
	left := c.movesLeft(most)
	taken := map[string]int{}
	for _, h := range machines {
		moves, limited := left[h.Machine.Group]
		tooMany := len(sources)/maxDrainRounds >= int(most) || (limited && taken[h.Machine.Group]/maxDrainRounds >= int(moves))
		if !tooMany && !h.Machine.NoMerge && !h.Prepaid && h.Toll < h.Cost/2 {
			sources = append(sources, h)
			taken[h.Machine.Group]++
		}
	}
	return sources
}

// repacked asks the linear program about the 2, 4, 8 and so on machines that waste most. It knows no rule by host name.
func (c consolidation) repacked(most int32) (found []merger) {
	plain := func(h *model.Host) bool {
		return movable(h) && !h.Has(func(d *model.Demand) bool { return !c.Interchangeable(d) || c.TallyOf(d).Need != nil })
	}
	sources := c.mergeable(model.LeastUsed(c.Hosts, plain), most)
	for size, last := 2, 1; size <= maxRepacked && last < len(sources); size *= 2 {
		k := packers.ForMachines(c.Placement, sources[:min(size, len(sources))])
		if len(k.Replaced) <= last || dependsOnLuck(c.Placement, k) {
			break
		}
		last = len(k.Replaced)
		m := merger{p: c.Placement, replaced: k.Replaced, hosts: k.Solve()}
		if m.hosts != nil && m.pays() {
			found = append(found, m)
		}
	}
	return found
}

// regrouped asks the search for a set of nodes about the machines that waste most, then about half of them, and so on. Without
// always, it does so only for pods that the linear program packs badly.
func (c consolidation) regrouped(most int32, always bool) (found []merger) {
	p := c.Placement
	used := func(h *model.Host) float64 { return (h.SharedWorth() + h.Toll) / h.Cost }
	wasteful := func(h *model.Host) bool { return movable(h) && used(h) < 1 && !packers.StaysAsItIs(p, h) }
	sources := c.mergeable(packers.InTurns(model.Rank(c.Hosts, wasteful, used, model.ByRank)), most)
	for size := maxRegrouped; ; {
		set := packers.OneBatch(p, sources, size)
		if len(set) < 2 || (!always && !packers.NeedsRegrouping(p, set)) {
			return found
		}
		paying, twins := regroup(p, set, &c.searches)
		found = append(found, paying...)
		sources = slices.DeleteFunc(sources, func(h model.Ranked) bool { return slices.Contains(twins, h.Host) })
		size = len(set) / 2
		if len(twins) > 0 {
			size = len(set) - len(twins)
		}
	}
}

// regroup returns the merges of a set that pay, and the machines without which it may gain more.
func regroup(p *model.Placement, set []*model.Host, known *packers.Searches) (paying []merger, twins []*model.Host) {
	for _, drafts := range packers.RegroupMachines(p, set, model.TotalPods(set) <= maxRehearsed, known) {
		m := merger{p: p, replaced: set, hosts: drafts, ruled: packers.HasRules(p, set)}
		own := m.twins()
		share := model.TotalCost(own) / model.TotalCost(drafts)
		if share <= mostTwins && m.pays() {
			paying = append(paying, m)
		}
		if share > fewTwins && twins == nil {
			twins = own
		}
	}
	return paying, twins
}

// twins returns the machines that a new node of the same offering would replace, the most used first. Their pods would be evicted for little gain.
func (m *merger) twins() (twins []*model.Host) {
	for _, draft := range m.hosts {
		for _, h := range slices.Backward(m.replaced) {
			if h.At().OfferingName == draft.At().OfferingName && !slices.Contains(twins, h) {
				twins = append(twins, h)
				break
			}
		}
	}
	return twins
}

// merger is a set of machines, and the cheaper new nodes that may replace them.
type merger struct {
	p               *model.Placement
	replaced, hosts []*model.Host
	// saving is per hour, after the tolls. gain also counts Cluster.NodeCost.
	saving, gain float64
	// ruled: the pods need many nodes even if they are few, so several small merges would save less than this one.
	ruled bool
}

// launchesBeyond returns how many of the new nodes a smaller merge could spare from waiting for the drains.
func (m merger) launchesBeyond(step int32) int {
	if m.ruled {
		return 0
	}
	return max(0, len(m.hosts)-int(step))
}

// dependsOnLuck reports whether the scheduler ignores the plan, the pods differ, and they are too many for a rehearsal.
func dependsOnLuck(p *model.Placement, k *packers.Packing) bool {
	return p.IgnoresPlans && k.Mixed() && model.TotalPods(k.Replaced) > maxRehearsed
}

// pays reports whether the new nodes pay for the evictions, and sets the saving and the gain. It compares only the offerings' prices, without Cluster.NodeCost.
func (m *merger) pays() bool {
	var toll, least float64
	for _, h := range m.replaced {
		toll += h.Toll
		least += leastShare(h) * (h.Cost - m.p.NodePrice)
	}
	before := model.TotalCost(m.replaced) - m.p.NodePrice*float64(len(m.replaced))
	after := costOfSuccessors(m.p, m.p.RoomWorth(model.AllLater, m.replaced...), m.hosts) - m.p.NodePrice*float64(len(m.hosts))
	saving := before - after
	m.saving = saving - toll
	m.gain = m.saving + m.p.NodePrice*float64(len(m.replaced)-len(m.hosts))
	return m.saving > 0 && saving >= least
}

// revision moves the pods. A machine stays if a new node would be like it and get all of its pods: then it only gets the other pods of that node.
func (m *merger) revision() model.Revision {
	replaced := slices.Clone(m.replaced)
	drafts := []*model.Host{}
	stay := map[*model.Host]*model.Host{}
	for _, draft := range m.hosts {
		i := slices.IndexFunc(replaced, func(h *model.Host) bool { return m.becomes(h, draft) })
		if i < 0 {
			drafts = append(drafts, draft)
			continue
		}
		stay[replaced[i]] = draft
		replaced = slices.Delete(replaced, i, i+1)
	}
	return model.Revision{Removes: replaced, Pack: func() bool {
		for _, h := range m.replaced {
			if draft := stay[h]; draft != nil {
				m.p.Empty(h)
				m.p.PlaceLoads(h, draft.Loads)
			}
		}
		m.p.Adopt(replaced, drafts)
		return true
	}}
}

// becomes reports whether a machine can take the place of a new node without losing a pod.
func (m *merger) becomes(h, draft *model.Host) bool {
	return h.At().OfferingName == draft.At().OfferingName && h.Pool != nil && h.Pool.Price <= draft.Pool.Price && m.p.Carries(h.Shape, draft) &&
		!slices.ContainsFunc(h.Loads, func(l model.Load) bool { return l.Pods > draft.PodsOf(l.Demand) })
}
