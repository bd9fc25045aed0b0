package engine

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/plan"
)

// A cluster refuses to drain a machine with protected pods, even for pods of a higher priority in another cluster. This file finds out whether
// a cluster waits for that reason, so that its verdicts can say so. No decision depends on it.

// refusalMemory is how long a refusal explains why other clusters wait, after the pause that follows it. A cluster that still waits asks
// again earlier, also for a gang.
const refusalMemory = time.Hour

// isProtected reports whether the machine's cluster has lately refused to give it up for another cluster.
func isProtected(now time.Time, m *machine.Machine) bool {
	pauses := m.Pauses.Get()
	return m.State == machine.Active && pauses.RefusedPreemption && now.Before(pauses.KeptUntil.Add(refusalMemory))
}

// protectedOfferings returns the value of verdicts.protectedOfferings for a cluster that waits for these machines.
func (p *preemption) protectedOfferings(now time.Time, c *cluster, shortfalls []plan.Shortfall) (offerings map[int32]string) {
	if !p.preemptionEnabled() {
		return nil
	}
	for _, shortfall := range shortfalls {
		if offerings[shortfall.Priority] == "" && p.isKeptByProtectedPods(now, c, shortfall) {
			maputil.Put(&offerings, shortfall.Priority, shortfall.Offering)
		}
	}
	return offerings
}

// isKeptByProtectedPods reports whether another cluster has a protected machine that cluster c could otherwise preempt.
func (p *preemption) isKeptByProtectedPods(now time.Time, c *cluster, shortfall plan.Shortfall) bool {
	source := c.Stock.Source(poolOfShortfall(shortfall))
	belowGuarantee := p.missingToGuarantee(c.ID, source) > 0
	for _, other := range p.ownClusters {
		isWanted := func(m *machine.Machine) bool {
			if !isProtected(now, m) {
				return false
			}
			priority := other.demand.Priority(m)
			return priority < shortfall.Priority || (priority == shortfall.Priority && belowGuarantee)
		}
		if other != c && slices.ContainsFunc(other.machines.In(source), isWanted) {
			return true
		}
	}
	// Another replica does not report the priority of a protected machine. So any one counts.
	isWanted := func(row plan.Occupied) bool {
		return row.Priority == machine.PriorityProtected && poolOfRow(row) == source
	}
	for _, peer := range p.peerClusters {
		if slices.ContainsFunc(peer.Offers, isWanted) {
			return true
		}
	}
	return false
}
