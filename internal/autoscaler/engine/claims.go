package engine

import (
	"slices"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/plan"
)

// claims tracks the machines that one cluster preempts from other clusters. A plan claims such machines if the stock has run out. The other
// clusters then drain and terminate them, which frees the stock.
type claims struct {
	// claimant is the ID of the cluster that gets the freed stock.
	claimant string
	// local lists the drain instructions that free machines for the claimant in this replica's clusters.
	local []reclaimRef
	// remote counts the machines that the claimant asks for from clusters of other replicas.
	remote []plan.Occupied
}

// reclaimRef identifies a drain instruction. It holds the ID of the cluster that received the instruction, and the instruction's own ID.
type reclaimRef struct{ cluster, reclaim string }

// isDraining reports whether a machine is being drained for the claimant.
func (c *claims) isDraining(m *machine.Machine) bool {
	return m.State == machine.Reclaiming && slices.Contains(c.local, reclaimRef{cluster: m.Cluster, reclaim: m.Reclaim})
}
