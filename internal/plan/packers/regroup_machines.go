package packers

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/model"
	"github.com/drover-sh/drover/internal/plan/nodeset"
)

// The functions in this file apply the search of Regroup to running machines.

// effortPerPod bounds a search, so that one for half of the machines takes half of the time.
const effortPerPod = 15_000

// maxMachinesPerService bounds the machines of one service in a search. The search finds no large nodes among many more small ones.
const maxMachinesPerService = 32

// InterleaveServices sorts machines so that the first machine of each service comes before the second machine of any. It drops those beyond
// maxMachinesPerService. Pods with a rule by host name can share nodes only with pods of other services, so the first machines should have many
// services, and few pods of each.
func InterleaveServices(machines []model.SortedNode) []model.SortedNode {
	turns := map[*model.Node]int{}
	replicas := map[*model.Need]int{}
	for _, node := range machines {
		for _, count := range node.PodCounts {
			if count.Need.TiedToNode {
				turns[node.Node] = max(turns[node.Node], replicas[count.Need])
				replicas[count.Need]++
			}
		}
	}
	first := slices.DeleteFunc(slices.Clone(machines), func(node model.SortedNode) bool { return turns[node.Node] >= maxMachinesPerService })
	slices.SortStableFunc(first, func(a, b model.SortedNode) int { return turns[a.Node] - turns[b.Node] })
	return first
}

// FirstBatch returns as many of the first machines as one search can take, but no more than most. The search fails if any pod gets no node, so it
// leaves out machines with such pods.
func FirstBatch(p *model.Placement, machines []model.SortedNode, most int) (batch []*model.Node) {
	var pods int64
	for _, node := range machines {
		if len(batch) < most && pods+node.Pods <= podsPerBatch && replaceable(p, node.Node) {
			batch = append(batch, node.Node)
			pods += node.Pods
		}
	}
	return batch
}

// replaceable reports whether a node can be launched for each pod of a machine.
func replaceable(p *model.Placement, node *model.Node) bool {
	b := &batch{Placement: p, nodes: []*model.Node{node}}
	b.addGroups()
	hasPool := func(group *batchGroup) bool {
		for pool := range p.LaunchablePools(group.PodCount) {
			if p.Spend(1) && pool.Occupied == nil && b.accepts(group, pool) {
				return true
			}
		}
		return false
	}
	for i := range b.groups {
		if !hasPool(&b.groups[i]) {
			return false
		}
	}
	return true
}

// HasRules reports whether pods of the machines have to be apart, or on certain nodes.
func HasRules(p *model.Placement, machines []*model.Node) bool {
	ruled := func(need *model.Need) bool { return !p.FreelyPackable(need) || need.SpreadRules.Nodes }
	return slices.ContainsFunc(machines, func(node *model.Node) bool { return node.HasNeed(ruled) })
}

// NeedsRegrouping reports whether the linear program packs the pods of the machines badly, or not at all.
func NeedsRegrouping(p *model.Placement, machines []*model.Node) bool {
	return countNeeds(machines) > fewNeeds || HasRules(p, machines) || len(p.ServicesWithin(machines)) > 0
}

// Searches has the results of earlier calls of RegroupMachines.
type Searches = nodeset.Cache

// RegroupMachines returns sets of drafts for the pods of the machines. The drains decide in which order the pods arrive, so each node keeps some room
// free, and more of it if the pods are few. For a scheduler that ignores plans, it then also returns sets that hold the pods in many orders, because
// the validation often refuses the cheapest set.
func RegroupMachines(p *model.Placement, machines []*model.Node, few bool, known *Searches) (sets [][]*model.Node) {
	b := newBatch(p, machines)
	b.cache = known
	search := func(spare float64, shuffles int) {
		b.input.Spare = spare
		b.input.Shuffles = shuffles
		effort := min(effortPerPod*int(model.TotalPods(machines)), effortPerBatch, p.Effort/2)
		if drafts, _ := b.search(nodeset.Required, effort); drafts != nil {
			sets = append(sets, drafts)
		}
	}
	if !few {
		search(spareForAnyOrder, 0)
		return sets
	}
	search(model.SpareRoom, 0)
	if p.IgnoresPlans {
		search(model.SpareRoom, shufflesForAnyOrder)
		search(roomySpare, shufflesForAnyOrder)
	}
	return sets
}
