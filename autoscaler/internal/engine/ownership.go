package engine

import (
	"errors"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/checkpoint"
	"github.com/drover-sh/drover/autoscaler/internal/engine/rollups"
)

// Saved is the content of a state store.
type Saved struct {
	RollUps []*rollups.RollUp
	Records []*checkpoint.Record
	// Corrupt has the errors of clusters with an unreadable object.
	Corrupt map[string]error
	// Own selects the clusters that were loaded; nil: all.
	Own func(cluster string) bool
}

// Restore loads the state that an earlier process has stored. Calls that the provider had not accepted are still in the
// queue. Times in the future, from a clock that was wrong, are replaced by now, so that they delay no deadline.
//
// A cluster with unreadable state is held, as continuing without it could launch all of its machines again. Once the objects
// are restored or removed, Restore may be called again. It does not change the other clusters.
func (e *Engine) Restore(now time.Time, saved Saved) {
	skip := map[string]bool{}
	for id, c := range e.clusters {
		skip[id] = c.halted == nil || (saved.Own != nil && !saved.Own(id))
		if !skip[id] {
			c.halted = nil
			e.shared.Touched[id] = true
		}
	}
	for id, err := range saved.Corrupt {
		if !skip[id] {
			e.cluster(id, now).halted = err
			skip[id] = true
		}
	}
	for _, c := range e.clusters {
		if c.summary != nil && !skip[c.ID] {
			c.dropSummary()
			c.machines.Handover.ListFirst(now, c.Scope) // it has missed the provider's events
		}
	}
	for _, r := range saved.RollUps {
		if !skip[r.Cluster] {
			c := e.cluster(r.Cluster, now)
			c.demand.Restore(now, rollups.Detailed{RollUp: r})
			c.demand.Survey = c.awaitsOmittedSurvey() // or else the next roll-up may have none either
			c.SchedulePublish()
			c.Wake(now)
		}
	}
	for _, rec := range saved.Records {
		if !skip[rec.Cluster] {
			e.cluster(rec.Cluster, now).restore(now, rec)
		}
	}
}

// ErrNotOwned is the error of calls for a cluster that this replica does not own or has not loaded yet. The caller retries.
var ErrNotOwned = errors.New("the cluster is moving between replicas of the autoscaler")

// Forget starts no more work for a cluster. It returns true once all work for the cluster has ended and its state is removed.
func (e *Engine) Forget(now time.Time, id string) bool {
	c := e.clusters[id]
	if c == nil {
		return true
	}
	c.halted = ErrNotOwned
	if c.Pending.Working || c.QueueEntry.Phase.Begun() {
		return false
	}
	e.handOverToPeer(now, c)
	if c.summary != nil {
		c.dropSummary()
	}
	for _, m := range c.machines.Sorted() {
		c.machines.Drop(now, m)
	}
	c.reservations.clear(now)
	e.shared.PlanQueue.Forget(c.Scope)
	delete(e.shared.Touched, id)
	delete(e.shared.Unlisted, id)
	delete(e.clusters, id)
	return true
}
