package engine

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/inventory"
	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/capacity/plan"
)

// PeerLife is how long the clusters of another replica count after that replica's last Share. After this time, they have a new owner.
const PeerLife = 15 * time.Second

// Share is what one replica tells the other replicas: how much of the common stock its clusters use, and which machines they
// give up for clusters of other replicas.
type Share struct {
	Replica string `json:"replica"`
	// Renewal changes each time the share is written.
	Renewal  string                  `json:"renewal"`
	Clusters map[string]clusterShare `json:"clusters,omitempty"`
}

// clusterShare is the part of a Share that describes one cluster.
type clusterShare struct {
	// Used counts the machines that use the stock, or that a dispatcher has reserved. The rows have no priority.
	Used []plan.Occupied `json:"used,omitempty"`
	// Offers counts the used machines that clusters of other replicas may claim.
	Offers []plan.Occupied `json:"offers,omitempty"`
	// Given maps the ID of another cluster to the used machines that are being drained for that cluster.
	Given map[string][]plan.Occupied `json:"given,omitempty"`
	// Claims counts the machines that this cluster needs from clusters of other replicas.
	Claims []plan.Occupied `json:"claims,omitempty"`
	// Wants is copied from the cluster's last plan.
	Wants []plan.Want `json:"wants,omitempty"`
	// ShortSince is when the cluster became short of machines. All replicas use it to break ties between clusters in the same way.
	ShortSince time.Time `json:"shortSince,omitzero"`
}

// stayingMachines counts the cluster's machines in a pool, without the machines that are ending or are given to other clusters.
func (s *clusterShare) stayingMachines(pool inventory.Pool) int32 {
	ending := slices.DeleteFunc(slices.Clone(s.Offers), func(o plan.Occupied) bool { return o.Priority != machine.PriorityEnding })
	staying := machinesIn(s.Used, pool) - machinesIn(ending, pool)
	for _, given := range s.Given {
		staying -= machinesIn(given, pool)
	}
	return staying
}

// peerCluster is a cluster that another replica owns. The entry stays until a new owner reports the cluster, or until there has been
// no report for PeerLife.
type peerCluster struct {
	clusterShare
	replica string
	// seenAt is when a Share last included the cluster.
	seenAt time.Time
	// claimedAt is when this replica last processed the cluster's claims.
	claimedAt time.Time
	claims    claims
}
