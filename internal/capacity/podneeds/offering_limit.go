package podneeds

import (
	"math"
)

// NodesWithin returns for how many nodes the rest of a limit is enough, if each uses perNode of it.
func NodesWithin(left, perNode float64) int32 {
	if perNode <= 0 {
		return math.MaxInt32
	}
	const roundingError = 1e-9
	return int32(min(max(math.Floor(left/perNode+roundingError), 0), math.MaxInt32))
}
