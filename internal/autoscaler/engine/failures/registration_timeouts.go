package failures

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/backoff"
	"github.com/drover-sh/drover/internal/base/timeutil"
)

// RegistrationTimeouts has, by startKey, how often in a row machines have missed their deadline. It is not stored.
type RegistrationTimeouts map[string]lateStarts

type lateStarts struct {
	failures int
	// at and offering are those of the last failure.
	at       time.Time
	offering string
}

// maxLateStarts bounds how often the deadline is doubled.
const maxLateStarts = 2

// startKey identifies the machines that start alike. Those of a node group have the same image, and the next attempt is often another offering.
func startKey(m *machine.Machine) string {
	if m.NodeGroup != nil {
		return m.NodeGroup.Name
	}
	return m.Offering
}

// Missed records that a machine has missed its deadline, and returns how often that has happened. Machines that were launched together count once.
func (l RegistrationTimeouts) Missed(now time.Time, m *machine.Machine) int {
	if last := l[startKey(m)]; !m.RequestedAt.Before(last.at) {
		l[startKey(m)] = lateStarts{failures: last.failures + 1, at: now, offering: m.Offering}
	}
	return l[startKey(m)].failures
}

// RecordOnTime records that a machine has not needed a longer deadline.
func (l RegistrationTimeouts) RecordOnTime(m *machine.Machine) {
	if l[startKey(m)].offering == m.Offering {
		delete(l, startKey(m))
	}
}

// SlowestStarts returns the longest time that an Active machine may have taken to become Ready, by offering.
func SlowestStarts(machines []*machine.Machine) map[string]time.Duration {
	slowest := map[string]time.Duration{}
	if !slices.ContainsFunc(machines, (*machine.Machine).InFlight) {
		return slowest // it is read only for machines on their way
	}
	for _, m := range machines {
		if m.State == machine.Active {
			slowest[m.Offering] = max(slowest[m.Offering], timeutil.Earliest(m.ReadyAt, m.Since).Sub(m.RequestedAt))
		}
	}
	return slowest
}

// Limit returns how long a machine may stay Launched or Registered. It is Policy.RegistrationDeadline only if other nodes have shown
// that this is ample: a slow machine that is terminated is paid for, and the next one is as slow.
func (l RegistrationTimeouts) Limit(s *scope.Scope, m *machine.Machine, slowest map[string]time.Duration) time.Duration {
	limit := s.Policy.RegistrationDeadline
	if took, known := slowest[m.Offering]; !known || took > limit/2 {
		limit *= 2
	} else if m.Probe {
		return limit // the cause is not a slow start, and the next probe waits for this one
	}
	if o := s.Offering(m.Offering); o != nil && o.ProvisioningTime > s.Policy.RegistrationDeadline {
		limit = 2 * o.ProvisioningTime
	}
	last := l[startKey(m)]
	if m.RequestedAt.Before(last.at) {
		last.failures--
	}
	return backoff.Doubled(limit, min(last.failures, maxLateStarts), backoff.NoLimit)
}
