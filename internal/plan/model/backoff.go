package model

import "maps"

const (
	// manyFailedPools is how many pools have to fail before expensive pools no longer come last.
	manyFailedPools = 32
	// expensiveFactor is the multiple of the pods' usual price above which a node counts as expensive.
	expensiveFactor = 10
)

// Backoff is a plan.SchedulingBackoff without its need and its pool.
type Backoff struct {
	Pods             int32
	Closed, HostPort bool
}

// Backoffs has the scheduling back-offs of one need.
type Backoffs struct {
	// Search is set while the planner searches for a pool whose nodes get the need's pending pods.
	Search *Backoff
	Pools  map[PoolName]*Backoff
	// Paused is the number of the need's pods for which nothing is launched.
	Paused int32
	// PlacesUnused is true if pods are still pending although the scheduler has had time to put them on their settled machines.
	PlacesUnused bool
	// FirstFailure is true if this plan has found a new machine that got no pod, and was no trial. The pods then get nodes of other pools at once.
	FirstFailure bool
	Evidence
}

// HasBackoff reports whether there are any back-offs.
func (backoffs *Backoffs) HasBackoff() bool { return backoffs.Search != nil || len(backoffs.Pools) > 0 }

// Failed reports whether a new node of the pool got no pod.
func (backoffs *Backoffs) Failed(at PoolName) bool {
	return backoffs.Pools[at] != nil && backoffs.Pools[at].Pods == 0
}

// Failures returns the number of failed pools.
func (backoffs *Backoffs) Failures() (n int) {
	for at := range backoffs.Pools {
		if backoffs.Failed(at) {
			n++
		}
	}
	return n
}

// SetBackoff records a back-off of the need for a pool. Without an offering, the back-off applies to the whole need.
func (p *Placement) SetBackoff(need *Need, at PoolName, backoff Backoff) {
	backoffs := &p.StateOf(need).Backoffs
	if at.OfferingName == "" {
		Assign(p, &backoffs.Search, &backoff)
		return
	}
	pools := map[PoolName]*Backoff{}
	maps.Copy(pools, backoffs.Pools)
	pools[at] = &backoff
	Assign(p, &backoffs.Pools, pools)
}
