package engine

import (
	"maps"
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
)

// The stored state may be lost or outdated, so no cluster is planned before the engine has the provider's list of its machines. The engine
// cannot call the provider itself. The caller gets the cluster IDs from TakeClustersToList, and passes each list to Survey.

// TakeClustersToList returns the clusters that need a new machine list from the provider. Each request for a list is returned only once.
// Clusters in beingListed are skipped, and left for a later call.
func (e *Engine) TakeClustersToList(beingListed map[string]bool) (ids []string) {
	for _, id := range slices.Sorted(maps.Keys(e.shared.Unlisted)) {
		if !beingListed[id] {
			ids = append(ids, id)
			delete(e.shared.Unlisted, id)
		}
	}
	return ids
}

// Survey compares the machines of a cluster with the provider's machine list. The parameter started is the time when the list was requested.
// Despite its name, this method is unrelated to the survey in a roll-up.
//
// The comparison makes up for lost events and for a lost state store. If a listed machine is unknown, it is added to the cluster, and can then
// be removed like any other machine.
func (e *Engine) Survey(now, started time.Time, clusterID string, instances []provider.Instance) {
	c := e.cluster(clusterID, now)
	if c.summary != nil { // the cluster's record cannot be read, so the listed machines replace the summary
		c.dropSummary()
	}
	unknownMachines := c.machines.Compare(now, started, instances)
	if unknownMachines > 0 {
		// Assume that each newly found machine has been running one pod. If the next roll-ups report far fewer pods, the engine treats that as
		// a sudden collapse in demand, and delays removals.
		c.demand.AssumePast(now, unknownMachines)
	}
}

// SkipMachineList lets a cluster be planned without a machine list. Call it if the provider does not know the cluster. The launches then fail,
// and the verdicts show the provider's error to the user.
func (e *Engine) SkipMachineList(now time.Time, id string) {
	if c := e.clusters[id]; c != nil {
		c.machines.Handover.Listed(now, now, c.Scope)
	}
}

// ListFailed records the error of a machine list, so that the cluster's feed can show it.
func (e *Engine) ListFailed(now time.Time, id string, err error) {
	c := e.clusters[id]
	if c == nil {
		return
	}
	c.machines.ListFailed(now, err)
	if reason := c.machines.FirstListError(); reason != "" {
		c.verdicts.setUnplanned(reason)
	}
}

// MarkUnreachable records that the provider could not reach a cluster to list its machines. The parameter started is the time when the list
// was requested.
//
// The cluster's drains are cancelled, and it stops competing for stock. It counts as unreachable until Survey gets a newer list.
func (e *Engine) MarkUnreachable(now, started time.Time, id string) {
	if c := e.clusters[id]; c != nil && c.halted == nil {
		c.machines.Handover.Lost(now, started, c.Scope)
		c.reclaims.withdrawAll(now, unreachableReason)
		c.verdicts.setShortfalls(now, nil)
		e.applyClaims(now, &c.claims, nil)
	}
}
