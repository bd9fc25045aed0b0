package engine

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/inventory"
	"github.com/drover-sh/drover/autoscaler/internal/engine/scope"
	"github.com/drover-sh/drover/capacity/plan"
)

// stockArbiter divides scarce machines fairly among clusters. It tells the planner which other clusters wait for free machines, so that
// each plan leaves some for them. Otherwise the cluster that is planned first would get all free machines. That would favour clusters with
// few needs, and the clusters of the replica that has freed the machines.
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

// contendedStock describes the free machines of a pool for which clusters wait.
type contendedStock struct {
	free int32
	// until is the deadline for the waiting clusters to launch their part of the free machines.
	until time.Time
}

// freeMachineHoldTime is how long newly freed machines are kept for the clusters that wait for them. It is enough for two exchanges
// between replicas and one large plan. After this time, any cluster may take the machines, because a waiting cluster may need fewer than
// it has estimated.
const freeMachineHoldTime = 15 * time.Second

// waitingClusters returns the clusters for which the next plans have to leave free machines. The result names pools as the offered stock does.
//
// It also updates a.contended. The hold time of a pool starts again whenever more of its machines have become free.
func (a *stockArbiter) waitingClusters(now time.Time, offered *inventory.Stock) (waiting []plan.Rival) {
	previous := a.contended
	a.contended = map[inventory.Pool]contendedStock{}
	for _, shortage := range a.listShortages() {
		source := poolOfWant(shortage.Want)
		stock := contendedStock{free: a.fleet.StockOf(shortage.ID).Free(source), until: previous[source].until}
		if stock.free > previous[source].free {
			stock.until = now.Add(freeMachineHoldTime)
		}
		a.contended[source] = stock

		// A gang needs several machines at once. If they are within its cluster's guarantee, it collects them as they become free,
		// without a time limit.
		fewestUseful := shortage.AtOnce
		isGang := fewestUseful > 1
		shortage.Collects = isGang && a.fitsGuarantee(shortage)
		if shortage.Collects {
			shortage.Machines = missingWithinGuarantee(shortage)
		}
		canLaunchInTime := fewestUseful <= stock.free && now.Before(stock.until)
		if shortage.Collects || canLaunchInTime {
			pool := offered.PoolOf(source)
			shortage.Offering = pool.Offering
			shortage.Domain = pool.Domain
			waiting = append(waiting, shortage)
		}
	}
	return waiting
}

// missingWithinGuarantee returns how many of the machines that a cluster waits for are guaranteed to it.
func missingWithinGuarantee(shortage plan.Rival) int32 {
	currentMachines := shortage.Has
	return min(shortage.Machines, shortage.Guaranteed-currentMachines)
}

// fitsGuarantee reports whether a waiting cluster would stay within its guarantee if it got the fewest machines that it can use.
// It returns false if the whole pool is too small for that.
func (a *stockArbiter) fitsGuarantee(shortage plan.Rival) bool {
	poolSize := a.fleet.StockOf(shortage.ID).Total(poolOfWant(shortage.Want))
	currentMachines := shortage.Has
	fewestUseful := shortage.AtOnce
	return currentMachines+fewestUseful <= min(shortage.Guaranteed, poolSize)
}

// owedToOthers returns how many free machines of each pool belong to other clusters than the given one. A dispatcher must not reserve
// these machines. A machine belongs to a waiting cluster if it is within that cluster's guarantee, or if that cluster has preempted it.
func (a *stockArbiter) owedToOthers(cluster string) map[inventory.Pool]int32 {
	type clusterPool struct {
		cluster string
		pool    inventory.Pool
	}
	owed := map[clusterPool]int32{}
	for _, shortage := range a.listShortages() {
		key := clusterPool{cluster: shortage.ID, pool: poolOfWant(shortage.Want)}
		if a.fitsGuarantee(shortage) {
			owed[key] = max(owed[key], missingWithinGuarantee(shortage))
		}
		// Count preempted machines only for this replica's clusters. For other clusters, they are already subtracted from the free stock.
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
	isForSource := func(w plan.Want) bool { return poolOfWant(w) == source }
	for id := range a.fleet.PlanQueue.Short {
		other := a.ownClusters[id]
		if other == nil || id == cluster {
			continue
		}
		if slices.ContainsFunc(other.verdicts.wants, isForSource) {
			return true
		}
	}
	for _, peer := range a.peerClusters {
		if slices.ContainsFunc(peer.Wants, isForSource) {
			return true
		}
	}
	return false
}

// wantsBySource translates a plan's requests for more machines to the common pool names (sources). Requests that then have the same pool
// and priority are merged into one.
func wantsBySource(wants []plan.Want, usage *inventory.Usage) (merged []plan.Want) {
	positions := map[plan.Want]int{}
	for _, w := range wants {
		source := usage.Source(poolOfWant(w))
		w.Offering = source.Offering
		w.Domain = source.Domain
		key := plan.Want{Offering: w.Offering, Domain: w.Domain, Priority: w.Priority}
		if i, known := positions[key]; known {
			merged[i].Machines += min(w.Machines, math.MaxInt32-merged[i].Machines) // the sum must not overflow
			merged[i].AtOnce = min(merged[i].AtOnce, w.AtOnce)
			continue
		}
		positions[key] = len(merged)
		merged = append(merged, w)
	}
	return merged
}

// listShortages lists which clusters wait for which machines, including the clusters of other replicas. A cluster gets one entry for each
// pool and priority that it waits for. Pools without free machines are skipped, because there is nothing to divide.
func (a *stockArbiter) listShortages() (shortages []plan.Rival) {
	addCluster := func(id string, shortSince time.Time, wants []plan.Want, countMachines func(inventory.Pool) int32) {
		for _, w := range wants {
			pool := poolOfWant(w)
			if a.fleet.StockOf(id).Free(pool) <= 0 {
				continue
			}
			entitlement := a.fleet.ShareOf(id)
			shortages = append(shortages, plan.Rival{
				ID:         id,
				Weight:     entitlement.Weight,
				Guaranteed: entitlement.Guaranteed,
				ShortSince: shortSince,
				Want:       w,
				Has:        countMachines(pool),
			})
		}
	}
	for _, id := range slices.Sorted(maps.Keys(a.fleet.PlanQueue.Short)) {
		if c := a.ownClusters[id]; c != nil && c.halted == nil {
			addCluster(id, c.verdicts.shortSince, c.verdicts.wants, c.machines.Staying)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(a.peerClusters)) {
		peer := a.peerClusters[id]
		// The machines that the peer is preempting are already subtracted from the free stock. So count them as if the peer had them.
		countMachines := func(pool inventory.Pool) int32 { return peer.stayingMachines(pool) + machinesIn(peer.Claims, pool) }
		addCluster(id, peer.ShortSince, peer.Wants, countMachines)
	}
	return shortages
}
