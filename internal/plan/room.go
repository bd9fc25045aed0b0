package plan

import (
	"github.com/drover-sh/drover/internal/plan/alternatives"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
	"github.com/drover-sh/drover/internal/plan/packers"
)

// ampleNodes is for how many nodes of a pool the stock and the limits have to last, before one is launched for its free room. Pods that
// need a scarce node come before those that may never exist.
const ampleNodes = 10

// leaveRoom gives each new node the offering with the lowest cost less the worth of its free room. The cheapest node for a few pods
// is small, and leaves cores without memory, or the reverse.
func leaveRoom(p *model.Placement) {
	if len(p.Growth) == 0 {
		return
	}
	for i := len(p.Machines); i < len(p.Hosts); i++ {
		if packers.StaysAsItIs(p, p.Hosts[i]) {
			continue
		}
		prospect, some := p.ProspectOf(p.Hosts[i])
		if !some || !p.Spend(len(p.Pools)) {
			continue
		}
		pl := roomierPool(p, p.Hosts[i], prospect)
		if pl == nil || !p.Improve(p.ChangingPool(i, func() *model.Pool { return pl })) {
			continue
		}
		h := p.Hosts[i]
		model.Assign(p, &h.ForLater, p.RoomForLater(prospect, h))
	}
}

// roomierPool returns the best pool for an added host; nil if that is its own.
func roomierPool(p *model.Placement, h *model.Host, prospect model.Prospect) (best *model.Pool) {
	own := p.RoomWorth(prospect, h)
	least := h.Cost - own
	for pl := range p.LaunchablePools(h.Loads...) {
		if pl.Zone != h.Zone || pl.Tier != h.Tier || pl.Occupied != nil || p.Launchable(pl) < ampleNodes {
			continue
		}
		worth := p.RoomWorth(prospect, h.DraftIn(pl))
		if worth > own && mathutil.CompareCosts(pl.Cost-worth, least) < 0 && alternatives.MayReplace(p, pl, h) {
			best = pl
			least = pl.Cost - worth
		}
	}
	return best
}

// costOfSuccessors returns the cost of the new nodes of a saving. room is the worth of the free room on the machines that they replace: what they
// lack of it has to be bought again. More room is no reason to evict pods.
func costOfSuccessors(p *model.Placement, room float64, launched []*model.Host) float64 {
	if len(launched) == 0 {
		return 0
	}
	lost := max(0, room-p.RoomWorth(model.AllLater, launched...))
	return model.TotalCost(launched) + alternatives.MinValuesCost(p, launched...) + lost
}
