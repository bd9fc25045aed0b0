package engine

import (
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/stock"
	"github.com/drover-sh/drover/autoscaler/internal/engine/times"
)

// shared is the state that all clusters use.
type shared struct {
	policy Policy
	newID  func() string
	stock  stock.Stock
	agenda agenda
	// touched are the clusters that may have Work.
	touched map[string]bool
	// unlisted are the clusters whose machines should be listed now.
	unlisted map[string]bool
	// listsFirst: no cluster is planned before its machines were listed.
	listsFirst bool
	// owner has the cluster of each machine. tombstones are machines that no longer exist, so that a delayed list does not add them again.
	owner      map[string]string
	tombstones map[string]time.Time
	notes      []Note
}

// newShared returns the state for an engine without clusters and offerings.
func newShared(policy Policy, newID func() string) *shared {
	return &shared{policy: policy, newID: newID, touched: map[string]bool{}, owner: map[string]string{}, tombstones: map[string]time.Time{},
		unlisted: map[string]bool{}, stock: stock.New(), agenda: agenda{short: map[string]*scope{}}}
}

// scope is what the parts of one cluster have in common. Through it, they say what has to be stored, published and planned.
type scope struct {
	*shared
	id      string
	pending pending
	turn    turn
	contact contact
}

// newScope returns the scope of a new cluster.
func newScope(all *shared, id string) *scope {
	return &scope{shared: all, id: id, pending: pending{calls: map[string]bool{}}}
}

// store schedules storing the cluster's record, publish publishing its feed, and changed both.
func (s *scope) store()   { s.pending.record, s.touched[s.id] = true, true }
func (s *scope) publish() { s.pending.feed, s.touched[s.id] = true, true }
func (s *scope) changed() { s.store(); s.publish() }

// wake schedules a plan for the cluster. The first input sets the time, so that many inputs do not delay it forever.
func (s *scope) wake(now time.Time) {
	if s.turn.planning {
		s.turn.again = true
		return
	}
	if !s.turn.due {
		s.turn.due, s.agenda.due = true, append(s.agenda.due, s)
	}
	if s.agenda.passAt.IsZero() {
		s.agenda.passAt = now.Add(s.policy.PassDebounce)
	}
}

// before reports whether it is too early for something that is due at t. If so, the cluster is planned again at t. Rules compare times only
// with it, so the cluster's next deadline is the earliest time that one of them waits for.
func (s *scope) before(now, t time.Time) bool {
	if !now.Before(t) {
		return false
	}
	s.turn.deadline = times.Earliest(s.turn.deadline, t)
	return true
}

// after starts a pause during a pass, and returns its end. The cluster is planned again then.
func (s *scope) after(now time.Time, pause time.Duration) time.Time {
	s.before(now, now.Add(pause))
	return now.Add(pause)
}

// pending is the content of a cluster's next Work.
type pending struct {
	rollUp, record, feed bool
	// calls are the machines with a provider call in the next Work, and storing those of the Work in progress.
	calls, storing map[string]bool
	// working: a Work is in progress.
	working bool
	// notBefore delays the next Work after a failure.
	notBefore time.Time
}
