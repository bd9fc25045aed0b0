package engine

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/plan"
)

// claimableMachines returns the machines that the next plan for cluster c may preempt from other clusters, counted by pool and priority.
//
// It returns nil if the last plan for c had enough machines, or if preemption is disabled. It also returns nil if c has stopped sending
// roll-ups, or is backing off after a failed preemption for a gang.
func (p *preemption) claimableMachines(now time.Time, c *cluster) []plan.Occupied {
	if !p.preemptionEnabled() || c.verdicts.shortSince.IsZero() {
		return nil
	}
	if c.demand.Silent || c.gangBackoff.isPaused(now) {
		return nil
	}
	// Plan again after reclaimWindow, because the rate limits of the other clusters may then allow more preemptions.
	c.RequeueAfter(now, reclaimWindow)
	shortPriority := c.verdicts.highestShortPriority()
	claimable := countVictims(p.victims(now, &c.claims, shortPriority))
	for _, peer := range p.peerClusters {
		preemptible := peer.Offers
		alreadyDraining := peer.Given[c.ID]
		for _, row := range slices.Concat(preemptible, alreadyDraining) {
			if row.Priority < shortPriority {
				claimable[occupiedKey(poolOfRow(row), row.Priority)] += row.Machines
			}
		}
	}
	p.addGuaranteedClaims(now, c, claimable, shortPriority)
	cannotLaunch := func(key plan.Occupied, _ int32) bool { return c.Stock.Total(poolOfRow(key)) == 0 }
	maps.DeleteFunc(claimable, cannotLaunch)
	return renamePools(occupiedRows(claimable), c.Stock.PoolOf)
}

// applyClaims preempts the machines that a plan wants from other clusters. plannedClaims counts these machines by pool and priority.
//
// First it shrinks the claimant's earlier drain instructions to what the plan still needs. Then it preempts more machines in this replica's
// clusters. Whatever is still missing goes into claimant.remote, which is the request to the other replicas.
func (p *preemption) applyClaims(now time.Time, claimant *claims, plannedClaims []plan.Occupied) {
	wanted := map[plan.Occupied]int32{}
	remote := map[plan.Occupied]int32{}
	for _, row := range plannedClaims {
		key := occupiedKey(poolOfRow(row), row.Priority)
		if row.Priority == machine.PriorityEnding {
			// These machines are already being removed, so there is nothing to preempt. Keep them in claimant.remote until the claimant has
			// used the freed stock. Otherwise their former cluster could take the stock back.
			remote[key] += row.Machines
		} else if p.preemptionEnabled() {
			wanted[key] += row.Machines
		}
	}
	claimant.local = slices.DeleteFunc(claimant.local, func(ref reclaimRef) bool {
		exists := p.trimInstruction(now, ref, wanted)
		return !exists
	})
	if needsMore := len(occupiedRows(wanted)) > 0; needsMore {
		p.preemptLowerPriorities(now, claimant, wanted)
		p.preemptForGuarantee(now, claimant, wanted)
	}
	maps.Copy(remote, wanted)
	claimant.remote = occupiedRows(remote)
}

// trimInstruction shrinks an earlier drain instruction, so that it preempts no more machines than the claimant still needs. It then subtracts
// the instruction's remaining machines from the map wanted. It returns false if the instruction no longer exists.
func (p *preemption) trimInstruction(now time.Time, ref reclaimRef, wanted map[plan.Occupied]int32) (exists bool) {
	owner := p.ownClusters[ref.cluster]
	inst := owner.reclaims.byID(ref.reclaim)
	if inst == nil {
		return false
	}
	source := owner.Stock.Source(inst.pool)
	victimPriority := inst.BelowPriority - 1 // BelowPriority is an exclusive limit
	key := occupiedKey(source, victimPriority)
	limit := int32(unlimited)
	if inst.isForGuarantee {
		key.Priority-- // addGuaranteedClaims lowered the priority of these machines by one for the planner
		// The cluster that gives up the machines must not fall below its own guarantee.
		aboveGuarantee := -p.missingToGuarantee(owner.ID, source)
		limit = max(aboveGuarantee, 0)
	}
	limit = min(limit, wanted[key])
	if inst.LeftToSelect > limit {
		inst.LeftToSelect = limit
		owner.ScheduleSaveAndPublish()
		owner.reclaims.update(now)
	}
	wanted[key] -= inst.LeftToSelect
	return true
}

// preemptLowerPriorities preempts machines in this replica's clusters for the claimant, least disruptive first. The map wanted counts the
// machines that the claimant still needs, by pool and priority. Each preempted machine is subtracted from the map.
func (p *preemption) preemptLowerPriorities(now time.Time, claimant *claims, wanted map[plan.Occupied]int32) {
	victims := p.victims(now, claimant, math.MaxInt32)
	slices.SortStableFunc(victims, leastDisruptiveFirst)
	for _, v := range victims {
		key := v.occupied()
		if wanted[key] <= 0 {
			continue
		}
		if preempted := claimant.preempt(now, v, false); preempted {
			wanted[key]--
		}
	}
}
