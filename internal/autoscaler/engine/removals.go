package engine

import (
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/removal"
)

func removalOf(cause capacity.RemovalCause) removal.Removal { return removal.Removal{Cause: cause} }

// These are the kinds of removals. Package removal says which brakes apply to each kind.
var (
	surplusRemoval   = removalOf(capacity.RemovalSurplus)
	consolidation    = removalOf(capacity.RemovalConsolidated)
	replacement      = removalOf(capacity.RemovalReplaced)
	renewal          = removalOf(capacity.RemovalRenewed)
	preemptedRemoval = removalOf(capacity.RemovalPreempted)
	// repair is the replacement of a machine whose Node is not Ready.
	repair = removal.Removal{Cause: capacity.RemovalReplaced, Forced: true}
)

// repairTimeout is how long a repair counts as in progress. There is a timeout because the provider may never finish the repair.
const repairTimeout = 20 * time.Minute

// isBeingRepaired reports whether a repair of the machine started less than repairTimeout ago. If so, it also schedules a plan for the time at
// which the repair times out.
func isBeingRepaired(now time.Time, s *scope.Scope, m *machine.Machine) bool {
	if m.Replaced.Kind != machine.ReplacedUnready {
		return false
	}
	timesOutAt := m.Since.Add(repairTimeout)
	return s.RequeueIfBefore(now, timesOutAt)
}

// isBeingRemoved reports whether a machine is being drained, waits for a drain, or is in its termination grace period.
func isBeingRemoved(m *machine.Machine) bool {
	waitsForDrain := m.State == machine.Active && m.Leaving()
	return m.State == machine.Reclaiming || waitsForDrain || m.InGracePeriod()
}

// isMarkedForRenewal reports whether a machine is to be terminated first, so that its replacement can be launched from the freed stock.
func isMarkedForRenewal(m *machine.Machine) bool { return m.Renewed }
