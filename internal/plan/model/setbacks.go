package model

import "maps"

const (
	// cheapPools is how many pools have to fail before dear ones no longer come last.
	cheapPools = 32
	// dearFactor is the multiple of the pods' usual price above which a node is dear.
	dearFactor = 10
)

// Setback is a plan.Setback without its need and its pool.
type Setback struct {
	Pods             int32
	Closed, HostPort bool
}

// Setbacks are those of one demand.
type Setbacks struct {
	// Need is set while a pool is searched for its pending pods.
	Need  *Setback
	Pools map[PoolName]*Setback
	// Paused is for how many of its pods nothing is launched.
	Paused int32
	// Unused: the scheduler has had time to place the pods on every settled machine, and some are still pending.
	Unused bool
	// First: this plan has found a new machine without pods that was no trial. The pods get nodes of other pools at once.
	First bool
	Evidence
}

// Doubts reports whether there are any setbacks.
func (s *Setbacks) Doubts() bool { return s.Need != nil || len(s.Pools) > 0 }

// Failed reports whether a new node of the pool got no pod.
func (s *Setbacks) Failed(at PoolName) bool { return s.Pools[at] != nil && s.Pools[at].Pods == 0 }

// Failures returns the number of failed pools.
func (s *Setbacks) Failures() (n int) {
	for at := range s.Pools {
		if s.Failed(at) {
			n++
		}
	}
	return n
}

// SetSetback records a setback of d for a pool. Without an offering, it is that of the whole need.
func (p *Placement) SetSetback(d *Demand, at PoolName, b Setback) {
	s := &p.TallyOf(d).Setbacks
	if at.OfferingName == "" {
		Assign(p, &s.Need, &b)
		return
	}
	pools := map[PoolName]*Setback{}
	maps.Copy(pools, s.Pools)
	pools[at] = &b
	Assign(p, &s.Pools, pools)
}
