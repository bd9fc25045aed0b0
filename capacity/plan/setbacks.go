package plan

import "maps"

const (
	// poolsPerPause is how many pools fail between two pauses of a search.
	poolsPerPause = 32
	// dearFactor is the multiple of the pods' usual price above which a node is dear. Before the first pause, dear pools come last.
	dearFactor = 10
)

// setback is a plan.Setback without its need and its pool.
type setback struct {
	Pods                    int32
	Closed, HostPort, Watch bool
}

// setbacks are those of one demand.
type setbacks struct {
	// need is set while a pool is searched for its pending pods.
	need  *setback
	pools map[poolName]*setback
	// unused: the scheduler has had time to place the pods on every settled machine, and some are still pending.
	unused bool
	// first: this plan has found a new machine without pods that was no trial. The pods get nodes of other pools at once.
	first bool
	evidence
}

// doubts reports whether there are any setbacks.
func (s *setbacks) doubts() bool { return s.need != nil || len(s.pools) > 0 }

// failed reports whether a new node of the pool got no pod.
func (s *setbacks) failed(at poolName) bool { return s.pools[at] != nil && s.pools[at].Pods == 0 }

// failures returns the number of failed pools.
func (s *setbacks) failures() (n int) {
	for at := range s.pools {
		if s.failed(at) {
			n++
		}
	}
	return n
}

// setSetback records a setback of d for a pool. Without an offering, it is that of the whole need.
func (p *placement) setSetback(d *demand, at poolName, b setback) {
	s := &p.of(d).setbacks
	if at.offeringName == "" {
		assign(p, &s.need, &b)
		return
	}
	pools := map[poolName]*setback{}
	maps.Copy(pools, s.pools)
	pools[at] = &b
	assign(p, &s.pools, pools)
}
