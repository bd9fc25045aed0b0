package engine

import (
	"slices"

	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/capacity/plan"
)

// claims are the machines that other clusters give up for one cluster.
type claims struct {
	claimant string
	// local are the instructions to clusters of this replica, and elsewhere the machines that it claims from those of other replicas.
	local  []reclaimRef
	remote []plan.Occupied
}

type reclaimRef struct{ cluster, reclaim string }

// isDraining reports whether a machine is being drained for the claimant.
func (c *claims) isDraining(m *machine.Machine) bool {
	return m.State == machine.Reclaiming && slices.Contains(c.local, reclaimRef{cluster: m.Cluster, reclaim: m.Reclaim})
}
