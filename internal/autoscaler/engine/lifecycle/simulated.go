package lifecycle

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/capacity/simulated"
)

// ForgetSimulated removes the records of simulated machines. Nothing is lost: if kwok is set up again, it lists the Nodes that are left.
//
// A machine without a provider ID is simulated if it has the taint. Without the taint, it counts as simulated only if all provider IDs in the
// cluster are simulated ones, and there is at least one. Otherwise it may be a real machine whose launch has not been answered.
func (s *Machines) ForgetSimulated(now time.Time) {
	hasSimulatedID := func(m *machine.Machine) bool { return simulated.IsMachine(m.ProviderID, m.ID) }
	withID := s.Count(func(m *machine.Machine) bool { return m.ProviderID != "" })
	allIDsAreSimulated := withID > 0 && s.Count(hasSimulatedID) == withID
	for _, m := range slices.Clone(s.Sorted()) {
		seemsSimulated := allIDsAreSimulated || slices.ContainsFunc(m.Taints, simulated.IsTaint)
		if hasSimulatedID(m) || (m.ProviderID == "" && seemsSimulated) {
			s.remove(now, m, "it is simulated, and the autoscaler has no provider")
		}
	}
}
