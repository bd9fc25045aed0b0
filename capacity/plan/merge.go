package plan

import (
	"cmp"
	"slices"
)

// maxMerged bounds the machines that one merge replaces, as the old and the new ones are paid for at the same time. Later merges take the others.
const maxMerged = 128

// merge replaces a set of machines by a cheaper set of new ones for the same pods, if the Review asks for it. It tries the 2, 4, 8 and so on
// machines that waste most, and takes the set that saves most after its tolls, if the guards accept it. Sets that launch at most step nodes come first.
func merge(p *placer, left groupMoves, step int32, guards ...guard) {
	// The target of an earlier consolidation may have room once its pods have arrived.
	if p.in.Review == nil || !p.in.Review.Merge || slices.ContainsFunc(p.hosts, func(h *host) bool { return h.busy && h.keeps > 0 && h.pods > 0 }) {
		return
	}
	mergeable := func(h *host) bool {
		return movable(h) && left.allows(h) && !h.prepaid && h.toll < h.cost/2 &&
			!h.has(func(d *demand) bool { return !p.interchangeable(d) || p.of(d).need != nil })
	}
	sources := leastUsed(p.hosts, mergeable)
	var found []merger
	for size, last := 2, 1; size <= maxMerged && last < len(sources); size *= 2 {
		m := newMerger(p.placement, sources[:min(size, len(sources))])
		if len(m.replaced) <= last || m.dependsOnLuck() {
			break
		}
		last = len(m.replaced)
		if m.solve() {
			found = append(found, m)
		}
	}
	slices.SortStableFunc(found, func(a, b merger) int {
		return cmp.Or(cmp.Compare(max(len(a.hosts), int(step)), max(len(b.hosts), int(step))), cmp.Compare(b.gain, a.gain))
	})
	for _, m := range found {
		r := m.revision()
		r.guards = append(slices.Clip(guards), p.keepsAllWidths())
		if p.improve(r) {
			return
		}
	}
}

// merger is the packing of the pods of some machines.
type merger struct {
	*packing
	// gain is the saving per hour after the tolls.
	gain float64
}

// newMerger includes as many of the sources as one packing takes.
func newMerger(p *placement, sources []ranked) merger {
	k := &packing{p: p}
	for _, h := range sources {
		if len(k.pods) < maxPortions {
			k.include(h.host)
		}
	}
	if len(k.pods) > 1 {
		k.spare = spareRoom
	}
	return merger{packing: k}
}

// dependsOnLuck reports whether the scheduler ignores the plan, the pods differ, and they are too many for a rehearsal.
func (m *merger) dependsOnLuck() bool {
	pods := int32(0)
	for _, l := range m.pods {
		pods += l.pods
	}
	return m.p.ignoresPlans && len(m.pods) > 1 && pods > maxRehearsed
}

// solve reports whether there are new nodes that pay for the evictions. It compares only the offerings' prices, without Cluster.NodeCost.
func (m *merger) solve() bool {
	found := m.packing.solve() != nil
	before, toll, least := m.limit-m.p.nodePrice*float64(len(m.replaced)), 0.0, 0.0
	for _, h := range m.replaced {
		toll, least = toll+h.toll, least+leastShare(h)*(h.cost-m.p.nodePrice)
	}
	saving := before - m.cost + m.p.nodePrice*float64(len(m.hosts)) - minValuesCost(m.p, m.hosts...)
	m.gain = saving - toll
	return found && m.gain > 0 && saving >= least
}

// revision moves the pods. A machine stays if a new node would be like it and get all of its pods: then it only gets the other pods of that node.
func (m *merger) revision() revision {
	replaced, drafts, stay := slices.Clone(m.replaced), []*host{}, map[*host]*host{}
	for _, draft := range m.hosts {
		i := slices.IndexFunc(replaced, func(h *host) bool { return m.becomes(h, draft) })
		if i < 0 {
			drafts = append(drafts, draft)
			continue
		}
		stay[replaced[i]] = draft
		replaced = slices.Delete(replaced, i, i+1)
	}
	return revision{removes: replaced, pack: func() bool {
		for _, h := range m.replaced {
			if draft := stay[h]; draft != nil {
				m.p.empty(h)
				m.p.placeLoads(h, draft.loads)
			}
		}
		m.p.adopt(replaced, drafts)
		return true
	}}
}

// becomes reports whether a machine can take the place of a new node without losing a pod.
func (m *merger) becomes(h, draft *host) bool {
	return h.at().offeringName == draft.at().offeringName && h.pool != nil && h.pool.price <= draft.pool.price && m.p.carries(h.shape, draft) &&
		!slices.ContainsFunc(h.loads, func(l load) bool { return l.pods > draft.podsOf(l.demand) })
}
