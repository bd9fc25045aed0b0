package plan

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// Party is a cluster that takes part. The fields are those of plan.Cluster.
type Party struct {
	ID         string
	Weight     float64
	Guaranteed int32
	ShortSince time.Time
}

// Claim is what a cluster wants of a scarce stock for pods of one priority.
type Claim struct {
	Cluster *Party
	Has     int32 // machines that the cluster already has there
	Want    int32 // further machines
}

// Divide divides the stock among claims of equal priority and returns what each gets. Each cluster first gets its
// guaranteed machines; if the stock is too small for that, the same part of them. The rest is divided so that all clusters have the same number
// of machines for their weight. The machines that they already have count, so the result is the same if the stock comes one by one.
func Divide(stock int32, claims []Claim) []int32 {
	owed := slices.Clone(claims)
	for i, c := range claims {
		owed[i].Want = max(0, min(c.Want, c.Cluster.Guaranteed-c.Has))
	}
	got := fill(stock, owed, func(c *Party) float64 { return float64(c.Guaranteed) })
	rest := slices.Clone(claims)
	for i, n := range got {
		stock -= n
		rest[i].Has += n
		rest[i].Want -= n
	}
	for i, n := range fill(stock, rest, (*Party).weight) {
		got[i] += n
	}
	return got
}

// fill gives each machine to the cluster that then has the fewest for its weight. Of equal ones, it is the one that has been short for longest.
func fill(stock int32, claims []Claim, weight func(*Party) float64) []int32 {
	at := func(level float64) (got []int32, sum int64) {
		got = make([]int32, len(claims))
		for i, c := range claims {
			got[i] = int32(max(0, min(float64(c.Want), math.Floor(level*weight(c.Cluster))-float64(c.Has))))
			sum += int64(got[i])
		}
		return got, sum
	}
	low := 0.0
	high := 1.0
	for _, c := range claims {
		if c.Want > 0 {
			high = max(high, min((float64(c.Has)+float64(c.Want)+1)/weight(c.Cluster), math.MaxFloat64/2))
		}
	}
	if all, sum := at(high); sum <= int64(stock) {
		return all
	}
	for range 64 {
		middle := (low + high) / 2
		if _, sum := at(middle); sum <= int64(stock) {
			low = middle
		} else {
			high = middle
		}
	}
	got, sum := at(low)
	next, _ := at(high * (1 + mathutil.Tiny)) // levels that differ only by rounding are equal
	order := make([]int, len(claims))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int {
		x := claims[a].Cluster
		y := claims[b].Cluster
		return cmp.Or(mathutil.TrueFirst(!x.ShortSince.IsZero(), !y.ShortSince.IsZero()), x.ShortSince.Compare(y.ShortSince), cmp.Compare(x.ID, y.ID))
	})
	for _, i := range order {
		if sum < int64(stock) && got[i] < next[i] {
			got[i]++
			sum++
		}
	}
	return got
}

func (c *Party) weight() float64 {
	if c.Weight > 0 {
		return c.Weight
	}
	return 1
}
