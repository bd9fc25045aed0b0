package plan

import (
	"maps"
	"math"
	"slices"

	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// maxRounds bounds how often Fleet divides the stock again because clusters want other machines than before.
const maxRounds = 8

// Fleet plans for clusters that share the stock of the offerings. Each cluster is planned separately. If together they want
// more machines than available, the stock is divided, and clusters that get less are planned again with their share. The shares of
// Cluster.Rivals stay unused.
func Fleet(offerings []capacity.Offering, clusters []*Cluster) []Plan {
	f := &fleet{offerings: offerings, clusters: clusters, wanted: map[model.PoolName]map[int32][]int32{}, plans: make([]Plan, len(clusters))}
	for i, c := range clusters {
		f.plans[i] = Make(offerings, c)
		f.shares = append(f.shares, map[model.PoolName]int64{})
	}
	f.rivals = rivalsOf(clusters, f.plans)
	if len(clusters) == 1 && len(f.rivals) == 0 {
		return f.plans
	}
	f.forRivals = map[model.PoolName]int64{}
	for at, rivals := range f.rivals {
		for _, r := range rivals {
			f.forRivals[at] += int64(r.Machines)
		}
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
	wanted map[model.PoolName]map[int32][]int32
	// shares are how many machines may be launched by each cluster, by scarce pool.
	shares []map[model.PoolName]int64
	// forRivals is how many machines are left for the rivals of each pool. Until the pool is divided, it is all that they want.
	rivals    map[model.PoolName][]Rival
	forRivals map[model.PoolName]int64
}

// left returns what remains of the stock after all plans. It is negative where they want too much.
func (f *fleet) left() map[model.PoolName]int64 {
	left := map[model.PoolName]int64{}
	for i := range f.offerings {
		for _, d := range f.offerings[i].Domains {
			left[model.PoolName{OfferingName: f.offerings[i].Name, Domain: d.Name}] = int64(max(d.Available, 0))
		}
	}
	for at, n := range f.forRivals {
		left[at] -= n
	}
	for i := range f.plans {
		for _, l := range f.clusters[i].unreserved(f.plans[i].Launches) {
			left[f.clusters[i].stockOf(l.at())]--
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
		if slices.Max(launches) == 0 {
			continue
		}
		got, forRivals := f.divide(at, mathutil.Saturate(stock+f.forRivals[at]))
		f.forRivals[at] = forRivals
		for i, n := range got {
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
func (f *fleet) recordWanted(at model.PoolName, i int) (total int32) {
	priorities := map[string]int32{}
	for j := range f.clusters[i].Needs {
		priorities[f.clusters[i].Needs[j].ID] = f.clusters[i].competesWith(f.clusters[i].Needs[j].Profile.Priority)
	}
	wants := map[int32]int32{}
	for _, l := range f.clusters[i].unreserved(f.plans[i].Launches) {
		if f.clusters[i].stockOf(l.at()) == at {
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

// divide divides the stock of a pool, highest priority first. It returns the number of machines by cluster, and that of all rivals.
func (f *fleet) divide(at model.PoolName, stock int32) (got []int32, forRivals int64) {
	got = make([]int32, len(f.clusters))
	has := make([]int32, len(f.clusters))
	for i, c := range f.clusters {
		for j := range c.Machines {
			if m := &c.Machines[j]; c.stockOf(model.PoolName{OfferingName: m.Offering, Domain: m.Domain}) == at {
				has[i]++
			}
		}
	}
	rivals := map[int32][]Rival{}
	rivalsGot := map[string]int32{}
	for _, r := range f.rivals[at] {
		rivals[r.Priority] = append(rivals[r.Priority], r)
	}
	priorities := slices.Concat(mathutil.SortedKeys(f.wanted[at]), mathutil.SortedKeys(rivals))
	slices.Sort(priorities)
	for _, priority := range slices.Backward(slices.Compact(priorities)) {
		var claims []Claim
		wanted := f.wanted[at][priority]
		for i, n := range wanted {
			claims = append(claims, Claim{Cluster: f.clusters[i].party(), Has: has[i] + got[i], Want: n})
		}
		for _, r := range rivals[priority] {
			claims = append(claims, r.claim(rivalsGot[r.ID]))
		}
		for i, n := range Divide(stock, claims) {
			stock -= n
			if i < len(wanted) {
				got[i] += n
			} else {
				rivalsGot[claims[i].Cluster.ID] += n
				forRivals += int64(n)
			}
		}
	}
	return got, forRivals
}

// competesWith returns what a priority of the cluster counts in the fleet.
func (c *Cluster) competesWith(priority int32) int32 {
	return min(priority, ptr.Deref(c.MaxPriority, priority))
}

func (c *Cluster) party() *Party {
	return &Party{ID: c.ID, Weight: c.Weight, Guaranteed: c.Guaranteed, ShortSince: c.ShortSince}
}

// finish repeats plans that together exceed the stock, and those of clusters that are short of machines while some are left.
// It reports whether the remaining stock has changed.
func (f *fleet) finish() (changed bool) {
	left := f.left()
	for i, c := range f.clusters {
		short := slices.ContainsFunc(f.plans[i].Verdicts, func(v Verdict) bool { return v.Short > 0 })
		again := false
		for at := range f.shares[i] {
			again = again || (short && left[at] > 0)
		}
		for _, l := range f.clusters[i].unreserved(f.plans[i].Launches) {
			again = again || left[c.stockOf(l.at())] < 0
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
func withStock(offerings []capacity.Offering, stock map[model.PoolName]int64) []capacity.Offering {
	offerings = slices.Clone(offerings)
	for i, o := range offerings {
		offerings[i].Domains = slices.Clone(o.Domains)
		for j, d := range o.Domains {
			if n, listed := stock[model.PoolName{OfferingName: o.Name, Domain: d.Name}]; listed {
				offerings[i].Domains[j].Available = mathutil.Saturate(max(n, 0))
			}
		}
	}
	return offerings
}
