package plan

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/capacity/plan/internal/nodeset"
)

const (
	// spareForAnyOrder is the part of each node that stays free if the scheduler ignores plans.
	spareForAnyOrder = 0.02
	// spareAtNodeLimit and shufflesAtNodeLimit apply instead if a limit allows no second launch.
	spareAtNodeLimit    = 0.15
	shufflesAtNodeLimit = 16
)

// batch is added hosts that are replaced together, translated for the package nodeset.
type batch struct {
	*placement
	hosts []*host
	input nodeset.Problem
	// types and lots have the same indexes as those of the input.
	types []*pool
	lots  []lot
	// counters are the sets that caps count.
	counters []*set
	// wishes are the levels of the caps that the hosts do not meet, sorted.
	wishes []nodeset.Level
}

// lot is the pods of a demand that stay in the same domains. So the search needs to know no hard rule by domain.
type lot struct {
	load
	within where
	// match is preferred if the pods have a node that they prefer. They get such a node again.
	match match
}

func newBatch(p *placement, hosts []*host) *batch {
	b := &batch{placement: p, hosts: hosts}
	b.input.Unguided = p.ignoresPlans
	b.input.Spare = spareForAnyOrder
	b.addLots()
	p.drafting(hosts, b.addTypes)
	for i := range b.lots {
		l := &b.lots[i]
		accepts := make([]bool, len(b.types))
		for j, pl := range b.types {
			accepts[j] = b.accepts(l, pl.shape)
		}
		b.input.Lots = append(b.input.Lots, nodeset.Lot{Pods: l.pods, Request: withVolumes(l.demand.request, l.demand.Volumes), Accepts: accepts})
	}
	p.spend(len(b.lots) * len(b.types))
	b.addCaps()
	return b
}

// addLots lists the pods, the largest first. The lots of a demand follow each other.
func (b *batch) addLots() {
	for _, h := range b.hosts {
		for _, l := range h.loads {
			next := lot{l, l.demand.domainsOf(h, b.keptKeys(l.demand)...), h.shape.match(l.demand)}
			i := slices.IndexFunc(b.lots, func(other lot) bool {
				return other.demand == next.demand && other.match == next.match && slices.Equal(other.within.labels, next.within.labels)
			})
			if i < 0 {
				b.lots = append(b.lots, next)
			} else {
				b.lots[i].pods += l.pods
			}
		}
	}
	slices.SortStableFunc(b.lots, func(x, y lot) int {
		return cmp.Or(cmp.Compare(y.demand.size, x.demand.size), slices.Compare(y.demand.request, x.demand.request), byDemand(x.load, y.load))
	})
}

// keptKeys returns the topology keys whose domains the pods keep: all if a hard rule depends on them, and else those of which they have several.
func (b *batch) keptKeys(d *demand) []string {
	if d.tiedToDomain {
		return d.domainKeys
	}
	return slices.DeleteFunc(slices.Clone(d.soft), func(key string) bool { return b.domainsWith(d, key) < 2 })
}

// addTypes lists the pools that may replace the hosts.
func (b *batch) addTypes() {
	loads := make([]load, len(b.lots))
	for i, l := range b.lots {
		loads[i] = l.load
	}
	first := b.hosts[0]
	for pl := range b.launchablePools(loads...) {
		useful := slices.ContainsFunc(b.lots, func(l lot) bool { return b.accepts(&l, pl.shape) })
		if useful && pl.occupied == nil && pl.tier == first.tier && pl.choice == first.pool.choice {
			b.types = append(b.types, pl)
		}
	}
	slices.SortFunc(b.types, cheapestFirst)
	for _, pl := range b.types {
		room := withVolumes(pl.shape.room, volumesPerNode)
		b.input.Types = append(b.input.Types, nodeset.Type{Cost: pl.cost, Zone: pl.zone, Room: room, Stock: b.stock[pl.index], Uses: pl.uses})
	}
	b.input.Quotas = slices.Clone(b.left)
	b.input.NodesInZone = slices.Clone(b.inZone)
}

// volumesPerNode is how many volumes a node of a set gets. Its real limit is unknown until it runs. Most types of EC2 have 28 attachments,
// of which the root volume and the network interfaces take some.
const volumesPerNode = 20

// withVolumes adds volumes as a further resource.
func withVolumes(v vector, volumes int32) []int64 {
	return append(slices.Clip(v), int64(min(volumes, volumesPerNode)))
}

func (b *batch) accepts(l *lot, sh *shape) bool {
	const rules = forAnyNode | checkPorts | checkExpectedPorts | checkDaemons
	return sh.match(l.demand) >= l.match && l.within.allows(sh) && b.roomOnNew(sh, l.demand, rules) > 0
}

// search returns nodes with the batch's pods that are not part of the plan, and the level that they reach; nil if it finds none.
func (b *batch) search(level nodeset.Level, effort int) (drafts []*host, reached nodeset.Level) {
	result, spent := nodeset.Search(&b.input, level, min(effort, b.effort))
	b.spend(spent)
	if result == nil {
		return nil, level
	}
	for _, n := range result.Nodes {
		h := newHost(b.types[n.Type])
		for _, i := range n.Lots {
			h.put(b.lots[i].demand, 1)
		}
		drafts = append(drafts, h)
	}
	return drafts, result.Level
}

// searchRoomy returns nodes that hold the pods in many orders, with much spare room; nil if it finds none.
func (b *batch) searchRoomy(effort int) []*host {
	roomy := *b
	roomy.input.Spare = spareAtNodeLimit
	roomy.input.Shuffles = shufflesAtNodeLimit
	drafts, _ := roomy.search(nodeset.Required, effort)
	return drafts
}
