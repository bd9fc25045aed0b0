package engine

import (
	"errors"
	"time"
)

// This file removes a cluster that has left the fleet. Its machines stop counting against the stock, and none of them is terminated.

var errLeaving = errors.New("it is being forgotten")

// ReportedAt returns when a cluster has last sent a roll-up to this process, or the zero time if it has not. The cluster has to exist.
func (e *Engine) ReportedAt(id string) time.Time {
	if demand := e.clusters[id].demand; demand.Reported {
		return demand.HeardAt
	}
	return time.Time{}
}

// StoreAgain schedules storing the whole state of a cluster. The cluster has to exist.
func (e *Engine) StoreAgain(id string) {
	c := e.clusters[id]
	c.Pending.StoresRollUp = c.demand.Known
	c.ScheduleSave()
}

// HaltLeaving halts a cluster that has left the fleet. It returns false while a plan or a Work is still in progress.
func (e *Engine) HaltLeaving(id string) (idle bool) {
	c := e.clusters[id]
	if c == nil {
		return true
	}
	c.halted = errLeaving
	return !c.Pending.WorkInProgress && !c.QueueEntry.Phase.Begun()
}

// RemoveCluster removes a cluster for which HaltLeaving has returned true.
func (e *Engine) RemoveCluster(now time.Time, id string) {
	e.Forget(now, id) // it goes on counting the machines, as for a cluster that has moved to another replica
	e.removePeer(now, id)
}

// SilentPeers returns the clusters of other replicas that are no longer reported, and whose machines still count against the stock.
func (e *Engine) SilentPeers() (ids []string) {
	for id, peer := range e.peerClusters {
		if peer.silent {
			ids = append(ids, id)
		}
	}
	return ids
}

// RemoveSilentPeer stops counting the machines of one of the SilentPeers, unless a replica reports it again.
func (e *Engine) RemoveSilentPeer(now time.Time, id string) {
	if peer := e.peerClusters[id]; peer != nil && peer.silent {
		e.removePeer(now, id)
	}
}

func (p *preemption) removePeer(now time.Time, id string) {
	if peer := p.peerClusters[id]; peer != nil {
		p.applyClaims(now, &peer.claims, nil) // withdraws the drain instructions for this cluster
		delete(p.peerClusters, id)
		p.peersChanged(now)
	}
}
