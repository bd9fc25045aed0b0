package packers

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/internal/plan/model"
	"github.com/drover-sh/drover/internal/plan/nodeset"
)

const (
	// spareForAnyOrder is the part of each node that stays free if the scheduler ignores plans.
	spareForAnyOrder = 0.02
	// roomySpare and shufflesForAnyOrder apply instead if no pod may be left over, as at a limit that allows no second launch.
	roomySpare          = 0.15
	shufflesForAnyOrder = 16
)

// batch is a set of nodes that are replaced together, translated for the package nodeset.
type batch struct {
	*model.Placement
	nodes []*model.Node
	input nodeset.Problem
	// types and groups have the same indexes as those of the input.
	types  []*model.Pool
	groups []batchGroup
	// counters are the sets that caps count.
	counters []*model.PodSet
	// preferredLevels has the levels of the optional caps, sorted. The batch's nodes do not meet these caps.
	preferredLevels []nodeset.Level
	// cache may be nil.
	cache *Searches
}

// batchGroup is the pods of a need that stay in the same domains. Because they do, the search need not know any hard rule by domain.
type batchGroup struct {
	model.PodCount
	within model.NodeFilter
	// match is the lowest match of its new nodes, so that pods keep the nodes that they prefer.
	match model.Match
	// tier is the tier of its new nodes.
	tier int
}

func newBatch(p *model.Placement, nodes []*model.Node) *batch {
	b := &batch{Placement: p, nodes: nodes}
	b.input.IgnoresPlans = p.IgnoresPlans
	if p.IgnoresPlans {
		b.input.Spare = spareForAnyOrder
	}
	b.addGroups()
	p.WithDraftStock(nodes, b.addTypes)
	for i := range b.groups {
		group := &b.groups[i]
		accepts := make([]bool, len(b.types))
		for j, pool := range b.types {
			accepts[j] = b.accepts(group, pool)
		}
		b.input.Groups = append(b.input.Groups, nodeset.PodGroup{Pods: group.Pods, Request: withVolumes(group.Need.Request, group.Need.Volumes),
			Accepts: accepts})
	}
	p.Spend(len(b.groups) * len(b.types))
	b.addCaps()
	return b
}

// addGroups lists the pods, the largest first. The groups of a need follow each other.
func (b *batch) addGroups() {
	ofNeed := map[*model.Need][]int{} // indexes in b.groups
	for _, node := range b.nodes {
		for _, count := range node.PodCounts {
			next := batchGroup{
				PodCount: count,
				within:   count.Need.DomainsOf(node, b.keptKeys(count.Need)...),
				match:    b.MatchFor(node, count),
				tier:     tierOfReplacement(b.Placement, node, count),
			}
			known := ofNeed[count.Need]
			i := slices.IndexFunc(known, func(at int) bool {
				other := &b.groups[at]
				return other.match == next.match && other.tier == next.tier && slices.Equal(other.within.Labels, next.within.Labels)
			})
			if i < 0 {
				ofNeed[count.Need] = append(known, len(b.groups))
				b.groups = append(b.groups, next)
			} else {
				b.groups[known[i]].Pods += count.Pods
			}
		}
	}
	slices.SortStableFunc(b.groups, func(x, y batchGroup) int {
		return cmp.Or(cmp.Compare(y.Need.Size, x.Need.Size), slices.Compare(y.Need.Request, x.Need.Request), model.ByNeed(x.PodCount, y.PodCount))
	})
}

// keptKeys returns the topology keys for which the pods stay in their domains. If a hard rule depends on the domains, these are all keys. Otherwise
// they are the keys of soft constraints for which the pods are in several domains.
func (b *batch) keptKeys(need *model.Need) []string {
	if need.TiedToDomain {
		return need.DomainKeys
	}
	return slices.DeleteFunc(slices.Clone(need.SoftSpreadKeys), func(key string) bool { return b.DomainsWith(need, key) < 2 })
}

// addTypes lists the pools that may replace the nodes.
func (b *batch) addTypes() {
	counts := make([]model.PodCount, len(b.groups))
	for i, group := range b.groups {
		counts[i] = group.PodCount
	}
	first := b.nodes[0]
	for pool := range b.LaunchablePools(counts...) {
		useful := slices.ContainsFunc(b.groups, func(group batchGroup) bool { return b.accepts(&group, pool) })
		if useful && pool.Occupied == nil && (!first.IsNew() || pool.Choice == first.Pool.Choice) {
			b.types = append(b.types, pool)
		}
	}
	slices.SortFunc(b.types, model.CheapestFirst)
	for _, pool := range b.types {
		room := withVolumes(pool.Shape.Room, volumesPerNode)
		b.input.Types = append(b.input.Types, nodeset.Type{Cost: pool.Cost, Zone: pool.Zone, Room: room, Stock: b.Stock[pool.Index], Uses: pool.LimitUses})
	}
	b.input.Quotas = slices.Clone(b.LimitsLeft)
	b.input.NodesInZone = slices.Clone(b.NodesInZone)
}

// volumesPerNode is how many volumes a node of a set gets. Its real limit is unknown until it runs. Most types of EC2 have 28 attachments,
// of which the root volume and the network interfaces take some.
const volumesPerNode = 20

// withVolumes adds volumes as a further resource.
func withVolumes(v model.Vector, volumes int32) []int64 {
	return append(slices.Clip(v), int64(min(volumes, volumesPerNode)))
}

func (b *batch) accepts(group *batchGroup, pool *model.Pool) bool {
	const rules = model.ForAnyNode | model.CheckPorts | model.CheckExpectedPorts | model.CheckDaemons
	if pool.Tier != group.tier || pool.Shape.Match(group.Need) < group.match {
		return false
	}
	return group.within.Allows(pool.Shape) && b.PodsThatFitOnNew(pool.Shape, group.Need, rules) > 0
}

// search returns nodes with the batch's pods that are not part of the plan, and the level that they reach; nil if it finds none.
func (b *batch) search(level nodeset.Level, effort int) (drafts []*model.Node, reached nodeset.Level) {
	result, spent := b.cache.Search(&b.input, level, min(effort, b.Effort))
	b.Spend(spent)
	if result == nil {
		return nil, level
	}
	for _, n := range result.Nodes {
		node := model.NewDraft(b.types[n.Type])
		for _, i := range n.Groups {
			node.Put(b.groups[i].Need, 1)
		}
		drafts = append(drafts, node)
	}
	return drafts, result.Level
}

// searchRoomy returns nodes that hold the pods in many orders, with much spare room; nil if it finds none.
func (b *batch) searchRoomy(effort int) []*model.Node {
	roomy := *b
	roomy.input.Spare = roomySpare
	roomy.input.Shuffles = shufflesForAnyOrder
	drafts, _ := roomy.search(nodeset.Required, effort)
	return drafts
}
