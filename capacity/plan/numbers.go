package plan

import (
	"cmp"
	"maps"
	"math"
	"slices"
)

// tiny compensates for rounding errors.
const tiny = 1e-9

// maxCost is more than any node costs. Sums of it are still precise.
const maxCost = 1e12

// price returns the cost of a node for comparisons. It is never zero, so that nodes without a cost are used sparingly too,
// and NaN counts as the highest cost.
func price(cost float64) float64 {
	if math.IsNaN(cost) {
		return maxCost
	}
	return min(max(cost, 1e-6), maxCost)
}

// compareCosts compares costs, and ignores differences caused by rounding.
func compareCosts(a, b float64) int {
	if diff, scale := a-b, max(a, b, -a, -b); diff < scale*1e-9 && -diff < scale*1e-9 {
		return 0
	}
	return cmp.Compare(a, b)
}

// trueFirst compares so that true is sorted before false.
func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// ceilDiv returns n / per rounded up, for a positive n, without an overflow.
func ceilDiv(n, per int32) int32 { return (n-1)/per + 1 }

// saturate converts to an int32, and caps the value.
func saturate(n int64) int32 { return int32(min(n, math.MaxInt32)) }

func sorted[K cmp.Ordered, V any](m map[K]V) []K {
	keys := slices.AppendSeq(make([]K, 0, len(m)), maps.Keys(m))
	slices.Sort(keys)
	return keys
}
