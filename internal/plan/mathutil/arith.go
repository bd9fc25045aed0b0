package mathutil

import (
	"cmp"
	"maps"
	"math"
	"slices"
)

// Tiny compensates for rounding errors.
const Tiny = 1e-9

// MaxCost is more than any node costs. Sums of it are still precise.
const MaxCost = 1e12

// Price returns the cost of a node for comparisons. It is never zero, so that nodes without a cost are used sparingly too,
// and NaN counts as the highest cost.
func Price(cost float64) float64 {
	if math.IsNaN(cost) {
		return MaxCost
	}
	return min(max(cost, 1e-6), MaxCost)
}

// CompareCosts compares costs, and ignores differences caused by rounding.
func CompareCosts(a, b float64) int {
	diff := a - b
	scale := max(a, b, -a, -b)
	if diff < scale*1e-9 && -diff < scale*1e-9 {
		return 0
	}
	return cmp.Compare(a, b)
}

// TrueFirst compares so that true is sorted before false.
func TrueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// CeilDiv returns n / per rounded up, for a positive n, without an overflow.
func CeilDiv(n, perNode int32) int32 { return (n-1)/perNode + 1 }

// Saturate converts to an int32, and caps the value.
func Saturate(n int64) int32 { return int32(min(n, math.MaxInt32)) }

// SortedKeys returns the sorted keys of a map, so that a plan does not depend on the order of iteration.
func SortedKeys[K cmp.Ordered, V any](m map[K]V) []K {
	keys := slices.AppendSeq(make([]K, 0, len(m)), maps.Keys(m))
	slices.Sort(keys)
	return keys
}
