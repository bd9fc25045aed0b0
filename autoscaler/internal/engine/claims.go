package engine

import (
	"slices"

	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/capacity/plan"
)

// claims tracks the machines that other clusters give up for one cluster, which is called the claimant.
type claims struct {
	// claimant is the ID of the cluster that gets the machines.
	claimant string
	// local lists the drain instructions that clusters of this replica have got on behalf of the claimant.
	local []reclaimRef
	// remote lists the machines that the claimant asks for from clusters of other replicas.
	remote []plan.Occupied
}

// reclaimRef identifies an instruction by the ID of its cluster and its own ID.
type reclaimRef struct{ cluster, reclaim string }

// isDraining reports whether a machine is being drained for the claimant.
func (c *claims) isDraining(m *machine.Machine) bool {
	return m.State == machine.Reclaiming && slices.Contains(c.local, reclaimRef{cluster: m.Cluster, reclaim: m.Reclaim})
}
