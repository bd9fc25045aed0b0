package plan

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// Participant is a cluster among those that share a scarce stock. The fields are those of Cluster.
type Participant struct {
	ID         string
	Weight     float64
	Guaranteed int32
	ShortSince time.Time
}

// ShareRequest is how much of a scarce stock a cluster asks for, for pods of one priority.
type ShareRequest struct {
	Cluster *Participant
	Has     int32 // machines that the cluster already has there
	Wanted  int32 // further machines
}

// Divide divides the stock among requests of equal priority, and returns what each gets. Each cluster first gets its guaranteed machines. If the
// stock is too small for that, each gets the same fraction of them. The rest is divided so that all clusters have the same number of machines for
// their weight. The machines that they already have count, so the result is the same if the stock comes one by one.
func Divide(stock int32, claims []ShareRequest) []int32 {
	owed := slices.Clone(claims)
	for i, c := range claims {
		owed[i].Wanted = max(0, min(c.Wanted, c.Cluster.Guaranteed-c.Has))
	}
	got := divideByWeight(stock, owed, func(c *Participant) float64 { return float64(c.Guaranteed) })
	rest := slices.Clone(claims)
	for i, n := range got {
		stock -= n
		rest[i].Has += n
		rest[i].Wanted -= n
	}
	for i, n := range divideByWeight(stock, rest, (*Participant).weight) {
		got[i] += n
	}
	return got
}

// divideByWeight gives each machine to the cluster that then has the fewest for its weight. In a tie, the cluster that has been short for longest
// gets it. It finds the highest level of machines per weight that the stock allows by bisection.
func divideByWeight(stock int32, claims []ShareRequest, weight func(*Participant) float64) []int32 {
	at := func(level float64) (got []int32, sum int64) {
		got = make([]int32, len(claims))
		for i, c := range claims {
			got[i] = int32(max(0, min(float64(c.Wanted), math.Floor(level*weight(c.Cluster))-float64(c.Has))))
			sum += int64(got[i])
		}
		return got, sum
	}
	low := 0.0
	high := 1.0
	for _, c := range claims {
		if c.Wanted > 0 {
			high = max(high, min((float64(c.Has)+float64(c.Wanted)+1)/weight(c.Cluster), math.MaxFloat64/2))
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

func (c *Participant) weight() float64 {
	if c.Weight > 0 {
		return c.Weight
	}
	return 1
}
