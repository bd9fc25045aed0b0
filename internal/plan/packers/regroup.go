package packers

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/plan/model"
)

// A plan first launches nodes for one need at a time. With rules between pods, that gives each pod a small node. Regroup replaces those nodes by a
// set that all needs share.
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

// Regroup replaces new nodes by others for the same pods that cost less, or keep them further apart. It reports whether it has replaced any.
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
		if p.TryProposal(model.Proposal{Pack: pass, Guards: guardsOfRules(p)}) {
			return changed
		}
	}
	return replaceBatches(p, batches, effort, func() []model.Guard { return guardsOfRules(p) })
}

// guardsOfRules returns the guards for a packer that does not know all rules between pods.
func guardsOfRules(p *model.Placement) []model.Guard {
	return []model.Guard{p.KeepsAllSpreads(), p.KeepsAllowedPlaces()}
}

// replaceBatches replaces each batch by its first proposal that the guards accept.
func replaceBatches(p *model.Placement, batches [][]*model.Node, effort int, guards func() []model.Guard) (changed bool) {
	for _, nodes := range batches {
		for _, drafts := range newBatch(p, nodes).proposals(effort) {
			proposal := p.ProposeReplacement(nodes, func() []*model.Node { return drafts })
			proposal.Guards = guards()
			if p.TryProposal(proposal) {
				changed = true
				break
			}
		}
	}
	return changed
}

// batchesOf divides the new nodes that may be replaced. The nodes of a batch have the same tier and choice of labels.
func batchesOf(p *model.Placement) (batches [][]*model.Node) {
	for _, part := range partsOf(slices.DeleteFunc(slices.Clone(p.NewNodes()), func(node *model.Node) bool { return MustNotBeReplaced(p, node) })) {
		nodes, pods := worthRegrouping(p, part)
		if len(nodes) == 0 {
			continue
		}
		// Each batch gets a part of each large need, as pods with anti-affinity can share nodes only with others.
		divided := make([][]*model.Node, min(len(nodes), int(1+(pods-1)/podsPerBatch)))
		for i, node := range nodes {
			divided[i%len(divided)] = append(divided[i%len(divided)], node)
		}
		batches = append(batches, divided...)
	}
	return batches
}

// MustNotBeReplaced reports whether the node has no pods, or was chosen for a reason that the packers do not know.
func MustNotBeReplaced(p *model.Placement, node *model.Node) bool {
	dependsOnNode := func(need *model.Need) bool {
		_, portSuspected := p.PortTaken(node.Shape, need)
		return need.MovesOnlyTogether() || need.HasHostnameAffinity() || p.StateOf(need).HasBackoff() || portSuspected
	}
	return node.Pods == 0 || node.Preempts() || node.HasNeed(dependsOnNode)
}

// needsRegrouping reports whether Repack and UseOneOffering leave pods of the need on too many nodes, or on too few.
func needsRegrouping(p *model.Placement, need *model.Need) bool {
	switch {
	case !p.FreelyPackable(need) || need.TiedToDomain:
		return true
	case len(need.SoftSpreadKeys) == 0:
		return false
	case p.IgnoresPlans && len(p.Machines)+len(p.Replaced) == 0:
		// kube-scheduler spreads pods best over equal nodes, wherever the plan has them. So in a cluster without machines, regrouping helps only if
		// the pods lack a second zone.
		return p.StateOf(need).Placed > 1 && p.DomainsWith(need, corev1.LabelTopologyZone) < 2 && !addsSeveralZones(p, need)
	}
	return true
}

// addsSeveralZones reports whether new nodes in more than one zone could run a pod of the need.
func addsSeveralZones(p *model.Placement, need *model.Need) bool {
	var zones []int
	return slices.ContainsFunc(p.NewNodes(), func(node *model.Node) bool {
		if p.PodsThatFitOnNew(node.Shape, need, model.ForEmptyNode) > 0 {
			zones = model.AppendUnique(zones, node.Zone)
		}
		return len(zones) > 1
	})
}

// fewNeeds is the number of needs up to which Repack packs well. It rounds the nodes of each pattern, and has as many patterns as needs.
const fewNeeds = 16

// countNeeds counts the needs that have pods on the nodes.
func countNeeds(nodes []*model.Node) int {
	needs := map[*model.Need]bool{}
	for _, node := range nodes {
		for _, count := range node.PodCounts {
			needs[count.Need] = true
		}
	}
	return len(needs)
}

// worthRegrouping returns the nodes that the earlier passes cannot pack well, and the number of their pods. It adds the least used of the other
// nodes, whose pods can fill gaps.
func worthRegrouping(p *model.Placement, part []*model.Node) (nodes []*model.Node, pods int64) {
	all := countNeeds(part) > fewNeeds && !p.IgnoresPlans
	var others []*model.Node
	for _, node := range part {
		if all || node.HasNeed(func(need *model.Need) bool { return needsRegrouping(p, need) }) || p.AtNodeLimit(node) {
			nodes = append(nodes, node)
			pods += node.Pods
		} else {
			others = append(others, node)
		}
	}
	if len(nodes) == 0 {
		return nil, 0
	}
	most := max(podsPerBatch, 2*pods)
	slices.SortStableFunc(others, func(a, b *model.Node) int { return cmp.Compare(a.Utilization(), b.Utilization()) })
	for _, node := range others {
		if pods+node.Pods <= most {
			nodes = append(nodes, node)
			pods += node.Pods
		}
	}
	return nodes, pods
}
