package plan

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/drover-sh/drover/capacity"
)

// maxRounds bounds how often Fleet divides the stock again because clusters want other machines than before.
const maxRounds = 8

// Fleet plans for clusters that share the stock of the offerings. Each cluster is planned separately. If together they want
// more machines than available, the stock is divided, and clusters that get less are planned again with their share.
func Fleet(offerings []capacity.Offering, clusters []*Cluster) []Plan {
	f := &fleet{offerings: offerings, clusters: clusters, wanted: map[poolName]map[int32][]int32{}, plans: make([]Plan, len(clusters))}
	for i, c := range clusters {
		f.plans[i], f.shares = Make(offerings, c), append(f.shares, map[poolName]int64{})
	}
	if len(clusters) == 1 {
		return f.plans
	}
	for _, repeat := range []func() bool{f.share, f.finish} {
		for round := 0; round < maxRounds && repeat(); {
			round++
		}
	}
	return f.plans
}

type fleet struct {
	offerings []capacity.Offering
	clusters  []*Cluster
	plans     []Plan
	// wanted is the most machines that were wanted in each scarce pool, by priority and cluster.
	wanted map[poolName]map[int32][]int32
	// shares are how many machines may be launched by each cluster, by scarce pool.
	shares []map[poolName]int64
}

// left returns what remains of the stock after all plans. It is negative where they want too much.
func (f *fleet) left() map[poolName]int64 {
	left := map[poolName]int64{}
	for i := range f.offerings {
		for _, d := range f.offerings[i].Domains {
			left[poolName{f.offerings[i].Name, d.Name}] = int64(max(d.Available, 0))
		}
	}
	for i := range f.plans {
		for _, l := range f.clusters[i].unreserved(f.plans[i].Launches) {
			left[l.at()]--
		}
	}
	return left
}

// share divides the stock of pools where the plans want too much. It reports whether there are any.
func (f *fleet) share() bool {
	again := make([]bool, len(f.clusters))
	for at, stock := range f.left() {
		if stock >= 0 {
			continue
		}
		launches := make([]int32, len(f.clusters))
		for i := range f.clusters {
			launches[i] = f.recordWanted(at, i)
			stock += int64(launches[i])
		}
		for i, n := range f.divide(at, saturate(stock)) {
			f.shares[i][at] = int64(n)
			again[i] = again[i] || launches[i] > n
		}
	}
	for i, c := range f.clusters {
		if again[i] {
			f.plans[i] = Make(withStock(f.offerings, f.shares[i]), c)
		}
	}
	return slices.Contains(again, true)
}

// recordWanted updates f.wanted for a cluster's plan, and returns how many machines the plan wants in the pool.
func (f *fleet) recordWanted(at poolName, i int) (total int32) {
	priorities := map[string]int32{}
	for j := range f.clusters[i].Needs {
		priorities[f.clusters[i].Needs[j].ID] = f.clusters[i].Needs[j].Profile.Priority
	}
	wants := map[int32]int32{}
	for _, l := range f.clusters[i].unreserved(f.plans[i].Launches) {
		if l.at() == at {
			priority := int32(math.MinInt32)
			for id := range l.Allotment.Pods {
				priority = max(priority, priorities[id])
			}
			wants[priority]++
			total++
		}
	}
	if f.wanted[at] == nil {
		f.wanted[at] = map[int32][]int32{}
	}
	for priority, n := range wants {
		if f.wanted[at][priority] == nil {
			f.wanted[at][priority] = make([]int32, len(f.clusters))
		}
		f.wanted[at][priority][i] = max(f.wanted[at][priority][i], n)
	}
	return total
}

// divide divides the stock of a pool, highest priority first. It returns the number of machines by cluster.
func (f *fleet) divide(at poolName, stock int32) []int32 {
	got, has := make([]int32, len(f.clusters)), make([]int32, len(f.clusters))
	for i, c := range f.clusters {
		for j := range c.Machines {
			if m := &c.Machines[j]; m.Offering == at.offeringName && m.Domain == at.domain {
				has[i]++
			}
		}
	}
	claims := make([]claim, len(f.clusters))
	for _, priority := range slices.Backward(sorted(f.wanted[at])) {
		for i, n := range f.wanted[at][priority] {
			claims[i] = claim{cluster: f.clusters[i], has: has[i] + got[i], want: n}
		}
		for i, n := range shareOut(stock, claims) {
			got[i] += n
			stock -= n
		}
	}
	return got
}

// finish repeats plans that together exceed the stock, and those of clusters that are short of machines while some are left.
// It reports whether the remaining stock has changed.
func (f *fleet) finish() (changed bool) {
	left := f.left()
	for i, c := range f.clusters {
		short := slices.ContainsFunc(f.plans[i].Verdicts, func(v Verdict) bool { return v.Short > 0 })
		again := false
		for at := range f.shares[i] {
			again = again || short && left[at] > 0
		}
		for _, l := range f.clusters[i].unreserved(f.plans[i].Launches) {
			again = again || left[l.at()] < 0
		}
		if !again {
			continue
		}
		f.plans[i] = Plan{} // its launches return to the stock
		f.plans[i] = Make(withStock(f.offerings, f.left()), c)
		before := left
		left = f.left()
		changed = changed || !maps.Equal(before, left)
	}
	return changed
}

// withStock returns the offerings with a different stock in the listed pools.
func withStock(offerings []capacity.Offering, stock map[poolName]int64) []capacity.Offering {
	offerings = slices.Clone(offerings)
	for i, o := range offerings {
		offerings[i].Domains = slices.Clone(o.Domains)
		for j, d := range o.Domains {
			if n, listed := stock[poolName{o.Name, d.Name}]; listed {
				offerings[i].Domains[j].Available = saturate(max(n, 0))
			}
		}
	}
	return offerings
}

// claim is what a cluster wants of a scarce stock for pods of one priority.
type claim struct {
	cluster *Cluster
	has     int32 // machines that the cluster already has there
	want    int32 // further machines
}

// shareOut divides the stock among claims of equal priority and returns what each gets. Each cluster first gets its
// guaranteed machines. The rest is divided so that all clusters have the same number of machines for their weight, including
// those that they already have. Remaining machines go to the clusters that have been short for longest.
func shareOut(stock int32, claims []claim) []int32 {
	got := make([]int32, len(claims))
	level := func(level float64) (sum int64) {
		for i, c := range claims {
			n := max(c.cluster.Guaranteed, int32(min(level*c.cluster.weight(), math.MaxInt32)))
			got[i] = max(0, min(c.want, n-c.has))
			sum += int64(got[i])
		}
		return sum
	}
	if level(0) > int64(stock) {
		for i := range claims {
			claims[i].want, claims[i].cluster = got[i], &Cluster{ID: claims[i].cluster.ID, ShortSince: claims[i].cluster.ShortSince}
		}
	}
	low, high := 0.0, float64(math.MaxInt32)
	for range 64 {
		if middle := (low + high) / 2; level(middle) <= int64(stock) {
			low = middle
		} else {
			high = middle
		}
	}
	rest := int64(stock) - level(low)
	order := make([]int, len(claims))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int {
		x, y := claims[a].cluster, claims[b].cluster
		return cmp.Or(trueFirst(!x.ShortSince.IsZero(), !y.ShortSince.IsZero()), x.ShortSince.Compare(y.ShortSince), cmp.Compare(x.ID, y.ID))
	})
	for _, i := range order {
		if rest > 0 && got[i] < claims[i].want {
			got[i]++
			rest--
		}
	}
	return got
}

func (c *Cluster) weight() float64 {
	if c.Weight > 0 {
		return c.Weight
	}
	return 1
}
