package engine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// preemption takes machines away from one cluster, so that another cluster can launch machines from the freed stock. These removals have the
// cause Preempted. The cluster that gets the stock is called the claimant. This type also tracks the clusters of other replicas.
//
// Clusters may have different names for the same stock. This type uses the common name, which is called the source. See inventory.Usage.Source.
type preemption struct {
	fleet       *scope.Shared
	ownClusters map[string]*cluster
	idle        *idleStock
	// peers maps the name of each other replica to the last Share that it has published.
	peers map[string]Share
	// peerClusters holds the clusters that other replicas own, by cluster ID.
	peerClusters map[string]*peerCluster
}

func (p *preemption) preemptionEnabled() bool {
	return p.fleet.Policy.Preemption && !p.fleet.Policy.DryRun && !p.fleet.Policy.DisableReclaim
}

// victim is a machine that may be terminated so that another cluster gets its stock.
type victim struct {
	cluster *cluster
	machine *machine.Machine
	// priority is the highest priority of the machine's pods, or machine.PriorityEnding if the machine is already terminating or being drained
	// for the claimant.
	priority int32
}

const (
	preemptedReason = "pods of a higher priority in another cluster need it"
	guaranteeReason = "another cluster has fewer machines than are guaranteed to it"
)

func (v victim) source() inventory.Pool { return v.cluster.Stock.Source(v.machine.Pool()) }

// occupied returns a map key that consists of the victim's pool and priority. It is used for counting machines.
func (v victim) occupied() plan.Occupied { return occupiedKey(v.source(), v.priority) }

// victims returns the machines whose stock the claimant may get, from all clusters of this replica, ordered by cluster ID. See victimsIn.
func (p *preemption) victims(now time.Time, claimant *claims, belowPriority int32) (victims []victim) {
	for _, id := range slices.Sorted(maps.Keys(p.ownClusters)) {
		victims = append(victims, victimsIn(now, p.ownClusters[id], claimant, belowPriority)...)
	}
	return victims
}

// victimsIn returns the machines of cluster c whose stock the claimant may get. There are two kinds:
//
//   - Machines that are already terminating, or are being drained for the claimant. They get the priority machine.PriorityEnding.
//   - Machines whose pods have a lower priority than belowPriority. A cluster never preempts its own machines.
func victimsIn(now time.Time, c *cluster, claimant *claims, belowPriority int32) (victims []victim) {
	if c.Unreachable { // even the terminating machines of an unreachable cluster do not become free
		return nil
	}
	clusterIsExempt := c.ID == claimant.claimant || c.halted != nil || c.brakes.stops(preemptedRemoval)
	for _, m := range c.machines.Sorted() {
		if c.idle.offers(m) {
			continue // the claimant's plan already counts it
		}
		if m.State == machine.Terminating || claimant.isDraining(m) {
			victims = append(victims, victim{cluster: c, machine: m, priority: machine.PriorityEnding})
			continue
		}
		if clusterIsExempt || !c.mayPreempt(now, m) {
			continue
		}
		if priority := c.demand.Priority(m); priority < belowPriority {
			victims = append(victims, victim{cluster: c, machine: m, priority: priority})
		}
	}
	return victims
}

// mayPreempt reports whether a machine could be preempted, if its pods had a low enough priority. That is not the case if the machine is
// already leaving, if it belongs to a reservation, if it has a local volume, or if its cluster has recently refused to drain it.
func (c *cluster) mayPreempt(now time.Time, m *machine.Machine) bool {
	if m.Leaving() || m.Reserved() || c.demand.HasLocalVolume(m) || c.reclaims.wasRecentlyRefused(now, preemptedRemoval, m) {
		return false
	}
	// A machine that is launched but not Ready is skipped. It may already have pods that its cluster has not reported yet.
	return m.State == machine.Requested || m.State == machine.Active
}

// leastDisruptiveFirst orders victims: machines that are not launched yet come first, and then machines with fewer planned pods.
func leastDisruptiveFirst(a, b victim) int {
	return cmp.Or(
		podneeds.CompareBools(b.machine.State == machine.Requested, a.machine.State == machine.Requested),
		cmp.Compare(a.machine.PlannedPods(), b.machine.PlannedPods()),
	)
}

// preempt starts to remove one machine from the victim's cluster, so that the claimant can use its stock. It returns false if a brake forbids
// the removal. isForGuarantee is true if the claimant has fewer than its guaranteed number of machines, and false if the claimant preempts
// because its pods have a higher priority.
//
// A machine that is not launched yet is terminated at once, which disrupts no pod. Otherwise the victim's cluster gets a drain instruction.
// That cluster may drain either the victim or another machine in the same pool whose pods have the same or a lower priority.
func (c *claims) preempt(now time.Time, v victim, isForGuarantee bool) bool {
	if !v.brakesAllow(now) {
		return false
	}
	owner := v.cluster
	m := v.machine
	reason := preemptedReason
	if isForGuarantee {
		reason = guaranteeReason
	}
	owner.brakes.recordStart(now, preemptedRemoval, 1)
	if m.State == machine.Requested {
		owner.verdicts.recordRemoval(m, preemptedRemoval.Cause, isForGuarantee)
		owner.machines.Terminate(now, m, reason)
		return true
	}
	// Extend an earlier instruction for the same claimant, pool and priority, or add a new one.
	priorityLimit := v.priority + 1 // the limit is exclusive, and has to allow the victim's own priority
	inst := owner.reclaims.find(func(inst *instruction) bool {
		sameKind := inst.BelowPriority == priorityLimit && inst.isForGuarantee == isForGuarantee && inst.pool == m.Pool()
		return sameKind && slices.Contains(c.local, reclaimRef{cluster: owner.ID, reclaim: inst.ID})
	})
	if inst == nil {
		inst = &instruction{Removal: preemptedRemoval, Reason: reason, pool: m.Pool(), BelowPriority: priorityLimit, isForGuarantee: isForGuarantee}
		owner.reclaims.add(inst, fmt.Sprintf("%s in %s", m.Offering, m.Domain))
		c.local = append(c.local, reclaimRef{cluster: owner.ID, reclaim: inst.ID})
	}
	inst.LeftToSelect++
	return true
}

// brakesAllow reports whether the brakes and budgets of the victim's cluster allow the preemption now. If the machine is not launched yet,
// only Policy.MaxReclaimsPerMinute applies.
func (v victim) brakesAllow(now time.Time) bool {
	if v.cluster.brakes.allowedByRate(now, preemptedRemoval) == 0 {
		return false
	}
	if v.machine.State == machine.Requested {
		return true
	}
	byBrakes := v.cluster.brakes.allowed(now, preemptedRemoval)
	byGroup := v.cluster.groups.remainingBudget(now, v.machine.NodeGroup, preemptedRemoval.Cause)
	return min(byBrakes, byGroup) != 0
}

// countVictims counts victims by pool and priority.
func countVictims(victims []victim) map[plan.Occupied]int32 {
	machines := map[plan.Occupied]int32{}
	for _, v := range victims {
		machines[v.occupied()]++
	}
	return machines
}
