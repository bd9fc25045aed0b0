package engine

import (
	"errors"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
)

// Saved is the content of a state store.
type Saved struct {
	RollUps []*rollups.RollUp
	Records []*checkpoint.Record
	// Corrupt holds the error for each cluster whose stored state is unreadable, by cluster ID.
	Corrupt map[string]error
	// Own reports whether a cluster's state was read from the store. A replica reads only the clusters that it owns. If Own is nil, all
	// clusters were read.
	Own func(cluster string) bool
}

// Restore loads the state that an earlier process has stored. Unfinished provider calls of that process are still in the call queue. If a
// stored time is in the future, a clock was wrong, so Restore replaces it with the current time to avoid delaying any deadline.
//
// A cluster with unreadable state is halted, because continuing without its state could launch all its machines again. Call Restore again
// after its stored objects are repaired or removed. Such a call does not change the clusters that are already running.
func (e *Engine) Restore(now time.Time, saved Saved) {
	skip := e.prepareRestore(now, saved)
	for _, c := range e.clusters {
		if c.summary != nil && !skip[c.ID] {
			c.dropSummary()
			c.machines.Handover.ListFirst(now, c.Scope) // the cluster has missed the provider's events
		}
	}
	for _, r := range saved.RollUps {
		if !skip[r.Cluster] {
			c := e.cluster(r.Cluster, now)
			c.demand.Restore(now, r)
			c.demand.Survey = c.awaitsOmittedSurvey() // ask for a survey, because the next roll-up may not include one otherwise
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

// prepareRestore decides which clusters Restore loads. It resumes each halted cluster whose state was read again, and halts each cluster whose
// state is corrupt. It returns the set of clusters that Restore must skip: the clusters that were already running, and the clusters that are
// still halted.
func (e *Engine) prepareRestore(now time.Time, saved Saved) (skip map[string]bool) {
	wasLoaded := func(id string) bool { return saved.Own == nil || saved.Own(id) }
	skip = map[string]bool{}
	for id, c := range e.clusters {
		if c.halted != nil && wasLoaded(id) {
			c.halted = nil
			e.shared.Touched[id] = true
		} else {
			skip[id] = true
		}
	}
	for id, err := range saved.Corrupt {
		if !skip[id] {
			e.cluster(id, now).halted = err
			skip[id] = true
		}
	}
	return skip
}

// ErrNotOwned is returned for a cluster that this replica does not own, or has not loaded yet. The caller should retry.
var ErrNotOwned = errors.New("the cluster is moving between replicas of the autoscaler")

// Forget removes a cluster that moves to another replica. It halts the cluster at once. If a plan or a Work is still in progress, it returns
// false, and the caller has to call it again later. Otherwise it deletes the cluster's state from memory, and returns true.
func (e *Engine) Forget(now time.Time, id string) bool {
	c := e.clusters[id]
	if c == nil {
		return true
	}
	c.halted = ErrNotOwned
	if c.Pending.WorkInProgress || c.QueueEntry.Phase.Begun() {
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

// Record returns a cluster's state in the form in which it is stored. The cluster has to exist.
func (e *Engine) Record(id string) *checkpoint.Record { return e.clusters[id].record() }
