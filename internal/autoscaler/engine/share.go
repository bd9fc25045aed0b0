package engine

import (
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/plan"
)

// PeerLife is how long a replica trusts the last report about a cluster of another replica. If no Share includes the cluster for this long, the
// cluster is assumed to be changing owners. It no longer competes for machines, but its machines still count against the stock.
const PeerLife = 15 * time.Second

// Share is the message that each replica of the autoscaler writes for the other replicas. It says how much of the common stock the replica's
// clusters use, which machines they wait for, and which machines they can give up.
type Share struct {
	Replica string `json:"replica"`
	// Renewal changes each time the Share is written, so that other replicas can see that this replica is alive.
	Renewal  string                  `json:"renewal"`
	Clusters map[string]clusterShare `json:"clusters,omitempty"`
}

// clusterShare is the part of a Share that describes one cluster.
type clusterShare struct {
	// Used counts the cluster's machines in each pool, including machines that a dispatcher has reserved. Priority is 0 in all entries.
	Used []plan.Occupied `json:"used,omitempty"`
	// Offers counts the machines in Used that clusters of other replicas may preempt. Further rows with machine.PriorityProtected count those
	// that the cluster has refused to give up, and rows with machine.PriorityIdle those that it gives up on request.
	Offers []plan.Occupied `json:"offers,omitempty"`
	// Given counts the machines in Used that are being drained to free stock for other clusters. The key is the ID of the receiving cluster.
	Given map[string][]plan.Occupied `json:"given,omitempty"`
	// Claims counts the machines that this cluster wants to preempt from clusters of other replicas.
	Claims []plan.Occupied `json:"claims,omitempty"`
	// Shortfalls lists the machines that the cluster would launch if there were enough stock, according to its last plan. Rows with
	// machine.PriorityNoPods count the idle machines of other clusters that would replace its own.
	Shortfalls []plan.Shortfall `json:"wants,omitempty"`
	// ShortSince is when the cluster began to lack machines for its pods. All replicas use it to break ties between clusters in the same way.
	ShortSince time.Time `json:"shortSince,omitzero"`
}

// stayingMachines returns how many machines the cluster will keep in a pool. It does not count machines that are already being removed, that are idle,
// or that are being drained for other clusters.
func (s *clusterShare) stayingMachines(pool inventory.Pool) int32 {
	staying := machinesIn(s.Used, pool)
	for _, offer := range s.Offers {
		goes := offer.Priority == machine.PriorityEnding || offer.Priority == machine.PriorityIdle
		if poolOfRow(offer) == pool && goes {
			staying -= offer.Machines
		}
	}
	for _, given := range s.Given {
		staying -= machinesIn(given, pool)
	}
	return staying
}

// peerCluster is what this replica knows about a cluster that another replica owns. It is replaced when a new owner reports the cluster.
type peerCluster struct {
	clusterShare
	replica string
	// silent is true if no Share has included the cluster for PeerLife. Only clusterShare.Used is left then.
	silent bool
	// seenAt is when a Share last included the cluster.
	seenAt time.Time
	// claimedAt is when this replica last processed clusterShare.Claims, the cluster's requests to preempt machines.
	claimedAt time.Time
	// claims tracks the drains that this replica has started for the cluster.
	claims claims
}
