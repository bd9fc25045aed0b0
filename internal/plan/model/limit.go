package model

import (
	"math"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// Limit bounds the launches.
type Limit struct {
	Left float64
	// OfNodes: it counts the nodes of all sizes, so larger nodes bring more room.
	OfNodes bool
	// UsedBy returns how much of it a node of the pool uses.
	UsedBy func(*Pool) float64
}

// LimitUses computes Pool.Uses. Pools with equal amounts share one slice, as each node group adds both limits and pools.
type LimitUses struct {
	limits []Limit
	byHash map[uint64][]float64
	buffer []float64
}

func newLimitUses(limits []Limit) *LimitUses {
	return &LimitUses{limits: limits, byHash: map[uint64][]float64{}, buffer: make([]float64, len(limits))}
}

// Of returns how much of each limit a node of the pool uses. The caller must not modify the result.
func (u *LimitUses) Of(pl *Pool) []float64 {
	const prime = 1099511628211
	var hash uint64
	for j := range u.limits {
		u.buffer[j] = u.limits[j].UsedBy(pl)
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
	for j, left := range p.Left {
		if p.limits[j].OfNodes && left+mathutil.Tiny < 1 {
			return true
		}
	}
	return false
}

// AtNodeLimit reports whether an added host counts for a limit on the number of machines that is used up.
func (p *Placement) AtNodeLimit(h *Host) bool { return p.LeavesFewerNodes(h, 1) }

// LeavesFewerNodes reports whether such a limit allows fewer than n further nodes like h.
func (p *Placement) LeavesFewerNodes(h *Host, n int) bool {
	for j, part := range h.Pool.Uses {
		if p.limits[j].OfNodes && part > 0 && p.Left[j]+mathutil.Tiny < float64(n) {
			return true
		}
	}
	return false
}

// MayLaunch reports whether the cluster could launch n machines of a pool that has them.
func (p *Problem) MayLaunch(pl *Pool, n int32) bool {
	for i, part := range pl.Uses {
		if part > 0 && p.limits[i].Left+mathutil.Tiny < part*float64(n) {
			return false
		}
	}
	return !pl.Closed
}
