// Package scope has what all parts of a cluster's state need: the policy, the stock, and the means to schedule a plan, a write to the store
// or a feed. It never reads the clock, and decides nothing about a machine. Start reading at Scope, then Scope.RequeueIfBefore.
package scope

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/base/timeutil"
)

// Shared is the state that all clusters use.
type Shared struct {
	Policy Policy
	// NoProvider: the autoscaler has no provider. Policy.DryRun is then always set.
	NoProvider bool
	NewID      func() string
	// Stock is that of all clusters, except those in OwnStock. All have the same Usage.
	Stock     *inventory.Stock
	OwnStock  map[string]*inventory.Stock
	PlanQueue PlanQueue
	// Touched are the clusters that may have Work.
	Touched map[string]bool
	// Unlisted are the clusters whose machines should be listed now.
	Unlisted map[string]bool
	// SearchesYield: the caller of Finish leaves out the plans that an input has ended.
	SearchesYield bool
	// Owner has the cluster of each machine. Tombstones are machines that no longer exist, so that a delayed list does not add them again.
	Owner      map[string]string
	Tombstones map[string]time.Time
	Notes      []Note
}

// NewShared returns the state for an engine without clusters and offerings.
func NewShared(policy Policy, newID func() string) *Shared {
	return &Shared{Policy: policy, NewID: newID, Touched: map[string]bool{}, Owner: map[string]string{}, Tombstones: map[string]time.Time{},
		Unlisted: map[string]bool{}, Stock: inventory.NewStock(inventory.NewUsage()), PlanQueue: PlanQueue{Short: map[string]*Scope{}}}
}

// StockOf returns the stock with the offerings of a cluster.
func (s *Shared) StockOf(cluster string) *inventory.Stock {
	return cmp.Or(s.OwnStock[cluster], s.Stock)
}

// Stocks returns all stocks.
func (s *Shared) Stocks() []*inventory.Stock {
	all := []*inventory.Stock{s.Stock}
	for _, id := range slices.Sorted(maps.Keys(s.OwnStock)) {
		all = append(all, s.OwnStock[id])
	}
	return all
}

// Scope is what the parts of one cluster have in common. Through it, they say what has to be stored, published and planned.
type Scope struct {
	*Shared
	ID string
	// Stock has the cluster's offerings.
	Stock *inventory.Stock
	// Unreachable: the provider cannot reach the cluster, so no machine is launched or removed there. Roll-ups may still arrive.
	Unreachable bool
	Pending     Pending
	QueueEntry  PlanQueueEntry
	Contact     Contact
}

// New returns the scope of a new cluster.
func New(all *Shared, id string) *Scope {
	return &Scope{Shared: all, ID: id, Stock: all.StockOf(id), Pending: Pending{Calls: map[string]bool{}}}
}

// ScheduleSave schedules storing the cluster's record.
func (s *Scope) ScheduleSave() {
	s.Pending.StoresRecord = true
	s.Touched[s.ID] = true
}

// SchedulePublish schedules publishing its feed.
func (s *Scope) SchedulePublish() {
	s.Pending.PublishesFeed = true
	s.Touched[s.ID] = true
}

// ScheduleSaveAndPublish calls ScheduleSave and SchedulePublish.
func (s *Scope) ScheduleSaveAndPublish() {
	s.ScheduleSave()
	s.SchedulePublish()
}

// Wake schedules a plan for the cluster. The first input sets the time, so that many inputs do not delay it forever.
func (s *Scope) Wake(now time.Time) {
	s.QueueEntry.Woken = true
	s.schedule(now)
}

// schedule is Wake, also for a timer.
func (s *Scope) schedule(now time.Time) {
	switch s.QueueEntry.Phase {
	case Planning, Outdated:
		s.QueueEntry.Phase = Outdated
		return
	case Yielding:
		s.QueueEntry.Woken = true
		fallthrough
	case Idle:
		s.QueueEntry.Phase = Due
		s.PlanQueue.Due = append(s.PlanQueue.Due, s)
	case Due:
	}
	if s.PlanQueue.PassAt.IsZero() {
		s.PlanQueue.PassAt = now.Add(s.Policy.PassDebounce)
	}
}

// WakeWithin schedules a plan that may wait for the delay, so that later inputs share it.
func (s *Scope) WakeWithin(now time.Time, delay time.Duration) {
	switch at := now.Add(delay); {
	case delay == 0:
		s.Wake(now)
	case s.QueueEntry.Phase.Begun():
		s.RequeueIfBefore(now, at)
	case s.QueueEntry.Phase == Idle:
		s.PlanQueue.SetTimer(s, timeutil.Earliest(s.QueueEntry.Timer, at))
	}
}

// RequeueIfBefore reports whether it is too early for something that is due at t. If so, the cluster is planned again at t. Rules compare times only
// with it, so the cluster's next deadline is the earliest time that one of them waits for.
func (s *Scope) RequeueIfBefore(now, t time.Time) bool {
	if !now.Before(t) {
		return false
	}
	s.QueueEntry.Deadline = timeutil.Earliest(s.QueueEntry.Deadline, t)
	return true
}

// RequeueWithSlackIfBefore is like RequeueIfBefore, but the plan may be made up to QueueEntry.Slack after t.
// An earlier plan for another cause can then take its place.
func (s *Scope) RequeueWithSlackIfBefore(now, t time.Time) bool {
	return now.Before(t) && s.RequeueIfBefore(now, t.Add(s.QueueEntry.Slack))
}

// RequeueAfter starts a pause during a pass, and returns its end. The cluster is planned again then.
func (s *Scope) RequeueAfter(now time.Time, pause time.Duration) time.Time {
	s.RequeueIfBefore(now, now.Add(pause))
	return now.Add(pause)
}

// Pending is the content of a cluster's next Work.
type Pending struct {
	StoresRollUp, StoresRecord, PublishesFeed bool
	// Calls is the set of machines that get a provider call in the next Work. CallsInProgress is that set for the Work in progress.
	Calls, CallsInProgress map[string]bool
	// WorkInProgress is true from when a Work is handed out until it is done.
	WorkInProgress bool
	// NotBefore delays the next Work after a failure.
	NotBefore time.Time
}
