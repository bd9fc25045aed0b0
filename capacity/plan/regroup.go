package plan

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// serve launches nodes for one demand at a time. With rules between pods, that gives each pod a small node. The step in this file replaces
// those nodes by a set that all demands share. See docs/design/sets-of-nodes.md.

const (
	// podsPerBatch is about how many pods one search packs. Its time grows with the square of this number.
	podsPerBatch = 500
	// effortPerBatch bounds one search, and effortForAllBatches those of a large plan together.
	effortPerBatch      = 6_000_000
	effortForAllBatches = 12_000_000
)

// regroup replaces added hosts by others for the same pods that cost less, or keep them further apart. It reports whether it has replaced any.
func regroup(p *placement) bool {
	batches := batchesOf(p)
	if len(batches) == 0 {
		return false
	}
	effort := min(effortPerBatch, min(effortForAllBatches, p.effort/4)/len(batches))
	// The check reads the whole plan and rarely fails, so many batches are first checked together.
	if len(batches) > 1 {
		changed := false
		pass := func() bool {
			changed = replaceBatches(p, batches, effort, func() []guard { return nil })
			return true
		}
		if p.improve(revision{pack: pass, guards: guardsOfRules(p)}) {
			return changed
		}
	}
	return replaceBatches(p, batches, effort, func() []guard { return guardsOfRules(p) })
}

// guardsOfRules returns the guards for a packer that does not know all rules between pods.
func guardsOfRules(p *placement) []guard { return []guard{p.keepsAllWidths(), p.keepsAllowedPlaces()} }

// replaceBatches replaces each batch by its first proposal that the guards accept.
func replaceBatches(p *placement, batches [][]*host, effort int, guards func() []guard) (changed bool) {
	for _, hosts := range batches {
		for _, drafts := range newBatch(p, hosts).proposals(effort) {
			r := p.replacing(hosts, func() []*host { return drafts })
			r.guards = guards()
			if p.improve(r) {
				changed = true
				break
			}
		}
	}
	return changed
}

// batchesOf divides the added hosts that may be replaced. The hosts of a batch have the same tier and choice of labels.
func batchesOf(p *placement) (batches [][]*host) {
	for _, part := range partsOf(slices.DeleteFunc(slices.Clone(p.addedHosts()), func(h *host) bool { return staysAsItIs(p, h) })) {
		hosts, pods := worthRegrouping(p, part)
		if len(hosts) == 0 {
			continue
		}
		// Each batch gets a part of each large demand, as pods with anti-affinity can share nodes only with others.
		divided := make([][]*host, min(len(hosts), int(1+(pods-1)/podsPerBatch)))
		for i, h := range hosts {
			divided[i%len(divided)] = append(divided[i%len(divided)], h)
		}
		batches = append(batches, divided...)
	}
	return batches
}

// staysAsItIs reports whether the host was chosen for a reason that the search does not know.
func staysAsItIs(p *placement, h *host) bool {
	return h.pods == 0 || h.claimed() || h.has(func(d *demand) bool {
		_, portSuspected := p.portTaken(h.shape, d)
		return d.grouped() || d.joinsByHost() || p.of(d).doubts() || portSuspected
	})
}

// needsRegrouping reports whether repack and useOneOffering leave pods of d on too many nodes, or on too few.
func needsRegrouping(p *placement, d *demand) bool {
	switch {
	case !p.interchangeable(d) || d.tiedToDomain:
		return true
	case len(d.soft) == 0:
		return false
	case p.ignoresPlans: // kube-scheduler spreads best over equal nodes, wherever the plan has the pods
		return p.of(d).placed > 1 && p.domainsWith(d, corev1.LabelTopologyZone) < 2 && !addsSeveralZones(p, d)
	}
	return true
}

// addsSeveralZones reports whether added hosts in more than one zone could run a pod of d.
func addsSeveralZones(p *placement, d *demand) bool {
	var zones []int
	return slices.ContainsFunc(p.addedHosts(), func(h *host) bool {
		if p.roomOnNew(h.shape, d, forEmptyNode) > 0 {
			zones = including(zones, h.zone)
		}
		return len(zones) > 1
	})
}

// fewDemands is how many demands repack packs well. It rounds the nodes of each pattern, and has as many patterns as demands.
const fewDemands = 16

// exceedsRepack reports whether the hosts have more demands than that.
func exceedsRepack(p *placement, hosts []*host) bool {
	demands := map[*demand]bool{}
	for _, h := range hosts {
		for _, l := range h.loads {
			demands[l.demand] = true
		}
	}
	return len(demands) > fewDemands && !p.ignoresPlans
}

// worthRegrouping returns the hosts that the earlier steps cannot pack well, and the number of their pods. It adds the least used of the
// others, whose pods can fill gaps.
func worthRegrouping(p *placement, part []*host) (hosts []*host, pods int64) {
	all := exceedsRepack(p, part)
	var others []*host
	for _, h := range part {
		if all || h.has(func(d *demand) bool { return needsRegrouping(p, d) }) || p.atNodeLimit(h) {
			hosts = append(hosts, h)
			pods += h.pods
		} else {
			others = append(others, h)
		}
	}
	if len(hosts) == 0 {
		return nil, 0
	}
	most := max(podsPerBatch, 2*pods)
	slices.SortStableFunc(others, func(a, b *host) int { return cmp.Compare(a.used(), b.used()) })
	for _, h := range others {
		if pods+h.pods <= most {
			hosts = append(hosts, h)
			pods += h.pods
		}
	}
	return hosts, pods
}
