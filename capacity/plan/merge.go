package plan

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/capacity/plan/internal/model"
	"github.com/drover-sh/drover/capacity/plan/internal/packers"
)

// maxMerged bounds the machines that one merge replaces, as the old and the new ones are paid for at the same time. Later merges take the others.
const maxMerged = 128

// merge replaces a set of machines by a cheaper set of new ones for the same pods, if the Review asks for it. It tries the 2, 4, 8 and so on
// machines that waste most, and takes the set that saves most after its tolls, if the guards accept it. Sets that launch at most step nodes come first.
func merge(p *placer, left groupMoves, step int32, guards ...model.Guard) {
	// The target of an earlier consolidation may have room once its pods have arrived.
	if p.in.Review == nil || !p.in.Review.Merge || slices.ContainsFunc(p.Hosts, func(h *model.Host) bool { return h.Busy && h.Keeps > 0 && h.Pods > 0 }) {
		return
	}
	mergeable := func(h *model.Host) bool {
		return movable(h) && left.allows(h) && !h.Prepaid && h.Toll < h.Cost/2 &&
			!h.Has(func(d *model.Demand) bool { return !p.Interchangeable(d) || p.TallyOf(d).Need != nil })
	}
	sources := model.LeastUsed(p.Hosts, mergeable)
	var found []merger
	for size, last := 2, 1; size <= maxMerged && last < len(sources); size *= 2 {
		k := packers.ForMachines(p.Placement, sources[:min(size, len(sources))])
		if len(k.Replaced) <= last || dependsOnLuck(p.Placement, k) {
			break
		}
		last = len(k.Replaced)
		m := merger{p: p.Placement, replaced: k.Replaced, hosts: k.Solve()}
		if m.hosts != nil && m.pays() {
			found = append(found, m)
		}
	}
	slices.SortStableFunc(found, func(a, b merger) int {
		return cmp.Or(cmp.Compare(max(len(a.hosts), int(step)), max(len(b.hosts), int(step))), cmp.Compare(b.gain, a.gain))
	})
	for _, m := range found {
		r := m.revision()
		r.Guards = append(slices.Clip(guards), p.KeepsAllWidths())
		if p.Improve(r) {
			return
		}
	}
}

// merger is a set of machines, and the cheaper new nodes that may replace them.
type merger struct {
	p               *model.Placement
	replaced, hosts []*model.Host
	// gain is the saving per hour after the tolls.
	gain float64
}

// dependsOnLuck reports whether the scheduler ignores the plan, the pods differ, and they are too many for a rehearsal.
func dependsOnLuck(p *model.Placement, k *packers.Packing) bool {
	var pods int64
	for _, h := range k.Replaced {
		pods += h.Pods
	}
	return p.IgnoresPlans && k.Mixed() && pods > maxRehearsed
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
	m.gain = saving - toll
	return m.gain > 0 && saving >= least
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
