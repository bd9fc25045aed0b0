package podneeds

import (
	"math"
	"math/bits"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// NodesWithin returns for how many nodes the rest of a limit is enough, if each uses perNode of it.
func NodesWithin(left, perNode float64) int32 {
	if perNode <= 0 {
		return math.MaxInt32
	}
	const roundingError = 1e-9
	return int32(min(max(math.Floor(left/perNode+roundingError), 0), math.MaxInt32))
}

// NodesWithinLimit returns how many nodes of an offering one of its limits allows at most.
func NodesWithinLimit(l fleetv1alpha1.OfferingLimit) int32 {
	return int32(min(int64(l.Exempt)+int64(NodesWithin(l.Left, l.PerNode)), math.MaxInt32))
}

// BeforeRounding returns the largest count that plan.Coarse rounds to the same number as n.
func BeforeRounding(n int32) int32 { return n | (1<<max(bits.Len32(uint32(n))-3, 0) - 1) }
