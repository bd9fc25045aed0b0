package engine

import (
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/autoscaler/internal/engine/scope"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/removal"
)

func removalOf(cause capacity.RemovalCause) removal.Removal { return removal.Removal{Cause: cause} }

var (
	surplusRemoval   = removalOf(capacity.RemovalSurplus)
	consolidation    = removalOf(capacity.RemovalConsolidated)
	replacement      = removalOf(capacity.RemovalReplaced)
	renewal          = removalOf(capacity.RemovalRenewed)
	preemptedRemoval = removalOf(capacity.RemovalPreempted)
	// repair is the replacement of a machine whose Node is not Ready.
	repair = removal.Removal{Cause: capacity.RemovalReplaced, Forced: true}
)

// repairTimeout is for how long a repair counts as running. The provider may never finish it.
const repairTimeout = 20 * time.Minute

func isBeingRepaired(now time.Time, s *scope.Scope, m *machine.Machine) bool {
	return m.Replaced.Kind == machine.ReplacedUnready && s.RequeueIfBefore(now, m.Since.Add(repairTimeout))
}

func isBeingRemoved(m *machine.Machine) bool {
	return m.State == machine.Reclaiming || (m.State == machine.Active && m.Leaving()) || m.InGracePeriod()
}

func isRenewed(m *machine.Machine) bool { return m.Renewed }
