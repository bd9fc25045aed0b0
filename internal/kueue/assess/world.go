package assess

import (
	"maps"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/ledger"
)

// World is the state of the fleet for one workload, after the earlier workloads of the pass have taken their capacity.
type World struct {
	Offerings []Offering
	// FixedNodes: Drover runs without its autoscaler, so there is no AvailableCapacity, and no node is launched.
	FixedNodes bool
	// Incomplete is true if an offering of the feed has no AvailableCapacity yet. OfferingDeletedAt is when an AvailableCapacity was last
	// deleted; zero: never.
	Incomplete        bool
	OfferingDeletedAt time.Time
	// Nodes are the existing nodes, with their unhealthy devices. They are used only to avoid a wrong rejection.
	Nodes []podneeds.Template
	Now   time.Time
	// Random returns numbers in [0, 1) for jitter.
	Random func() float64
	// Taken has the nodes, and what earlier workloads of the pass have assumed.
	Taken *ledger.Snapshot
	// AfterJobsEnd is the world with only the pods of services.
	AfterJobsEnd *Forecast
	// Cache may be nil. Copies of a world that share it may differ only in Taken and Offerings.
	Cache *Cache
	// excludeUnconfirmed is true if unconfirmed stock counts as taken.
	excludeUnconfirmed bool
}

// Matching returns the offerings with nodes on which the pods of a set could run, whatever their size.
func (w *World) Matching(set *PodSet) []*Offering { return newStock(nil, *w).matching(set) }

// AutoscalerUnreachable reports whether no offering is fresh for a workload. Then no node is launched, and none is reclaimed.
func (w *World) AutoscalerUnreachable(of *Workload) bool {
	return !slices.ContainsFunc(w.Offerings, func(o Offering) bool { return o.Fresh(w.Now, of.Config.StaleAfter.Duration) })
}

// DependsOnUnconfirmed reports whether the assessment is valid only if the counts are up to date.
func DependsOnUnconfirmed(w *Workload, a *Result, world World, launched bool) bool {
	if a.LacksCapacity() || len(a.Nodes) == 0 || !world.Taken.HasUnconfirmed() {
		return false
	}
	world.excludeUnconfirmed = true
	without := WithLaunch(w, world, launched)
	return without.Outlook != a.Outlook || !maps.Equal(without.Nodes, a.Nodes)
}
