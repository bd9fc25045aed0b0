package packers

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/plan/model"
)

// A plan first launches nodes for one demand at a time. With rules between pods, that gives each pod a small node. The step in this file replaces
// those nodes by a set that all demands share.
//
// DaemonSets take much of a small node, and the linear program knows no rule by host name. kube-scheduler does not read plans, so for its pods 2%
// of each node stay free. A required spread by host name gets at most maxSkew pods on a node, although the scheduler allows more once every node
// has one. kube-scheduler puts pods with a soft spread on the nodes that are Ready first.

const (
	// podsPerBatch is about how many pods one search packs. Its time grows with the square of this number.
	podsPerBatch = 500
	// effortPerBatch bounds one search, and effortForAllBatches those of a large plan together.
	effortPerBatch      = 6_000_000
	effortForAllBatches = 12_000_000
)

// Regroup replaces added hosts by others for the same pods that cost less, or keep them further apart. It reports whether it has replaced any.
func Regroup(p *model.Placement) bool {
	batches := batchesOf(p)
	if len(batches) == 0 {
		return false
	}
	effort := min(effortPerBatch, min(effortForAllBatches, p.Effort/4)/len(batches))
	// The check reads the whole plan and rarely fails, so many batches are first checked together.
	if len(batches) > 1 {
		changed := false
		pass := func() bool {
			changed = replaceBatches(p, batches, effort, func() []model.Guard { return nil })
			return true
		}
		if p.Improve(model.Revision{Pack: pass, Guards: guardsOfRules(p)}) {
			return changed
		}
	}
	return replaceBatches(p, batches, effort, func() []model.Guard { return guardsOfRules(p) })
}

// guardsOfRules returns the guards for a packer that does not know all rules between pods.
func guardsOfRules(p *model.Placement) []model.Guard {
	return []model.Guard{p.KeepsAllWidths(), p.KeepsAllowedPlaces()}
}

// replaceBatches replaces each batch by its first proposal that the guards accept.
func replaceBatches(p *model.Placement, batches [][]*model.Host, effort int, guards func() []model.Guard) (changed bool) {
	for _, hosts := range batches {
		for _, drafts := range newBatch(p, hosts).proposals(effort) {
			r := p.Replacing(hosts, func() []*model.Host { return drafts })
			r.Guards = guards()
			if p.Improve(r) {
				changed = true
				break
			}
		}
	}
	return changed
}

// batchesOf divides the added hosts that may be replaced. The hosts of a batch have the same tier and choice of labels.
func batchesOf(p *model.Placement) (batches [][]*model.Host) {
	for _, part := range partsOf(slices.DeleteFunc(slices.Clone(p.AddedHosts()), func(h *model.Host) bool { return StaysAsItIs(p, h) })) {
		hosts, pods := worthRegrouping(p, part)
		if len(hosts) == 0 {
			continue
		}
		// Each batch gets a part of each large demand, as pods with anti-affinity can share nodes only with others.
		divided := make([][]*model.Host, min(len(hosts), int(1+(pods-1)/podsPerBatch)))
		for i, h := range hosts {
			divided[i%len(divided)] = append(divided[i%len(divided)], h)
		}
		batches = append(batches, divided...)
	}
	return batches
}

// StaysAsItIs reports whether the host was chosen for a reason that the search does not know.
func StaysAsItIs(p *model.Placement, h *model.Host) bool {
	return h.Pods == 0 || h.Claimed() || h.Has(func(d *model.Demand) bool {
		_, portSuspected := p.PortTaken(h.Shape, d)
		return d.Grouped() || d.JoinsByHost() || p.TallyOf(d).Doubts() || portSuspected
	})
}

// needsRegrouping reports whether Repack and UseOneOffering leave pods of d on too many nodes, or on too few.
func needsRegrouping(p *model.Placement, d *model.Demand) bool {
	switch {
	case !p.Interchangeable(d) || d.TiedToDomain:
		return true
	case len(d.Soft) == 0:
		return false
	case p.IgnoresPlans && len(p.Machines)+len(p.Replaced) == 0:
		// kube-scheduler spreads best over equal nodes, wherever the plan has the pods. Beside machines, pods get a node each to keep their zones.
		return p.TallyOf(d).Placed > 1 && p.DomainsWith(d, corev1.LabelTopologyZone) < 2 && !addsSeveralZones(p, d)
	}
	return true
}

// addsSeveralZones reports whether added hosts in more than one zone could run a pod of d.
func addsSeveralZones(p *model.Placement, d *model.Demand) bool {
	var zones []int
	return slices.ContainsFunc(p.AddedHosts(), func(h *model.Host) bool {
		if p.RoomOnNew(h.Shape, d, model.ForEmptyNode) > 0 {
			zones = model.Including(zones, h.Zone)
		}
		return len(zones) > 1
	})
}

// fewDemands is how many demands Repack packs well. It rounds the nodes of each pattern, and has as many patterns as demands.
const fewDemands = 16

// kindsOfPods counts the demands that have pods on the hosts.
func kindsOfPods(hosts []*model.Host) int {
	demands := map[*model.Demand]bool{}
	for _, h := range hosts {
		for _, l := range h.Loads {
			demands[l.Demand] = true
		}
	}
	return len(demands)
}

// worthRegrouping returns the hosts that the earlier steps cannot pack well, and the number of their pods. It adds the least used of the
// others, whose pods can fill gaps.
func worthRegrouping(p *model.Placement, part []*model.Host) (hosts []*model.Host, pods int64) {
	all := kindsOfPods(part) > fewDemands && !p.IgnoresPlans
	var others []*model.Host
	for _, h := range part {
		if all || h.Has(func(d *model.Demand) bool { return needsRegrouping(p, d) }) || p.AtNodeLimit(h) {
			hosts = append(hosts, h)
			pods += h.Pods
		} else {
			others = append(others, h)
		}
	}
	if len(hosts) == 0 {
		return nil, 0
	}
	most := max(podsPerBatch, 2*pods)
	slices.SortStableFunc(others, func(a, b *model.Host) int { return cmp.Compare(a.Used(), b.Used()) })
	for _, h := range others {
		if pods+h.Pods <= most {
			hosts = append(hosts, h)
			pods += h.Pods
		}
	}
	return hosts, pods
}
