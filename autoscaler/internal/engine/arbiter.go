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

// stockArbiter tells the planner which clusters wait for free machines, so that each plan leaves them their share. Without it, the cluster that is
// planned first would get all free machines. That is usually a cluster with few needs, or a cluster of the replica that has freed the machines.
//
// All pools in this file are sources: the names that all clusters use for a stock. See inventory.Usage.Source.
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
	// until is the time until which each waiting cluster's share of the free machines is kept for it.
	until time.Time
}

// freeMachineHoldTime is how long a cluster has to use its share of machines that have become free. It is enough for two exchanges between replicas
// and one large plan. After this time, other clusters may take the machines, because a want is only an estimate.
const freeMachineHoldTime = 15 * time.Second

// waitingClusters returns the waiting clusters for which a plan has to leave a share of the free machines. The result uses the
// pool names of the given stock.
func (a *stockArbiter) waitingClusters(now time.Time, offered *inventory.Stock) (rivals []plan.Rival) {
	previous := a.contended
	a.contended = map[inventory.Pool]contendedStock{}
	for _, r := range a.listShortages() {
		source := poolOfWant(r.Want)
		stock := contendedStock{free: a.fleet.StockOf(r.ID).Free(source), until: previous[source].until}
		if stock.free > previous[source].free {
			stock.until = now.Add(freeMachineHoldTime)
		}
		a.contended[source] = stock
		// A gang within its cluster's guarantee collects machines as they become free, without a time limit.
		r.Collects = r.AtOnce > 1 && a.fitsGuarantee(r)
		if r.Collects {
			r.Machines = min(r.Machines, r.Guaranteed-r.Has)
		}
		shareIsHeld := r.AtOnce <= stock.free && now.Before(stock.until)
		if r.Collects || shareIsHeld {
			pool := offered.PoolOf(source)
			r.Offering = pool.Offering
			r.Domain = pool.Domain
			rivals = append(rivals, r)
		}
	}
	return rivals
}

// fitsGuarantee reports whether a rival can get the smallest useful number of machines within its guarantee and the pool's total stock.
func (a *stockArbiter) fitsGuarantee(r plan.Rival) bool {
	total := a.fleet.StockOf(r.ID).Total(poolOfWant(r.Want))
	return r.Has+r.AtOnce <= min(r.Guaranteed, total)
}

// owedToOthers returns how many free machines of each pool a dispatcher must not reserve for a cluster. Other clusters wait for these machines,
// and either have a guarantee for them or have preempted them.
func (a *stockArbiter) owedToOthers(cluster string) map[inventory.Pool]int32 {
	type clusterPool struct {
		cluster string
		pool    inventory.Pool
	}
	owed := map[clusterPool]int32{}
	for _, r := range a.listShortages() {
		key := clusterPool{cluster: r.ID, pool: poolOfWant(r.Want)}
		if a.fitsGuarantee(r) {
			owed[key] = max(owed[key], min(r.Machines, r.Guaranteed-r.Has))
		}
		// The claims of other replicas' clusters are already subtracted from the stock.
		if c := a.ownClusters[r.ID]; c != nil {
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

// wantsBySource replaces the pool of each want by its source, and adds up the wants with the same source and priority.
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

// listShortages returns a rival for each want, of any replica's clusters, whose pool has free machines.
func (a *stockArbiter) listShortages() (rivals []plan.Rival) {
	add := func(id string, shortSince time.Time, wants []plan.Want, countMachines func(inventory.Pool) int32) {
		for _, w := range wants {
			pool := poolOfWant(w)
			if a.fleet.StockOf(id).Free(pool) <= 0 {
				continue
			}
			share := a.fleet.ShareOf(id)
			rivals = append(rivals, plan.Rival{
				ID:         id,
				Weight:     share.Weight,
				Guaranteed: share.Guaranteed,
				ShortSince: shortSince,
				Want:       w,
				Has:        countMachines(pool),
			})
		}
	}
	for _, id := range slices.Sorted(maps.Keys(a.fleet.PlanQueue.Short)) {
		if c := a.ownClusters[id]; c != nil && c.halted == nil {
			add(id, c.verdicts.shortSince, c.verdicts.wants, c.machines.Staying)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(a.peerClusters)) {
		peer := a.peerClusters[id]
		// The machines that a peer claims are already subtracted from the stock, so they count as the peer's machines.
		countMachines := func(pool inventory.Pool) int32 { return peer.stayingMachines(pool) + machinesIn(peer.Claims, pool) }
		add(id, peer.ShortSince, peer.Wants, countMachines)
	}
	return rivals
}
