package plan

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/capacity/plan/internal/model"
	"github.com/drover-sh/drover/capacity/plan/internal/packers"
)

// maxRepacked and maxRegrouped bound the machines that one merge replaces, as the old and the new ones are paid for at the same time. Later
// merges take the others. Pods with rules run on smaller machines.
const (
	maxRepacked  = 128
	maxRegrouped = 256
)

// mergers returns sets of machines that cheaper new nodes could replace, if the Review asks for that. The first has no need to be divided into
// steps, if there is such a set, and gains most.
func mergers(p *placer, left groupMoves, step int32) []merger {
	// The target of an earlier consolidation may have room once its pods have arrived.
	awaitsPods := func(h *model.Host) bool { return h.Busy && h.Keeps > 0 && h.Pods > 0 }
	if p.in.Review == nil || !p.in.Review.Merge || slices.ContainsFunc(p.Hosts, awaitsPods) {
		return nil
	}
	mergeable := func(h *model.Host) bool { return movable(h) && left.allows(h) && !h.Prepaid && h.Toll < h.Cost/2 }
	found := append(repacked(p.Placement, mergeable), regrouped(p.Placement, mergeable)...)
	slices.SortStableFunc(found, func(a, b merger) int {
		return cmp.Or(cmp.Compare(a.launchesBeyond(step), b.launchesBeyond(step)), cmp.Compare(b.gain, a.gain))
	})
	return found
}

// merge makes the first of the merges that the guards accept, and reports whether there was one.
func merge(found []merger, guards ...model.Guard) bool {
	return slices.ContainsFunc(found, func(m merger) bool {
		r := m.revision()
		r.Guards = append(slices.Clip(guards), m.p.KeepsAllWidths(), m.p.KeepsAllowedPlaces())
		return m.p.Improve(r)
	})
}

// repacked asks the linear program about the 2, 4, 8 and so on machines that waste most. It knows no rule by host name.
func repacked(p *model.Placement, mergeable func(*model.Host) bool) (found []merger) {
	sources := model.LeastUsed(p.Hosts, func(h *model.Host) bool {
		return mergeable(h) && !h.Has(func(d *model.Demand) bool { return !p.Interchangeable(d) || p.TallyOf(d).Need != nil })
	})
	for size, last := 2, 1; size <= maxRepacked && last < len(sources); size *= 2 {
		k := packers.ForMachines(p, sources[:min(size, len(sources))])
		if len(k.Replaced) <= last || dependsOnLuck(p, k) {
			break
		}
		last = len(k.Replaced)
		m := merger{p: p, replaced: k.Replaced, hosts: k.Solve()}
		if m.hosts != nil && m.pays() {
			found = append(found, m)
		}
	}
	return found
}

// regrouped asks the search for a set of nodes about the machines that waste most, then about half of them, and so on.
func regrouped(p *model.Placement, mergeable func(*model.Host) bool) (found []merger) {
	used := func(h *model.Host) float64 { return (h.SharedWorth() + h.Toll) / h.Cost }
	wasteful := func(h *model.Host) bool { return mergeable(h) && used(h) < 1 && !packers.StaysAsItIs(p, h) }
	set := packers.OneBatch(model.Rank(p.Hosts, wasteful, used, model.ByRank), maxRegrouped)
	for len(set) > 1 && packers.NeedsRegrouping(p, set) {
		m := merger{p: p, replaced: set, ruled: true}
		m.hosts = packers.RegroupMachines(p, set, model.TotalPods(set) <= maxRehearsed)
		if twins := m.twins(); model.TotalCost(twins) > twinShare*model.TotalCost(m.hosts) {
			set = slices.DeleteFunc(slices.Clone(set), func(h *model.Host) bool { return slices.Contains(twins, h) })
			continue
		}
		if m.hosts != nil && m.pays() {
			found = append(found, m)
		}
		set = set[:len(set)/2]
	}
	return found
}

// twinShare is the most of a merge, by cost, that may be spent on twins.
const twinShare = 0.1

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
	// gain is the saving per hour after the tolls, with Cluster.NodeCost.
	gain float64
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

// pays reports whether the new nodes pay for the evictions, and sets the gain. It compares only the offerings' prices, without Cluster.NodeCost.
func (m *merger) pays() bool {
	var toll, least float64
	for _, h := range m.replaced {
		toll += h.Toll
		least += leastShare(h) * (h.Cost - m.p.NodePrice)
	}
	before := model.TotalCost(m.replaced) - m.p.NodePrice*float64(len(m.replaced))
	saving := before - model.TotalCost(m.hosts) + m.p.NodePrice*float64(len(m.hosts)) - minValuesCost(m.p, m.hosts...)
	m.gain = saving - toll + m.p.NodePrice*float64(len(m.replaced)-len(m.hosts))
	return saving > toll && saving >= least
}

// revision moves the pods. A machine stays if a new node would be like it and get all of its pods: then it only gets the other pods of that node.
func (m *merger) revision() model.Revision {
	replaced, drafts, stay := slices.Clone(m.replaced), []*model.Host{}, map[*model.Host]*model.Host{}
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
