package engine

import (
	"maps"
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/catalogue"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/maputil"
)

// SetOfferings updates the provider's offerings. Domain.Available has to be the total stock, including the machines in use. Invalid offerings
// are ignored, for example an offering with a price of NaN, which would otherwise count as the cheapest.
func (e *Engine) SetOfferings(now time.Time, offerings []provider.Offering) {
	if !e.shared.Stock.SameList(offerings) {
		e.setOfferings(now, e.shared.Stock, offerings)
	}
}

// SeparateOfferings gives each of the listed clusters its own offerings, which are then set with SetOfferingsOf. Call it before any input.
//
// Clusters can still share the stock of a cloud capacity reservation. reservationOf returns the ID of the reservation that an offering draws
// on, or "" if there is none.
func (e *Engine) SeparateOfferings(clusters []string, reservationOf func(offering string) string) {
	usage := e.shared.Stock.Usage
	usage.Reservation = reservationOf
	for _, id := range clusters {
		ownStock := inventory.NewStock(usage)
		maputil.Put(&e.shared.OwnStock, id, ownStock)
		e.outlines[ownStock] = &catalogue.CommonOutlines{}
	}
}

// SetOfferingsOf updates the offerings of a cluster that was passed to SeparateOfferings.
func (e *Engine) SetOfferingsOf(now time.Time, id string, offerings []provider.Offering) {
	stock := e.shared.OwnStock[id]
	if c := e.clusters[id]; c != nil && !stock.Known { // the cluster has been waiting for its first offerings
		c.SchedulePublish()
		c.Wake(now)
	}
	if !stock.SameList(offerings) {
		e.setOfferings(now, stock, offerings)
	}
}

// setOfferings replaces the offerings of a stock, and logs the invalid ones. If anything has changed, it schedules a plan for each cluster
// that uses the stock. If the usable offerings have changed, it also schedules a feed for each of these clusters.
func (e *Engine) setOfferings(now time.Time, stock *inventory.Stock, offerings []provider.Offering) {
	sameList := stock.EqualList(offerings)
	oldIndex := stock.Index
	oldVersion := stock.Version
	ignored := stock.Set(now, offerings)
	// A stock applies some changes only after a delay, so its version can change even if the provider sends the same list again.
	if sameList && stock.Version == oldVersion {
		return
	}
	for _, o := range ignored {
		e.shared.Notes = append(e.shared.Notes, scope.Note{Subject: o.Name, Why: o.Why})
	}
	if stock.Version != oldVersion {
		e.publishAll(stock)
	}
	hasNewGroup := slices.ContainsFunc(stock.Index.Groups, func(g *provider.NodeGroup) bool { return !oldIndex.HasGroup(g.Name) })
	for _, id := range slices.Sorted(maps.Keys(e.clusters)) {
		c := e.clusters[id]
		if c.Stock != stock {
			continue
		}
		c.Wake(now)
		c.machines.Corrections.Update(now, c.machines.Sorted())
		if hasNewGroup { // a new node group may already have machines
			c.machines.Handover.ListFirst(now, c.Scope)
		}
	}
}

// publishAll schedules a feed for each cluster that uses a stock.
func (e *Engine) publishAll(s *inventory.Stock) {
	for _, c := range e.clusters {
		if c.Stock == s {
			c.SchedulePublish()
		}
	}
}

// LacksOfferings reports whether a cluster is still waiting for the first call of SetOfferingsOf. Do not send the cluster's feed until then,
// because the feed would wrongly say that nothing can be launched.
func (e *Engine) LacksOfferings(id string) bool {
	stock := e.shared.OwnStock[id]
	return stock != nil && !stock.Known
}

// Stock returns the offerings with the stock that is left. The caller must not change them.
func (e *Engine) Stock() []capacity.Offering { return e.shared.Stock.Remaining() }
