package engine

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/plan"
)

// stockArbiter divides scarce machines fairly among clusters. It tells the planner which other clusters are waiting for free machines, so that
// each plan leaves some machines for them.
//
// Without it, the cluster that is planned first would get all free machines. That would favour clusters with few needs, and clusters on the
// replica that freed the machines.
//
// Clusters may have different names for the same stock. This file uses the common name, which is called the source. See
// inventory.Usage.Source.
type stockArbiter struct {
	fleet        *scope.Shared
	ownClusters  map[string]*cluster
	peerClusters map[string]*peerCluster
	// contended has an entry for each pool that has free machines and waiting clusters.
	contended map[inventory.Pool]contendedStock
}

// contendedStock describes the free machines in a pool that clusters are waiting for.
type contendedStock struct {
	free int32
	// heldUntil is the deadline for the waiting clusters to launch their share of the free machines.
	heldUntil time.Time
}

// freeMachineHoldTime is how long newly freed machines are held for the clusters that are waiting for them. It is long enough for the replicas
// to exchange their Shares twice, and for one large plan. After that, any cluster may take the machines, because a waiting cluster may need
// fewer machines than it estimated.
const freeMachineHoldTime = 15 * time.Second

// waitingClusters returns the clusters that the next plans have to leave free machines for. The result uses the pool names of plannedStock,
// which is the stock that the planner gets.
//
// It also updates a.contended. Whenever more machines of a pool become free, freeMachineHoldTime starts again for that pool.
func (a *stockArbiter) waitingClusters(now time.Time, plannedStock *inventory.Stock) (waiting []plan.Competitor) {
	previous := a.contended
	a.contended = map[inventory.Pool]contendedStock{}
	for _, shortage := range a.listShortages() {
		source := poolOfShortfall(shortage.Shortfall)
		stock := contendedStock{free: a.fleet.StockOf(shortage.ID).Free(source), heldUntil: previous[source].heldUntil}
		if stock.free > previous[source].free {
			stock.heldUntil = now.Add(freeMachineHoldTime)
		}
		a.contended[source] = stock

		// A gang needs several machines at once. If the cluster's guarantee covers that many, the gang collects machines as they become free,
		// without a time limit.
		neededAtOnce := shortage.AtOnce
		isGang := neededAtOnce > 1
		shortage.HoldsForGang = isGang && a.fitsGuarantee(shortage)
		if shortage.HoldsForGang {
			shortage.Machines = missingWithinGuarantee(shortage)
		}
		canLaunchInTime := neededAtOnce <= stock.free && now.Before(stock.heldUntil)
		if shortage.HoldsForGang || canLaunchInTime {
			pool := plannedStock.PoolOf(source)
			shortage.Offering = pool.Offering
			shortage.Domain = pool.Domain
			waiting = append(waiting, shortage)
		}
	}
	return waiting
}

// missingWithinGuarantee returns how many machines a cluster is waiting for, but no more than it needs to reach its guarantee.
func missingWithinGuarantee(shortage plan.Competitor) int32 {
	currentMachines := shortage.Has
	return min(shortage.Machines, shortage.Guaranteed-currentMachines)
}

// fitsGuarantee reports whether a waiting cluster's guarantee covers its current machines plus the machines that it needs at once, such as for
// a gang. It returns false if the whole pool has fewer machines than that.
func (a *stockArbiter) fitsGuarantee(shortage plan.Competitor) bool {
	poolSize := a.fleet.StockOf(shortage.ID).Total(poolOfShortfall(shortage.Shortfall))
	currentMachines := shortage.Has
	neededAtOnce := shortage.AtOnce
	return currentMachines+neededAtOnce <= min(shortage.Guaranteed, poolSize)
}

// owedToOthers returns how many free machines in each pool are set aside for clusters other than the given one. A dispatcher must not reserve
// them. A machine is set aside for a waiting cluster if the cluster's guarantee covers it, or if the cluster has preempted it.
func (a *stockArbiter) owedToOthers(cluster string) map[inventory.Pool]int32 {
	type clusterPool struct {
		cluster string
		pool    inventory.Pool
	}
	owed := map[clusterPool]int32{}
	for _, shortage := range a.listShortages() {
		key := clusterPool{cluster: shortage.ID, pool: poolOfShortfall(shortage.Shortfall)}
		if a.fitsGuarantee(shortage) {
			owed[key] = max(owed[key], missingWithinGuarantee(shortage))
		}
		// Count preempted machines only for this replica's clusters. Machines that another replica's clusters preempt are already subtracted
		// from the free stock.
		if c := a.ownClusters[shortage.ID]; c != nil {
			owed[key] = max(owed[key], machinesIn(c.claims.remote, key.pool))
		}
	}
	byPool := map[inventory.Pool]int32{}
	for key, machines := range owed {
		if key.cluster != cluster {
			byPool[key.pool] += machines
		}
	}
	return byPool
}

// othersWaitFor reports whether any cluster except the given one waits for machines of a pool.
func (a *stockArbiter) othersWaitFor(cluster string, pool inventory.Pool) bool {
	source := a.fleet.Stock.Source(pool)
	isForSource := func(shortfall plan.Shortfall) bool { return poolOfShortfall(shortfall) == source }
	for id := range a.fleet.PlanQueue.Short {
		other := a.ownClusters[id]
		if other == nil || id == cluster {
			continue
		}
		if slices.ContainsFunc(other.verdicts.shortfalls, isForSource) {
			return true
		}
	}
	for _, peer := range a.peerClusters {
		if slices.ContainsFunc(peer.Shortfalls, isForSource) {
			return true
		}
	}
	return false
}

// shortfallsBySource renames the pools in a plan's requests for more machines. It uses the names that all clusters share (sources), and merges
// requests that end up with the same pool and priority.
func shortfallsBySource(shortfalls []plan.Shortfall, usage *inventory.Usage) (merged []plan.Shortfall) {
	positions := map[plan.Shortfall]int{}
	for _, shortfall := range shortfalls {
		source := usage.Source(poolOfShortfall(shortfall))
		shortfall.Offering = source.Offering
		shortfall.Domain = source.Domain
		key := plan.Shortfall{Offering: shortfall.Offering, Domain: shortfall.Domain, Priority: shortfall.Priority}
		if i, known := positions[key]; known {
			merged[i].Machines += min(shortfall.Machines, math.MaxInt32-merged[i].Machines) // the sum must not overflow
			merged[i].AtOnce = min(merged[i].AtOnce, shortfall.AtOnce)
			continue
		}
		positions[key] = len(merged)
		merged = append(merged, shortfall)
	}
	return slices.Clone(merged) // the list is kept, so drop the spare capacity that append has left
}

// listShortages lists which clusters wait for which machines, including the clusters of other replicas. A cluster gets one entry for each
// pool and priority that it waits for. Pools without free machines are skipped, because there is nothing to divide.
func (a *stockArbiter) listShortages() (shortages []plan.Competitor) {
	addCluster := func(id string, shortSince time.Time, shortfalls []plan.Shortfall, countMachines func(inventory.Pool) int32) {
		for _, shortfall := range shortfalls {
			pool := poolOfShortfall(shortfall)
			if a.fleet.StockOf(id).Free(pool) <= 0 {
				continue
			}
			entitlement := a.fleet.ShareOf(id)
			shortages = append(shortages, plan.Competitor{
				ID:         id,
				Weight:     entitlement.Weight,
				Guaranteed: entitlement.Guaranteed,
				ShortSince: shortSince,
				Shortfall:  shortfall,
				Has:        countMachines(pool),
			})
		}
	}
	for _, id := range slices.Sorted(maps.Keys(a.fleet.PlanQueue.Short)) {
		if c := a.ownClusters[id]; c != nil && c.halted == nil {
			addCluster(id, c.verdicts.shortSince, c.verdicts.shortfalls, c.machines.Staying)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(a.peerClusters)) {
		peer := a.peerClusters[id]
		// Machines that the peer is preempting count as the peer's machines. The free stock already excludes them.
		countMachines := func(pool inventory.Pool) int32 { return peer.stayingMachines(pool) + machinesIn(peer.Claims, pool) }
		addCluster(id, peer.ShortSince, peer.Shortfalls, countMachines)
	}
	return shortages
}
