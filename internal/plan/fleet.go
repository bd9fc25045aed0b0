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
// Cluster.Competitors stay unused.
func Fleet(offerings []capacity.Offering, clusters []*Cluster) []Plan {
	f := &fleet{offerings: offerings, clusters: clusters, wanted: map[model.PoolName]map[int32][]int32{}, plans: make([]Plan, len(clusters))}
	for i, c := range clusters {
		f.plans[i] = Make(offerings, c)
		f.shares = append(f.shares, map[model.PoolName]int64{})
	}
	f.competitors = competitorsOf(clusters, f.plans)
	if len(clusters) == 1 && len(f.competitors) == 0 {
		return f.plans
	}
	f.forCompetitors = map[model.PoolName]int64{}
	for at, competitors := range f.competitors {
		for _, competitor := range competitors {
			f.forCompetitors[at] += int64(competitor.Machines)
		}
	}
	for _, repeat := range []func() bool{f.shareScarcePools, f.useRemainingStock} {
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
	// wanted is the highest number of machines that any plan has wanted in each scarce pool, by priority and cluster.
	wanted map[model.PoolName]map[int32][]int32
	// shares is how many machines each cluster may launch in each scarce pool.
	shares      []map[model.PoolName]int64
	competitors map[model.PoolName][]Competitor
	// forCompetitors is how many machines of each pool are left for its competitors. Until the pool is divided, that is all that they ask for.
	forCompetitors map[model.PoolName]int64
}

// remainingStock returns what remains of the stock after all plans. It is negative where they want too much.
func (f *fleet) remainingStock() map[model.PoolName]int64 {
	left := map[model.PoolName]int64{}
	for i := range f.offerings {
		for _, d := range f.offerings[i].Domains {
			left[model.PoolName{OfferingName: f.offerings[i].Name, Domain: d.Name}] = int64(max(d.Available, 0))
		}
	}
	for at, n := range f.forCompetitors {
		left[at] -= n
	}
	for i := range f.plans {
		for _, l := range f.clusters[i].unreserved(f.plans[i].Launches) {
			left[f.clusters[i].stockOf(l.at())]--
		}
	}
	return left
}

// shareScarcePools divides the stock of the pools in which the plans want too many machines. It plans again for each cluster that gets less than it
// wanted, and reports whether there was such a cluster.
func (f *fleet) shareScarcePools() bool {
	again := make([]bool, len(f.clusters))
	for at, stock := range f.remainingStock() {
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
		got, forCompetitors := f.divide(at, mathutil.Saturate(stock+f.forCompetitors[at]))
		f.forCompetitors[at] = forCompetitors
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
		priorities[f.clusters[i].Needs[j].ID] = f.clusters[i].fleetPriority(f.clusters[i].Needs[j].Profile.Priority)
	}
	wants := map[int32]int32{}
	for _, l := range f.clusters[i].unreserved(f.plans[i].Launches) {
		if f.clusters[i].stockOf(l.at()) == at {
			priority := int32(math.MinInt32)
			for id := range l.Assignment.Pods {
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

// divide divides the stock of a pool, highest priority first. It returns how many machines each cluster gets, and how many all competitors get together.
func (f *fleet) divide(at model.PoolName, stock int32) (got []int32, forCompetitors int64) {
	got = make([]int32, len(f.clusters))
	has := make([]int32, len(f.clusters))
	for i, c := range f.clusters {
		for j := range c.Machines {
			if m := &c.Machines[j]; c.stockOf(model.PoolName{OfferingName: m.Offering, Domain: m.Domain}) == at {
				has[i]++
			}
		}
	}
	competitors := map[int32][]Competitor{}
	competitorsGot := map[string]int32{}
	for _, competitor := range f.competitors[at] {
		competitors[competitor.Priority] = append(competitors[competitor.Priority], competitor)
	}
	priorities := slices.Concat(mathutil.SortedKeys(f.wanted[at]), mathutil.SortedKeys(competitors))
	slices.Sort(priorities)
	for _, priority := range slices.Backward(slices.Compact(priorities)) {
		var claims []ShareRequest
		wanted := f.wanted[at][priority]
		for i, n := range wanted {
			claims = append(claims, ShareRequest{Cluster: f.clusters[i].participant(), Has: has[i] + got[i], Wanted: n})
		}
		for _, competitor := range competitors[priority] {
			claims = append(claims, competitor.shareRequest(competitorsGot[competitor.ID]))
		}
		for i, n := range Divide(stock, claims) {
			stock -= n
			if i < len(wanted) {
				got[i] += n
			} else {
				competitorsGot[claims[i].Cluster.ID] += n
				forCompetitors += int64(n)
			}
		}
	}
	return got, forCompetitors
}

// fleetPriority returns the priority with which the cluster's pods of a priority compete with other clusters.
func (c *Cluster) fleetPriority(priority int32) int32 {
	return min(priority, ptr.Deref(c.MaxPriority, priority))
}

func (c *Cluster) participant() *Participant {
	return &Participant{ID: c.ID, Weight: c.Weight, Guaranteed: c.Guaranteed, ShortSince: c.ShortSince}
}

// useRemainingStock plans again for the clusters whose plans together exceed the stock, and for those that lack machines although some are left. It
// reports whether the remaining stock has changed.
func (f *fleet) useRemainingStock() (changed bool) {
	left := f.remainingStock()
	for i, c := range f.clusters {
		if !f.exceedsStock(i, left) && !f.couldUseMore(i, left) {
			continue
		}
		f.plans[i] = Plan{} // its launches return to the stock
		f.plans[i] = Make(withStock(f.offerings, f.remainingStock()), c)
		before := left
		left = f.remainingStock()
		changed = changed || !maps.Equal(before, left)
	}
	return changed
}

// exceedsStock reports whether the plan of cluster i launches in a pool in which all plans together want too many machines.
func (f *fleet) exceedsStock(i int, left map[model.PoolName]int64) bool {
	c := f.clusters[i]
	return slices.ContainsFunc(c.unreserved(f.plans[i].Launches), func(l Launch) bool { return left[c.stockOf(l.at())] < 0 })
}

// couldUseMore reports whether cluster i has pods without a place, although machines are left in a pool of which it got only a share.
func (f *fleet) couldUseMore(i int, left map[model.PoolName]int64) bool {
	for pool := range f.shares[i] {
		if left[pool] > 0 {
			return slices.ContainsFunc(f.plans[i].Verdicts, isShort)
		}
	}
	return false
}

func isShort(v Verdict) bool { return v.Short > 0 }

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
