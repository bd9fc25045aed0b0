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

// preemption moves stock between clusters: the cause Preempted. It also knows the clusters of other replicas. Its pools are sources.
type preemption struct {
	fleet       *scope.Shared
	ownClusters map[string]*cluster
	// peers are the last shares of the other replicas, and foreign their clusters by ID.
	peers        map[string]Share
	peerClusters map[string]*peerCluster
}

func (p *preemption) preemptionEnabled() bool {
	return p.fleet.Policy.Preemption && !p.fleet.Policy.DryRun && !p.fleet.Policy.DisableReclaim
}

// victim is a machine whose stock another cluster may get, with the highest priority of its pods.
type victim struct {
	cluster  *cluster
	machine  *machine.Machine
	priority int32
}

const (
	preemptedReason = "pods of a higher priority in another cluster need it"
	owedReason      = "another cluster has fewer machines than are guaranteed to it"
)

func (v victim) source() inventory.Pool { return v.cluster.Stock.Source(v.machine.Pool()) }

func (v victim) occupied() plan.Occupied {
	at := v.source()
	return plan.Occupied{Offering: at.Offering, Domain: at.Domain, Priority: v.priority}
}

// victims returns the machines whose stock a claimant may get: those that end anyway or are being drained for it, and those of other clusters whose
// pods have a lower priority. Machines that are being launched are left out, as they may have pods before their cluster reports it.
// So are those of a reservation.
func (p *preemption) victims(now time.Time, c *claims, priority int32) (out []victim) {
	for _, id := range slices.Sorted(maps.Keys(p.ownClusters)) {
		out = append(out, victimsIn(now, p.ownClusters[id], c, priority)...)
	}
	return out
}

func victimsIn(now time.Time, v *cluster, c *claims, priority int32) (out []victim) {
	if v.Unreachable { // not even those that are terminated become free
		return nil
	}
	spared := v.ID == c.claimant || v.halted != nil || v.brakes.stops(preemptedRemoval)
	for _, m := range v.machines.Sorted() {
		switch {
		case m.State == machine.Terminating, c.isDraining(m):
			out = append(out, victim{cluster: v, machine: m, priority: machine.PriorityEnding})
		case spared || m.Leaving() || m.Reserved() || v.reclaims.isRefused(now, preemptedRemoval, m):
		case m.State == machine.Requested || m.State == machine.Active:
			if p := v.demand.Priority(m); p < priority {
				out = append(out, victim{cluster: v, machine: m, priority: p})
			}
		}
	}
	return out
}

func leastDisruptiveFirst(a, b victim) int {
	return cmp.Or(capacity.CompareBools(b.machine.State == machine.Requested, a.machine.State == machine.Requested),
		cmp.Compare(a.machine.PlannedPods(), b.machine.PlannedPods()))
}

// preempt makes a cluster give up a machine, within its brakes. A machine that is not launched yet is terminated, which disrupts no pod.
// Otherwise the cluster drains it, or another machine of the pool whose pods have no higher priority. owed is as in instruction.
func (c *claims) preempt(now time.Time, victim victim, owed bool) bool {
	v := victim.cluster
	m := victim.machine
	below := victim.priority + 1
	reason := preemptedReason
	if owed {
		reason = owedReason
	}
	if v.brakes.allowedByRate(now, preemptedRemoval) == 0 ||
		(m.State != machine.Requested && min(v.brakes.allowed(now, preemptedRemoval), v.groups.remainingBudget(now, m.NodeGroup, preemptedRemoval.Cause)) == 0) {
		return false
	}
	v.brakes.recordStart(now, preemptedRemoval, 1)
	if m.State == machine.Requested {
		v.verdicts.recordRemoval(m, preemptedRemoval.Cause, owed)
		v.machines.Terminate(now, m, reason)
		return true
	}
	r := v.reclaims.find(func(r *instruction) bool {
		return r.Below == below && r.owed == owed && r.pool == m.Pool() && slices.Contains(c.local, reclaimRef{cluster: v.ID, reclaim: r.ID})
	})
	if r == nil {
		r = &instruction{Removal: preemptedRemoval, Reason: reason, pool: m.Pool(), Below: below, owed: owed}
		v.reclaims.add(r, fmt.Sprintf("%s in %s", m.Offering, m.Domain))
		c.local = append(c.local, reclaimRef{cluster: v.ID, reclaim: r.ID})
	}
	r.Want++
	return true
}

func countVictims(victims []victim) map[plan.Occupied]int32 {
	machines := map[plan.Occupied]int32{}
	for _, v := range victims {
		machines[v.occupied()]++
	}
	return machines
}
