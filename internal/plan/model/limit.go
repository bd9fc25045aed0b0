package model

import (
	"math"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// Limit bounds the launches.
type Limit struct {
	Left float64
	// OfNodes is true if the limit counts nodes of all sizes, so that larger nodes give more room within it.
	OfNodes bool
	// UsedBy returns how much of it a node of the pool uses.
	UsedBy func(*Pool) float64
}

// LimitUses computes Pool.LimitUses. Pools with equal amounts share one slice, as each node group adds both limits and pools.
type LimitUses struct {
	limits []Limit
	byHash map[uint64][]float64
	buffer []float64
}

func newLimitUses(limits []Limit) *LimitUses {
	return &LimitUses{limits: limits, byHash: map[uint64][]float64{}, buffer: make([]float64, len(limits))}
}

// Of returns how much of each limit a node of the pool uses. The caller must not modify the result.
func (u *LimitUses) Of(pool *Pool) []float64 {
	const prime = 1099511628211
	var hash uint64
	for j := range u.limits {
		u.buffer[j] = u.limits[j].UsedBy(pool)
		hash = (hash ^ hash>>32 ^ math.Float64bits(u.buffer[j])) * prime
	}
	uses := u.byHash[hash]
	if !slices.Equal(uses, u.buffer) {
		uses = slices.Clone(u.buffer)
		u.byHash[hash] = uses
	}
	return uses
}

// NodeLimitReached reports whether any limit on the number of machines is used up.
func (p *Placement) NodeLimitReached() bool {
	for j, left := range p.LimitsLeft {
		if p.limits[j].OfNodes && left+mathutil.Tiny < 1 {
			return true
		}
	}
	return false
}

// AtNodeLimit reports whether a new node counts for a limit on the number of machines that is used up.
func (p *Placement) AtNodeLimit(node *Node) bool { return p.LeavesFewerNodes(node, 1) }

// LeavesFewerNodes reports whether a limit on the number of machines allows fewer than n further nodes like this one.
func (p *Placement) LeavesFewerNodes(node *Node, n int) bool {
	for j, part := range node.Pool.LimitUses {
		if p.limits[j].OfNodes && part > 0 && p.LimitsLeft[j]+mathutil.Tiny < float64(n) {
			return true
		}
	}
	return false
}

// MayLaunch reports whether the cluster could launch n machines of the pool, if the pool had the stock.
func (p *Problem) MayLaunch(pool *Pool, n int32) bool {
	for i, part := range pool.LimitUses {
		if part > 0 && p.limits[i].Left+mathutil.Tiny < part*float64(n) {
			return false
		}
	}
	return !pool.Closed
}
