package engine

import (
	"errors"
	"time"
)

// This file removes a cluster that has left the fleet. Its machines stop counting against the stock, and none of them is terminated.

var errLeaving = errors.New("it is being forgotten")

// ReportedAt returns when a cluster has last sent a roll-up to this process, or the zero time if it has not. The cluster has to exist.
func (c Control) ReportedAt(id string) time.Time {
	if demand := c.clusters[id].demand; demand.Reported {
		return demand.HeardAt
	}
	return time.Time{}
}

// StoreAgain schedules storing the whole state of a cluster. The cluster has to exist.
func (c Control) StoreAgain(id string) {
	cl := c.clusters[id]
	cl.Pending.StoresRollUp = cl.demand.Known
	cl.ScheduleSave()
}

// HaltLeaving halts a cluster that has left the fleet. It returns false while a plan or a Work is still in progress.
func (c Control) HaltLeaving(id string) (idle bool) {
	cl := c.clusters[id]
	if cl == nil {
		return true
	}
	cl.halted = errLeaving
	return !cl.Pending.WorkInProgress && !cl.QueueEntry.Phase.Begun()
}

// RemoveCluster removes a cluster for which HaltLeaving has returned true.
func (c Control) RemoveCluster(now time.Time, id string) {
	c.Forget(now, id) // it goes on counting the machines, as for a cluster that has moved to another replica
	c.removePeer(now, id)
}

// SilentPeers returns the clusters of other replicas that are no longer reported, and whose machines still count against the stock.
func (c Control) SilentPeers() (ids []string) {
	for id, peer := range c.peerClusters {
		if peer.silent {
			ids = append(ids, id)
		}
	}
	return ids
}

// RemoveSilentPeer stops counting the machines of one of the SilentPeers, unless a replica reports it again.
func (c Control) RemoveSilentPeer(now time.Time, id string) {
	if peer := c.peerClusters[id]; peer != nil && peer.silent {
		c.removePeer(now, id)
	}
}

func (p *preemption) removePeer(now time.Time, id string) {
	if peer := p.peerClusters[id]; peer != nil {
		p.applyClaims(now, &peer.claims, nil) // withdraws the drain instructions for this cluster
		delete(p.peerClusters, id)
		p.peersChanged(now)
	}
}
