package engine

import (
	"maps"
	"math"
	"reflect"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/plan"
)

// claimInterval is the minimum time between two rounds of preemptions on behalf of another replica's cluster. The other replica needs this
// time to see the preempted machines, plan again, and publish what its cluster still needs.
const claimInterval = 10 * time.Second

// Share returns what this replica tells the other replicas about its clusters. It includes clusters without machines, because the other
// replicas go on counting the machines of a cluster that is left out. So it leaves out a cluster whose machines are not known.
func (p *preemption) Share(now time.Time, replica string) Share {
	share := Share{Replica: replica, Clusters: map[string]clusterShare{}}
	for id, c := range p.ownClusters {
		if c.halted == nil || len(c.machines.ByID) > 0 {
			share.Clusters[id] = p.shareOf(now, c)
		}
	}
	return share
}

// shareOf returns one cluster's part of this replica's Share: the stock that the cluster uses, and the stock that it is waiting for. If
// preemption is enabled, the result also counts the machines that can be preempted, and the machines that are being drained for other
// replicas.
func (p *preemption) shareOf(now time.Time, c *cluster) clusterShare {
	const noPriority = 0
	used := c.countBySource(noPriority, (*machine.Machine).UsesStock)
	part := clusterShare{
		Used:       append(used, c.reservations.shareRows()...),
		Claims:     c.claims.remote,
		Shortfalls: slices.Concat(c.verdicts.shortfalls, c.idle.useful),
		Offers:     c.idle.offered(),
		ShortSince: c.verdicts.shortSince.UTC(),
	}
	if !p.preemptionEnabled() {
		return part
	}
	anyClaimant := &claims{}
	part.Offers = append(part.Offers, occupiedRows(countVictims(victimsIn(now, c, anyClaimant, math.MaxInt32)))...)
	protected := c.countBySource(machine.PriorityProtected, func(m *machine.Machine) bool { return isProtected(now, m) })
	part.Offers = append(part.Offers, protected...)
	for id, peer := range p.peerClusters {
		if given := c.countBySource(machine.PriorityEnding, peer.claims.isDraining); given != nil {
			maputil.Put(&part.Given, id, given)
		}
	}
	return part
}

// countBySource counts the matching machines in each pool. It uses the pool names that all clusters have in common (sources). Every row of
// the result gets the given priority.
func (c *cluster) countBySource(priority int32, matches func(*machine.Machine) bool) []plan.Occupied {
	counts := map[plan.Occupied]int32{}
	for _, m := range c.machines.Sorted() {
		if matches(m) {
			counts[occupiedKey(c.Stock.Source(m.Pool()), priority)]++
		}
	}
	return occupiedRows(counts)
}

// SetPeers processes the current Shares of all other replicas. It updates what is known about their clusters, and preempts the machines that
// those clusters ask for. Of a cluster that no replica has reported for PeerLife, it keeps only the used stock. If anything has changed, the
// clusters that are waiting for stock are planned again.
func (p *preemption) SetPeers(now time.Time, shares []Share) {
	previous := p.peers
	changed := false
	p.peers = map[string]Share{}
	for _, share := range shares {
		p.peers[share.Replica] = share
		for _, id := range slices.Sorted(maps.Keys(share.Clusters)) {
			if p.hasNewOwner(id, share.Replica, previous[share.Replica]) {
				continue
			}
			if clusterChanged := p.updatePeerCluster(now, id, share); clusterChanged {
				changed = true
			}
		}
	}
	for id, peer := range p.peerClusters {
		if !peer.silent && now.Sub(peer.seenAt) >= PeerLife {
			p.silence(now, id, peer)
			changed = true
		}
	}
	if changed {
		p.peersChanged(now)
	}
}

// silence ends everything that a cluster of another replica has asked for or offered. Its machines still run, so they go on counting.
func (p *preemption) silence(now time.Time, id string, peer *peerCluster) {
	p.applyClaims(now, &peer.claims, nil) // withdraws the drain instructions for this cluster
	peer.clusterShare = clusterShare{Used: peer.Used}
	peer.silent = true
	if len(peer.Used) == 0 {
		delete(p.peerClusters, id)
	}
}

// peersChanged recounts the stock, and schedules the feeds and plans that depend on it.
func (p *preemption) peersChanged(now time.Time) {
	p.updatePeerUsage()
	if offersChanged := p.idle.countPeers(); offersChanged {
		p.idle.announceOffers(now)
	}
	p.idle.wakeHolders(now)
	p.fleet.Stock.PublishAt = now
	p.fleet.PlanQueue.StockFreed(now.Add(p.fleet.Policy.PassDebounce))
}

// hasNewOwner reports whether a cluster has moved away from the given replica, either to this replica or to a third one. If so, the given
// replica's data about the cluster is outdated. previousShare is the Share that the given replica published before its current one.
func (p *preemption) hasNewOwner(id, replica string, previousShare Share) bool {
	if p.ownClusters[id] != nil {
		return true
	}
	peer := p.peerClusters[id]
	ownedByThird := peer != nil && !peer.silent && peer.replica != replica
	// If the replica reports the cluster for the first time, the cluster has just moved to it, and the report is current.
	_, reportedBefore := previousShare.Clusters[id]
	return ownedByThird && reportedBefore
}

// updatePeerCluster stores what another replica's Share says about one cluster, and reports whether that has changed. At most once per
// claimInterval, it also preempts the machines that the cluster asks for.
func (p *preemption) updatePeerCluster(now time.Time, id string, share Share) (changed bool) {
	peer := p.peerClusters[id]
	if peer == nil {
		peer = &peerCluster{claims: claims{claimant: id}}
		p.peerClusters[id] = peer
	}
	part := share.Clusters[id]
	changed = !reflect.DeepEqual(peer.clusterShare, part)
	peer.clusterShare = part
	peer.replica = share.Replica
	peer.seenAt = now
	peer.silent = false
	hasClaims := len(part.Claims) > 0 || len(peer.claims.local) > 0
	if hasClaims && now.Sub(peer.claimedAt) >= claimInterval {
		peer.claimedAt = now
		p.applyClaims(now, &peer.claims, part.Claims)
	}
	return changed
}

// updatePeerUsage recounts how many machines the clusters of other replicas use or are preempting, and stores the counts in the stock.
func (p *preemption) updatePeerUsage() {
	used := map[inventory.Pool]int32{}
	usedOrClaimed := map[inventory.Pool]int32{}
	for _, peer := range p.peerClusters {
		for _, row := range peer.Used {
			used[poolOfRow(row)] += row.Machines
		}
		for _, row := range slices.Concat(peer.Used, peer.Claims) {
			usedOrClaimed[poolOfRow(row)] += row.Machines
		}
	}
	p.fleet.Stock.SetElsewhere(used, usedOrClaimed)
}

// takeOverFromPeer is called when this replica becomes the owner of a cluster. It removes the cluster from peerClusters. Preemptions that this
// replica has already started for the cluster continue.
func (p *preemption) takeOverFromPeer(c *cluster) {
	if peer := p.peerClusters[c.ID]; peer != nil {
		c.claims.local = peer.claims.local
		delete(p.peerClusters, c.ID)
		p.idle.countPeers()
		p.updatePeerUsage()
	}
}

// handOverToPeer is called when a cluster moves to another replica. It adds the cluster to peerClusters, so that the cluster's machines still
// count against the stock. The new owner takes over the cluster's drain instructions, so this replica drops all references to them.
func (p *preemption) handOverToPeer(now time.Time, c *cluster) {
	p.peerClusters[c.ID] = &peerCluster{clusterShare: p.shareOf(now, c), seenAt: now, claims: c.claims}
	p.idle.countPeers()
	p.updatePeerUsage()
	movesAway := func(ref reclaimRef) bool { return ref.cluster == c.ID }
	for _, other := range p.ownClusters {
		other.claims.local = slices.DeleteFunc(other.claims.local, movesAway)
	}
	for _, peer := range p.peerClusters {
		peer.claims.local = slices.DeleteFunc(peer.claims.local, movesAway)
	}
}
