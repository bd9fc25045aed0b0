package engine

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/plan"
)

// A cluster can be guaranteed a number of machines in each pool. While it is below its guarantee, it may preempt machines from clusters that
// are above theirs. In this file, such a machine is "owed" to the cluster, and a cluster that gives it up is a "donor".
//
// An ordinary preemption requires a higher priority, but an owed machine can be preempted at equal priority. The planner knows only the
// ordinary rule, so the engine lowers the priority of each owed machine by one in the planner's input.
//
// The same trick works between replicas. A cluster that asks for machines of priority n must have pods of at least priority n+1. So the
// replica that receives the request knows that it may also hand over owed machines of priority n+1.

// recheckPeriod is how often a cluster is planned again while it waits to preempt machines under its guarantee. It has to wait if these
// machines are still starting, because a launched machine cannot be preempted until it is Ready.
const recheckPeriod = 5 * time.Second

// donor is a cluster that may have to give up machines in one pool, so that another cluster reaches its guarantee.
type donor struct {
	id string
	// stayingMachines counts the machines that are not being removed.
	stayingMachines int32
	guaranteed      int32
	weight          float64
	// hasStartingMachines is true if some machines are launched, but not Ready yet.
	hasStartingMachines bool
	// availableByPriority maps a pod priority to the number of machines with that priority that can be preempted.
	availableByPriority map[int32]int32
	// victims lists the machines that availableByPriority counts. It is empty for a cluster of another replica.
	victims []victim
}

// weightedExcess returns how many machines the cluster has above its guarantee, divided by the cluster's weight.
func (d *donor) weightedExcess() float64 { return float64(d.stayingMachines-d.guaranteed) / d.weight }

// donors lists the clusters that may have to give up machines of one pool.
type donors []*donor

// pickMachine chooses which donor gives up the next machine, and subtracts that machine from the donor's counts. It does not preempt anything
// itself. It returns the donor and the machine's priority, or a nil donor if no machine qualifies.
//
// The donor must be above its guarantee, and the machine's priority must be between minPriority and maxPriority, inclusive. The machine with
// the lowest priority is chosen. Ties go to the donor with the largest weightedExcess.
func (ds donors) pickMachine(minPriority, maxPriority int32) (best *donor, bestPriority int32) {
	isBetter := func(d *donor, priority int32) bool {
		order := cmp.Or(cmp.Compare(priority, bestPriority), cmp.Compare(best.weightedExcess(), d.weightedExcess()), cmp.Compare(d.id, best.id))
		return order < 0
	}
	for _, d := range ds {
		if d.stayingMachines <= d.guaranteed {
			continue
		}
		for priority, count := range d.availableByPriority {
			inRange := minPriority <= priority && priority <= maxPriority
			if count <= 0 || !inRange {
				continue
			}
			if best == nil || isBetter(d, priority) {
				best = d
				bestPriority = priority
			}
		}
	}
	if best != nil {
		best.stayingMachines--
		best.availableByPriority[bestPriority]--
	}
	return best, bestPriority
}

// subtractBelow subtracts all machines with a priority below priorityLimit from the donors' counts. It returns how many machines it
// subtracted.
func (ds donors) subtractBelow(priorityLimit int32) (subtracted int32) {
	for _, d := range ds {
		for priority, count := range d.availableByPriority {
			if priority < priorityLimit {
				d.stayingMachines -= count
				d.availableByPriority[priority] = 0
				subtracted += count
			}
		}
	}
	return subtracted
}

// popVictim removes and returns the first victim with the given priority.
func (d *donor) popVictim(priority int32) (v victim, found bool) {
	i := slices.IndexFunc(d.victims, func(v victim) bool { return v.priority == priority })
	if i < 0 {
		return v, false
	}
	v = d.victims[i]
	d.victims = slices.Delete(d.victims, i, i+1)
	return v, true
}

// listDonors returns the clusters that may have to give up machines of a pool for the claimant.
//
// Machines that are already being preempted are subtracted from each donor's counts. The exception is machines that ignoredInstructions
// preempt, which still count as available.
func (p *preemption) listDonors(now time.Time, claimant *claims, pool inventory.Pool, ignoredInstructions []reclaimRef) (all donors) {
	for id, c := range p.ownClusters {
		if id != claimant.claimant && len(c.machines.In(pool)) > 0 {
			all = append(all, p.ownDonor(now, c, claimant, pool, ignoredInstructions))
		}
	}
	peerClaimant := p.peerClusters[claimant.claimant]
	for id, peer := range p.peerClusters {
		if peerClaimant != nil && peerClaimant.replica == peer.replica {
			continue // the claimant's replica has already asked its own clusters
		}
		d := p.newDonor(id, peer.stayingMachines(pool))
		for _, offer := range peer.Offers {
			if poolOfRow(offer) == pool && offer.Priority != machine.PriorityEnding {
				d.availableByPriority[offer.Priority] += offer.Machines
			}
		}
		all = append(all, d)
	}
	return all
}

func (p *preemption) newDonor(id string, staying int32) *donor {
	entitlement := p.fleet.ShareOf(id)
	return &donor{id: id, stayingMachines: staying, guaranteed: entitlement.Guaranteed, weight: entitlement.Weight, availableByPriority: map[int32]int32{}}
}

// ownDonor returns a donor for one of this replica's clusters, with the machines that the cluster could give up in a pool. Machines that are
// already being preempted are subtracted, unless their drain instruction is in ignoredInstructions.
func (p *preemption) ownDonor(now time.Time, c *cluster, claimant *claims, pool inventory.Pool, ignoredInstructions []reclaimRef) *donor {
	d := p.newDonor(c.ID, c.machines.Staying(pool)-c.idle.offeredInService(pool))
	d.hasStartingMachines = slices.ContainsFunc(c.machines.In(pool), func(m *machine.Machine) bool {
		return m.State == machine.Launched || m.State == machine.Registered
	})
	d.victims = slices.DeleteFunc(victimsIn(now, c, claimant, math.MaxInt32), func(v victim) bool {
		return v.source() != pool || v.priority == machine.PriorityEnding
	})
	slices.SortStableFunc(d.victims, leastDisruptiveFirst)
	for _, v := range d.victims {
		d.availableByPriority[v.priority]++
	}
	for _, inst := range c.reclaims.all {
		preemptsInPool := inst.Cause == capacity.RemovalPreempted && c.Stock.Source(inst.pool) == pool
		if preemptsInPool && !slices.Contains(ignoredInstructions, reclaimRef{cluster: c.ID, reclaim: inst.ID}) {
			victimPriority := inst.BelowPriority - 1 // BelowPriority is an exclusive limit
			d.stayingMachines -= inst.LeftToSelect
			d.availableByPriority[victimPriority] = max(d.availableByPriority[victimPriority]-inst.LeftToSelect, 0)
		}
	}
	return d
}

// missingToGuarantee returns how many more machines a cluster needs in a pool to reach its guarantee. The result is negative if the
// cluster has more than its guarantee.
func (p *preemption) missingToGuarantee(id string, pool inventory.Pool) int32 {
	guaranteed := p.fleet.ShareOf(id).Guaranteed
	if c := p.ownClusters[id]; c != nil {
		return guaranteed - c.machines.Staying(pool) - c.reservations.heldIn(pool)
	}
	return guaranteed - p.peerClusters[id].stayingMachines(pool)
}

// addGuaranteedClaims extends the map claimable with the machines that cluster c may preempt to reach its guarantee.
//
// The map counts machines by pool and priority. It already contains the machines that c may preempt by priority alone, which are all machines
// below shortPriority. That is the highest priority among the pods for which c lacks machines.
func (p *preemption) addGuaranteedClaims(now time.Time, c *cluster, claimable map[plan.Occupied]int32, shortPriority int32) {
	waitingPriorities := map[inventory.Pool][]int32{}
	for _, shortfall := range c.verdicts.shortfalls {
		pool := poolOfShortfall(shortfall)
		waitingPriorities[pool] = append(waitingPriorities[pool], shortfall.Priority)
	}
	for pool, priorities := range waitingPriorities {
		// Machines that are free, or will be free soon, count toward the guarantee first.
		soonFree := claimable[occupiedKey(pool, machine.PriorityEnding)] + c.idle.elsewhere[pool]
		missingMachines := p.missingToGuarantee(c.ID, pool) - c.Stock.Free(pool) - soonFree
		if missingMachines <= 0 {
			continue
		}
		// Machines with a lower priority than all waiting pods also count toward the guarantee, because c may preempt them in any case.
		// PriorityNoPods+1 ensures that this includes the machines without pods.
		candidates := p.listDonors(now, &c.claims, pool, c.claims.local)
		minPriority := max(slices.Min(priorities), machine.PriorityNoPods+1)
		missingMachines -= candidates.subtractBelow(minPriority)
		for ; missingMachines > 0; missingMachines-- {
			d, priority := candidates.pickMachine(minPriority, slices.Max(priorities))
			if d == nil {
				break
			}
			// Report the machine to the planner with its priority lowered by one, so that pods of equal priority may preempt it.
			claimable[occupiedKey(pool, priority-1)]++
			if alreadyCounted := priority < shortPriority; alreadyCounted {
				claimable[occupiedKey(pool, priority)]--
			}
		}
		canGiveMoreSoon := func(d *donor) bool { return d.hasStartingMachines && d.stayingMachines > d.guaranteed }
		if missingMachines > 0 && slices.ContainsFunc(candidates, canGiveMoreSoon) {
			c.RequeueAfter(now, recheckPeriod)
		}
	}
}

// preemptForGuarantee preempts machines in this replica's clusters to bring the claimant up to its guarantee. The map wanted counts the
// machines that the claimant still needs, by pool and priority. Each preempted machine is subtracted from the map.
func (p *preemption) preemptForGuarantee(now time.Time, claimant *claims, wanted map[plan.Occupied]int32) {
	for _, key := range slices.SortedFunc(maps.Keys(wanted), compareOccupied) {
		pool := poolOfRow(key)
		if wanted[key] <= 0 || p.missingToGuarantee(claimant.claimant, pool) <= 0 {
			continue
		}
		candidates := p.listDonors(now, claimant, pool, nil)
		// The request mixes two kinds of machines. Some really have key.Priority, and are preempted in the ordinary way once a brake allows it
		// or their own replica acts. Subtract these. The rest are wanted under the guarantee.
		wantedForGuarantee := wanted[key]
		for _, d := range candidates {
			wantedForGuarantee -= d.availableByPriority[key.Priority]
		}
		missingMachines := p.missingToGuarantee(claimant.claimant, pool) - p.countBeingPreempted(claimant, pool)
		realPriority := key.Priority + 1 // addGuaranteedClaims lowered the priority by one for the planner
		for range min(wantedForGuarantee, missingMachines) {
			d, priority := candidates.pickMachine(realPriority, realPriority)
			if d == nil {
				break
			}
			v, isOwnCluster := d.popVictim(priority)
			if !isOwnCluster {
				continue // the donor's own replica preempts this machine
			}
			if preempted := claimant.preempt(now, v, true); preempted {
				wanted[key]--
			}
		}
	}
}

// countBeingPreempted returns how many machines of a pool are being preempted for the claimant in this replica's clusters.
func (p *preemption) countBeingPreempted(claimant *claims, pool inventory.Pool) (total int32) {
	for _, ref := range claimant.local {
		owner := p.ownClusters[ref.cluster]
		inst := owner.reclaims.byID(ref.reclaim)
		if inst == nil || owner.Stock.Source(inst.pool) != pool {
			continue
		}
		draining := owner.machines.Count(func(m *machine.Machine) bool { return m.State == machine.Reclaiming && m.Reclaim == inst.ID })
		total += inst.LeftToSelect + int32(draining)
	}
	return total
}
