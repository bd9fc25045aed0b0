package packers

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
	"github.com/drover-sh/drover/internal/plan/nodeset"
)

// proposals returns sets of nodes that are better than the batch's hosts, the best first.
func (b *batch) proposals(effort int) (proposals [][]*model.Host) {
	best := b.hosts
	reached := nodeset.Required
	propose := func(drafts []*model.Host) {
		if drafts != nil {
			best = drafts
			proposals = slices.Insert(proposals, 0, drafts)
		}
	}
	if drafts, level := b.search(nodeset.Required, effort); drafts != nil && mathutil.CompareCosts(model.TotalCost(drafts), model.TotalCost(best)) < 0 {
		propose(drafts)
		reached = level
	}
	propose(b.widerThan(best, reached, effort))
	if b.mayStrandPods(best) {
		if drafts := b.searchRoomy(effort); b.Enlarged || model.TotalCost(drafts) < model.TotalCost(b.hosts) {
			propose(drafts)
		}
	}
	return proposals
}

// widerThan returns the nodes that meet most wishes, and cost at most Cluster.PreferenceShare more than the hosts; nil if none meet more than these.
func (b *batch) widerThan(hosts []*model.Host, reached nodeset.Level, effort int) []*model.Host {
	limit := (1 + b.PreferenceShare) * b.withoutNodePrice(hosts)
	for _, level := range slices.Backward(b.wishes) {
		if level <= reached {
			break
		}
		if drafts, _ := b.search(level, effort); drafts != nil && mathutil.CompareCosts(b.withoutNodePrice(drafts), limit) <= 0 {
			return drafts
		}
	}
	return nil
}

// mayStrandPods reports whether a scheduler that ignores plans may fail to place some pods on the hosts, and a limit then leaves too few nodes for them.
func (b *batch) mayStrandPods(hosts []*model.Host) (may bool) {
	if !b.IgnoresPlans || len(hosts) < 2 || b.lots[0].Demand == b.lots[len(b.lots)-1].Demand {
		return false
	}
	further := 1
	if slices.ContainsFunc(b.lots, func(l lot) bool { return l.Demand.TiedToHost }) {
		further = len(hosts) // each remaining pod of a service may need its own
	}
	b.Drafting(b.hosts, func() {
		b.Buy(1, hosts...)
		may = slices.ContainsFunc(hosts, func(h *model.Host) bool { return b.LeavesFewerNodes(h, further) })
	})
	return may
}

// withoutNodePrice is TotalCost without the cost of nodes besides their offering's price.
func (b *batch) withoutNodePrice(hosts []*model.Host) float64 {
	return model.TotalCost(hosts) - b.NodePrice*float64(len(hosts))
}
