package plan

import (
	"math"
	"slices"
)

// limit bounds the launches.
type limit struct {
	left float64
	// ofNodes: it counts the nodes of all sizes, so larger nodes bring more room.
	ofNodes bool
	// usedBy returns how much of it a node of the pool uses.
	usedBy func(*pool) float64
}

// limitUses computes pool.uses. Pools with equal amounts share one slice, as each node group adds both limits and pools.
type limitUses struct {
	limits []limit
	byHash map[uint64][]float64
	buffer []float64
}

func newLimitUses(limits []limit) *limitUses {
	return &limitUses{limits: limits, byHash: map[uint64][]float64{}, buffer: make([]float64, len(limits))}
}

// of returns how much of each limit a node of the pool uses. The caller must not modify the result.
func (u *limitUses) of(pl *pool) []float64 {
	const prime = 1099511628211
	var hash uint64
	for j := range u.limits {
		u.buffer[j] = u.limits[j].usedBy(pl)
		hash = (hash ^ hash>>32 ^ math.Float64bits(u.buffer[j])) * prime
	}
	uses := u.byHash[hash]
	if !slices.Equal(uses, u.buffer) {
		uses = slices.Clone(u.buffer)
		u.byHash[hash] = uses
	}
	return uses
}

// atNodeLimit reports whether an added host counts for a limit on the number of machines that is used up.
func (p *placement) atNodeLimit(h *host) bool { return p.leavesFewerNodes(h, 1) }

// leavesFewerNodes reports whether such a limit allows fewer than n further nodes like h.
func (p *placement) leavesFewerNodes(h *host, n int) bool {
	for j, part := range h.pool.uses {
		if p.limits[j].ofNodes && part > 0 && p.left[j]+tiny < float64(n) {
			return true
		}
	}
	return false
}

// mayLaunch reports whether the cluster could launch n machines of a pool that has them.
func (p *problem) mayLaunch(pl *pool, n int32) bool {
	for i, part := range pl.uses {
		if part > 0 && p.limits[i].left+tiny < part*float64(n) {
			return false
		}
	}
	return !pl.closed
}
