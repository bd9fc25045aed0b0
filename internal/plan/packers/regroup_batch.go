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

// batch is hosts that are replaced together, translated for the package nodeset.
type batch struct {
	*model.Placement
	hosts []*model.Host
	input nodeset.Problem
	// types and lots have the same indexes as those of the input.
	types []*model.Pool
	lots  []lot
	// counters are the sets that caps count.
	counters []*model.PodSet
	// wishes are the levels of the caps that the hosts do not meet, sorted.
	wishes []nodeset.Level
	// known may be nil.
	known *Searches
}

// lot is the pods of a demand that stay in the same domains. So the search needs to know no hard rule by domain.
type lot struct {
	model.Load
	within model.Where
	// match is the least one of its new nodes, so that pods keep the nodes that they prefer.
	match model.Match
	// tier is that of its new nodes.
	tier int
}

func newBatch(p *model.Placement, hosts []*model.Host) *batch {
	b := &batch{Placement: p, hosts: hosts}
	b.input.Unguided = p.IgnoresPlans
	if p.IgnoresPlans {
		b.input.Spare = spareForAnyOrder
	}
	b.addLots()
	p.Drafting(hosts, b.addTypes)
	for i := range b.lots {
		l := &b.lots[i]
		accepts := make([]bool, len(b.types))
		for j, pl := range b.types {
			accepts[j] = b.accepts(l, pl)
		}
		b.input.Lots = append(b.input.Lots, nodeset.Lot{Pods: l.Pods, Request: withVolumes(l.Demand.Request, l.Demand.Volumes), Accepts: accepts})
	}
	p.Spend(len(b.lots) * len(b.types))
	b.addCaps()
	return b
}

// addLots lists the pods, the largest first. The lots of a demand follow each other.
func (b *batch) addLots() {
	ofDemand := map[*model.Demand][]int{} // indexes in b.lots
	for _, h := range b.hosts {
		for _, l := range h.Loads {
			next := lot{
				Load:   l,
				within: l.Demand.DomainsOf(h, b.keptKeys(l.Demand)...),
				match:  b.MatchFor(h, l),
				tier:   tierOfSuccessor(b.Placement, h, l),
			}
			known := ofDemand[l.Demand]
			i := slices.IndexFunc(known, func(at int) bool {
				other := &b.lots[at]
				return other.match == next.match && other.tier == next.tier && slices.Equal(other.within.Labels, next.within.Labels)
			})
			if i < 0 {
				ofDemand[l.Demand] = append(known, len(b.lots))
				b.lots = append(b.lots, next)
			} else {
				b.lots[known[i]].Pods += l.Pods
			}
		}
	}
	slices.SortStableFunc(b.lots, func(x, y lot) int {
		return cmp.Or(cmp.Compare(y.Demand.Size, x.Demand.Size), slices.Compare(y.Demand.Request, x.Demand.Request), model.ByDemand(x.Load, y.Load))
	})
}

// keptKeys returns the topology keys whose domains the pods keep: all if a hard rule depends on them, and else those of which they have several.
func (b *batch) keptKeys(d *model.Demand) []string {
	if d.TiedToDomain {
		return d.DomainKeys
	}
	return slices.DeleteFunc(slices.Clone(d.Soft), func(key string) bool { return b.DomainsWith(d, key) < 2 })
}

// addTypes lists the pools that may replace the hosts.
func (b *batch) addTypes() {
	loads := make([]model.Load, len(b.lots))
	for i, l := range b.lots {
		loads[i] = l.Load
	}
	first := b.hosts[0]
	for pl := range b.LaunchablePools(loads...) {
		useful := slices.ContainsFunc(b.lots, func(l lot) bool { return b.accepts(&l, pl) })
		if useful && pl.Occupied == nil && (!first.Added() || pl.Choice == first.Pool.Choice) {
			b.types = append(b.types, pl)
		}
	}
	slices.SortFunc(b.types, model.CheapestFirst)
	for _, pl := range b.types {
		room := withVolumes(pl.Shape.Room, volumesPerNode)
		b.input.Types = append(b.input.Types, nodeset.Type{Cost: pl.Cost, Zone: pl.Zone, Room: room, Stock: b.Stock[pl.Index], Uses: pl.Uses})
	}
	b.input.Quotas = slices.Clone(b.Left)
	b.input.NodesInZone = slices.Clone(b.InZone)
}

// volumesPerNode is how many volumes a node of a set gets. Its real limit is unknown until it runs. Most types of EC2 have 28 attachments,
// of which the root volume and the network interfaces take some.
const volumesPerNode = 20

// withVolumes adds volumes as a further resource.
func withVolumes(v model.Vector, volumes int32) []int64 {
	return append(slices.Clip(v), int64(min(volumes, volumesPerNode)))
}

func (b *batch) accepts(l *lot, pl *model.Pool) bool {
	const rules = model.ForAnyNode | model.CheckPorts | model.CheckExpectedPorts | model.CheckDaemons
	sh := pl.Shape
	return pl.Tier == l.tier && sh.Match(l.Demand) >= l.match && l.within.Allows(sh) && b.RoomOnNew(sh, l.Demand, rules) > 0
}

// search returns nodes with the batch's pods that are not part of the plan, and the level that they reach; nil if it finds none.
func (b *batch) search(level nodeset.Level, effort int) (drafts []*model.Host, reached nodeset.Level) {
	result, spent := b.known.Search(&b.input, level, min(effort, b.Effort))
	b.Spend(spent)
	if result == nil {
		return nil, level
	}
	for _, n := range result.Nodes {
		h := model.NewHost(b.types[n.Type])
		for _, i := range n.Lots {
			h.Put(b.lots[i].Demand, 1)
		}
		drafts = append(drafts, h)
	}
	return drafts, result.Level
}

// searchRoomy returns nodes that hold the pods in many orders, with much spare room; nil if it finds none.
func (b *batch) searchRoomy(effort int) []*model.Host {
	roomy := *b
	roomy.input.Spare = roomySpare
	roomy.input.Shuffles = shufflesForAnyOrder
	drafts, _ := roomy.search(nodeset.Required, effort)
	return drafts
}
