package plan

import (
	"slices"

	"github.com/drover-sh/drover/capacity/plan/internal/nodeset"
)

// proposals returns sets of nodes that are better than the batch's hosts, the best first.
func (b *batch) proposals(effort int) (proposals [][]*host) {
	best, reached := b.hosts, nodeset.Required
	propose := func(drafts []*host) {
		if drafts != nil {
			best = drafts
			proposals = slices.Insert(proposals, 0, drafts)
		}
	}
	if drafts, level := b.search(nodeset.Required, effort); drafts != nil && compareCosts(totalCost(drafts), totalCost(best)) < 0 {
		propose(drafts)
		reached = level
	}
	propose(b.widerThan(best, reached, effort))
	if b.mayStrandPods(best) {
		if drafts := b.searchRoomy(effort); b.enlarged || totalCost(drafts) < totalCost(b.hosts) {
			propose(drafts)
		}
	}
	return proposals
}

// widerThan returns the nodes that meet most wishes, and cost at most Cluster.PreferenceShare more than the hosts; nil if none meet more than these.
func (b *batch) widerThan(hosts []*host, reached nodeset.Level, effort int) []*host {
	limit := (1 + b.preferenceShare) * b.withoutNodePrice(hosts)
	for _, level := range slices.Backward(b.wishes) {
		if level <= reached {
			break
		}
		if drafts, _ := b.search(level, effort); drafts != nil && compareCosts(b.withoutNodePrice(drafts), limit) <= 0 {
			return drafts
		}
	}
	return nil
}

// mayStrandPods reports whether a scheduler that ignores plans may fail to place some pods on the hosts, and a limit then leaves too few nodes for them.
func (b *batch) mayStrandPods(hosts []*host) (may bool) {
	if !b.ignoresPlans || len(hosts) < 2 || b.lots[0].demand == b.lots[len(b.lots)-1].demand {
		return false
	}
	further := 1
	if slices.ContainsFunc(b.lots, func(l lot) bool { return l.demand.tiedToHost }) {
		further = len(hosts) // each remaining pod of a service may need its own
	}
	b.drafting(b.hosts, func() {
		b.buy(1, hosts...)
		may = slices.ContainsFunc(hosts, func(h *host) bool { return b.leavesFewerNodes(h, further) })
	})
	return may
}

// withoutNodePrice is totalCost without the cost of nodes besides their offering's price.
func (b *batch) withoutNodePrice(hosts []*host) float64 {
	return totalCost(hosts) - b.nodePrice*float64(len(hosts))
}
