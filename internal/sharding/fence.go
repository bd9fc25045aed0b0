package sharding

import (
	"errors"
	"fmt"
	"time"
)

// An Instant is a reading of a process's monotonic clock: the time since a moment that the process chose. Instants of
// different processes cannot be compared. The clock must continue while the process is stopped or the machine is
// suspended (CLOCK_BOOTTIME on Linux). Otherwise a member would use an expired Lease after a suspend.
type Instant = time.Duration

// A LeasePolicy has the durations of a member's Lease.
type LeasePolicy struct {
	// LeaseDuration is how long after the last observed renewal the coordinator considers a member as stopped.
	LeaseDuration time.Duration
	// RenewDeadline is how long a member may work after it has sent the last successful renewal.
	RenewDeadline time.Duration
	// RetryPeriod is the time between two renewals.
	RetryPeriod time.Duration
	// RequestTimeout is the maximum duration of a write. A write that takes longer never succeeds.
	RequestTimeout time.Duration
}

// DefaultLeasePolicy has the values of the control plane's components, and a timeout for writes.
func DefaultLeasePolicy() LeasePolicy {
	return LeasePolicy{
		LeaseDuration:  15 * time.Second,
		RenewDeadline:  9 * time.Second,
		RetryPeriod:    2 * time.Second,
		RequestTimeout: 5 * time.Second,
	}
}

// Validate checks that a member has stopped, and that its last write has ended, before another member takes over:
// RenewDeadline + RequestTimeout < LeaseDuration. It returns all errors, joined. prefix is the prefix of the field
// names.
func (p LeasePolicy) Validate(prefix string) error {
	var errs []error
	for _, f := range []struct {
		name  string
		value time.Duration
	}{
		{name: "leaseDuration", value: p.LeaseDuration},
		{name: "renewDeadline", value: p.RenewDeadline},
		{name: "retryPeriod", value: p.RetryPeriod},
		{name: "requestTimeout", value: p.RequestTimeout},
	} {
		if f.value <= 0 {
			errs = append(errs, fmt.Errorf("%s%s: %s is not positive", prefix, f.name, f.value))
		}
	}
	if p.RetryPeriod >= p.RenewDeadline {
		errs = append(errs, fmt.Errorf("%sretryPeriod: %s is not shorter than renewDeadline (%s)",
			prefix, p.RetryPeriod, p.RenewDeadline))
	}
	if p.RenewDeadline+p.RequestTimeout >= p.LeaseDuration {
		errs = append(errs, fmt.Errorf("%srenewDeadline: %s plus requestTimeout (%s) is not shorter than "+
			"leaseDuration (%s): a write could land after another member took over",
			prefix, p.RenewDeadline, p.RequestTimeout, p.LeaseDuration))
	}
	return errors.Join(errs...)
}

// A Fence limits how long a member may work after a renewal. The coordinator waits for LeaseDuration after it has
// observed a renewal. The member stops RenewDeadline after it has sent it. Both use their own monotonic clocks, so
// neither clock skew nor a slow network makes the two overlap.
type Fence struct {
	policy LeasePolicy
	sentAt Instant
	held   bool
}

// NewFence returns a fence that does not allow any work until the first renewal.
func NewFence(policy LeasePolicy) *Fence { return &Fence{policy: policy} }

// Renewed records that the renewal (or acquisition) that was sent at sentAt has succeeded. It ignores a response that
// arrives after the deadline that it would set.
func (f *Fence) Renewed(sentAt, now Instant) {
	if now-sentAt >= f.policy.RenewDeadline || (f.held && sentAt < f.sentAt) {
		return
	}
	f.sentAt = sentAt
	f.held = true
}

// Holds reports whether the member may start a reconcile or send a write now.
func (f *Fence) Holds(now Instant) bool { return f.held && now < f.Deadline() }

// Deadline returns the time at which the member must stop sending. A pending write ends before another member takes
// over. The result is only valid after a successful renewal.
func (f *Fence) Deadline() Instant { return f.sentAt + f.policy.RenewDeadline }

// Drop ends the hold immediately: the deadline was missed, or the member is stopping.
func (f *Fence) Drop() { f.held = false }

// A LeaseRecord is the content of a member's Lease.
type LeaseRecord struct {
	// Member is the member's ID.
	Member string
	// Session is the holder. It is empty after the member has stopped and released its Lease.
	Session string
	// Renewal changes with every renewal: the Lease's resourceVersion, or renewTime. It is only compared for
	// equality, never used as a time.
	Renewal string
	// Duration is the LeaseDuration in the member's Lease.
	Duration time.Duration
}

// A LeaseWatch finds expired Leases. The duration of a Lease starts when the LeaseWatch observes the renewal, on its
// own clock. A new LeaseWatch starts from the beginning, which only delays takeovers.
//
// Its observations may be stale, as a watch can lag. So, before others take over, the holder is removed from the
// Lease by an update with the observed resourceVersion. If the member has renewed the Lease meanwhile, the update
// fails. If not, the member finds its session revoked when it returns.
type LeaseWatch struct {
	seen map[string]sighting
}

type sighting struct {
	record LeaseRecord
	at     Instant
}

// Observe records a Lease that was read at now.
func (w *LeaseWatch) Observe(record LeaseRecord, now Instant) {
	if w.seen == nil {
		w.seen = make(map[string]sighting)
	}
	if old, ok := w.seen[record.Member]; ok && old.record == record {
		return
	}
	w.seen[record.Member] = sighting{record: record, at: now}
}

// Forget removes a member whose Lease was deleted.
func (w *LeaseWatch) Forget(member string) { delete(w.seen, member) }

// Session returns the session that holds the member's Lease at now; "" if the Lease was released, has expired, or was
// never observed.
func (w *LeaseWatch) Session(member string, now Instant) string {
	s, ok := w.seen[member]
	if !ok || now >= s.at+s.record.Duration {
		return ""
	}
	return s.record.Session
}

// NextExpiry returns when Session may change without a new observation; false if it will not.
func (w *LeaseWatch) NextExpiry(now Instant) (Instant, bool) {
	var next Instant
	found := false
	for _, s := range w.seen {
		end := s.at + s.record.Duration
		if s.record.Session != "" && end > now && (!found || end < next) {
			next = end
			found = true
		}
	}
	return next, found
}

// MayAcquire reports whether a session may acquire a member's Lease: it already holds it, no session does, the Lease has
// expired on the caller's clock, or the holder has ended, as it ran in the same container. (A container starts only
// after the previous one of the Pod has ended.)
func (w *LeaseWatch) MayAcquire(member, session string, predecessorEnded bool, now Instant) bool {
	holder := w.Session(member, now)
	return holder == "" || holder == session || predecessorEnded
}
