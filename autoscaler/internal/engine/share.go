package engine

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/inventory"
	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/capacity/plan"
)

// PeerLife is how long the clusters of a replica count after its last share. After that, other replicas own them.
const PeerLife = 15 * time.Second

// Share is what a replica's clusters use of the stock that all replicas share, and which machines they give up for clusters
// of other replicas.
type Share struct {
	Replica string `json:"replica"`
	// Renewal is a new text each time the share is written.
	Renewal  string                  `json:"renewal"`
	Clusters map[string]clusterShare `json:"clusters,omitempty"`
}

// clusterShare is the share of one cluster.
type clusterShare struct {
	// Used are machines that use the stock, or that a dispatcher has reserved. Their priorities are not set.
	Used []plan.Occupied `json:"used,omitempty"`
	// Offers are those of Used that clusters of other replicas may claim. Given are those that are being drained for other
	// clusters, by cluster.
	Offers []plan.Occupied            `json:"offers,omitempty"`
	Given  map[string][]plan.Occupied `json:"given,omitempty"`
	// Claims are machines of other replicas' clusters that it needs.
	Claims []plan.Occupied `json:"claims,omitempty"`
	// Wants are those of its last plan. ShortSince lets all replicas choose the same one of equal clusters.
	Wants      []plan.Want `json:"wants,omitempty"`
	ShortSince time.Time   `json:"shortSince,omitzero"`
}

// stayingMachines counts the machines of a pool that are not known to be removed.
func (s *clusterShare) stayingMachines(at inventory.Pool) int32 {
	ending := slices.DeleteFunc(slices.Clone(s.Offers), func(o plan.Occupied) bool { return o.Priority != machine.PriorityEnding })
	n := machinesIn(s.Used, at) - machinesIn(ending, at)
	for _, given := range s.Given {
		n -= machinesIn(given, at)
	}
	return n
}

// peerCluster is a cluster of another replica. It counts until its next owner reports it, or until PeerLife after the last report.
type peerCluster struct {
	clusterShare
	replica string
	// seenAt is when it was last reported, and claimedAt when its claims were last processed.
	seenAt, claimedAt time.Time
	claims            claims
}
