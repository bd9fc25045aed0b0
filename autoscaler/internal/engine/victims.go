package engine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/inventory"
	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/autoscaler/internal/engine/scope"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
)

// preemption moves stock from one cluster to another, by removals with the cause Preempted. It also tracks the clusters of other replicas.
// All its pools are sources: the names that all clusters use for a stock. See inventory.Usage.Source.
type preemption struct {
	fleet       *scope.Shared
	ownClusters map[string]*cluster
	// peers maps the name of each other replica to its last Share.
	peers map[string]Share
	// peerClusters maps an ID to a cluster of another replica.
	peerClusters map[string]*peerCluster
}

func (p *preemption) preemptionEnabled() bool {
	return p.fleet.Policy.Preemption && !p.fleet.Policy.DryRun && !p.fleet.Policy.DisableReclaim
}

// victim is a machine whose stock another cluster may get.
type victim struct {
	cluster *cluster
	machine *machine.Machine
	// priority is the highest priority of the machine's pods, or machine.PriorityEnding if the machine ends anyway.
	priority int32
}

const (
	preemptedReason = "pods of a higher priority in another cluster need it"
	owedReason      = "another cluster has fewer machines than are guaranteed to it"
)

func (v victim) source() inventory.Pool { return v.cluster.Stock.Source(v.machine.Pool()) }

// occupied returns the key under which the victim is counted.
func (v victim) occupied() plan.Occupied { return occupiedKey(v.source(), v.priority) }

// victims returns the victims in all clusters of this replica. See victimsIn.
func (p *preemption) victims(now time.Time, claimant *claims, belowPriority int32) (victims []victim) {
	for _, id := range slices.Sorted(maps.Keys(p.ownClusters)) {
		victims = append(victims, victimsIn(now, p.ownClusters[id], claimant, belowPriority)...)
	}
	return victims
}

// victimsIn returns the machines of a cluster whose stock a claimant may get. These are the machines that end anyway or are being drained for
// the claimant, and the machines of another cluster whose pods have a lower priority than belowPriority.
//
// It leaves out machines from a reservation. It also leaves out launched machines that are not Ready yet, because they may have pods before
// their cluster reports that.
func victimsIn(now time.Time, c *cluster, claimant *claims, belowPriority int32) (victims []victim) {
	if c.Unreachable { // in such a cluster, not even terminated machines become free
		return nil
	}
	clusterIsExempt := c.ID == claimant.claimant || c.halted != nil || c.brakes.stops(preemptedRemoval)
	for _, m := range c.machines.Sorted() {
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

// mayPreempt reports whether a machine could be given to another cluster, whatever the priority of its pods.
func (c *cluster) mayPreempt(now time.Time, m *machine.Machine) bool {
	if m.Leaving() || m.Reserved() || c.reclaims.isRefused(now, preemptedRemoval, m) {
		return false
	}
	return m.State == machine.Requested || m.State == machine.Active
}

// leastDisruptiveFirst orders victims: machines that are not launched yet come first, and then machines with fewer planned pods.
func leastDisruptiveFirst(a, b victim) int {
	return cmp.Or(
		capacity.CompareBools(b.machine.State == machine.Requested, a.machine.State == machine.Requested),
		cmp.Compare(a.machine.PlannedPods(), b.machine.PlannedPods()),
	)
}

// preempt makes the victim's cluster give up a machine, and returns false if a brake forbids that. owed is true if the claimant has fewer machines
// than are guaranteed to it.
//
// A machine that is not launched yet is terminated, which disrupts no pod. Otherwise the cluster drains the machine, or another machine of the same
// pool whose pods have no higher priority.
func (c *claims) preempt(now time.Time, v victim, owed bool) bool {
	if !v.brakesAllow(now) {
		return false
	}
	owner := v.cluster
	m := v.machine
	reason := preemptedReason
	if owed {
		reason = owedReason
	}
	owner.brakes.recordStart(now, preemptedRemoval, 1)
	if m.State == machine.Requested {
		owner.verdicts.recordRemoval(m, preemptedRemoval.Cause, owed)
		owner.machines.Terminate(now, m, reason)
		return true
	}
	below := v.priority + 1
	inst := owner.reclaims.find(func(inst *instruction) bool {
		sameKind := inst.BelowPriority == below && inst.owed == owed && inst.pool == m.Pool()
		return sameKind && slices.Contains(c.local, reclaimRef{cluster: owner.ID, reclaim: inst.ID})
	})
	if inst == nil {
		inst = &instruction{Removal: preemptedRemoval, Reason: reason, pool: m.Pool(), BelowPriority: below, owed: owed}
		owner.reclaims.add(inst, fmt.Sprintf("%s in %s", m.Offering, m.Domain))
		c.local = append(c.local, reclaimRef{cluster: owner.ID, reclaim: inst.ID})
	}
	inst.LeftToSelect++
	return true
}

// brakesAllow reports whether the victim's cluster may give up the machine now. A machine that is not launched yet has to pass only the brake Rate.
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

func countVictims(victims []victim) map[plan.Occupied]int32 {
	machines := map[plan.Occupied]int32{}
	for _, v := range victims {
		machines[v.occupied()]++
	}
	return machines
}
