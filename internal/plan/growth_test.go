package plan_test

import (
	"slices"
	"testing"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

func (f *fleet) growing(need string, pods float64) *fleet {
	return f.with(func(c *plan.Cluster) { c.Growth = map[string]float64{need: pods} })
}

// oneTooMany returns a cluster with ten full nodes and one further pod. For that pod alone, a small node is cheapest.
func oneTooMany(n podneeds.Need) *fleet {
	n.Count = 80
	f := fleetOf(n, zonal("small", 2, 7), zonal("large", 8, 8)).running("large", slices.Repeat([]int32{8}, 10)...)
	return f.with(func(c *plan.Cluster) {
		c.Needs[0].Count = 81
		c.Needs[0].Pending = 1
	})
}

func TestALaunchLeavesRoomForPodsThatCanUseIt(t *testing.T) {
	web := podsOf("web", 0, 1)
	offering := func(change func(*capacity.Offering)) *fleet {
		f := oneTooMany(web).growing("web", 20)
		for i := range f.offerings {
			change(&f.offerings[i])
		}
		return f
	}
	training := podsOf("training", 1, 1)
	training.Profile.Resources["nvidia.com/gpu"] = 1
	actionCases{
		"no growth":                {oneTooMany(web), "1 small/a"},
		"growth":                   {oneTooMany(web).growing("web", 20), "1 large/a"},
		"growth of one pod":        {oneTooMany(web).growing("web", 1), "1 small/a"},
		"growth of an ended need":  {oneTooMany(web).growing("batch", 20), "1 small/a"},
		"growth on other nodes":    {oneTooMany(web).and(selecting(podsOf("db", 1, 1), "type", "small")).growing("db", 20), "1 small/a"},
		"near a limit":             {oneTooMany(web).growing("web", 20).limited(plan.Limit{Unit: plan.UnitResource, Resource: "cpu", Left: 20_000}), "1 small/a"},
		"scarce stock":             {offering(func(o *capacity.Offering) { o.Domains[0].Available = 3 }), "1 small/a"},
		"alternatives have it too": {offering(func(o *capacity.Offering) { o.Interchangeable = "all" }), "1 large/a"},
		"beside a pod with a GPU":  {offering(func(o *capacity.Offering) { o.Allocatable = o.Allocatable.Add(capacity.Resources{"nvidia.com/gpu": 1}) }).and(training), "1 small/a"},
	}.run(t)
}

func TestASavingCountsTheRoomThatItGivesUp(t *testing.T) {
	launched := func() *fleet {
		return fleetOf(podsOf("web", 81, 1), zonal("small", 2, 6), zonal("large", 8, 8)).running("large", append(slices.Repeat([]int32{8}, 10), 1)...)
	}
	actionCases{
		"while the demand grows": {launched().growing("web", 20), ""},
		"afterwards":             {launched(), "1 large leaves, 1 small/a"},
	}.run(t)
}

func TestAScarceBudgetGoesToTheLargestSaving(t *testing.T) {
	cluster := func(change func(*plan.Cluster)) *fleet {
		f := fleetOf(podsOf("web", 33, 1), zonal("small", 4, 4), zonal("medium", 32, 32), zonal("large", 64, 64)).running("small", 1).running("large", 32)
		f.clusters[0].Search.Merge = false
		return f.with(change)
	}
	actionCases{
		"of the cluster": {cluster(func(c *plan.Cluster) { c.MaxMoves = 1 }), "1 large leaves, 1 medium/a"},
		"of a group":     {cluster(func(c *plan.Cluster) { c.GroupMoves = map[string]int32{"": 1} }), "1 large leaves, 1 medium/a"},
	}.run(t)
}
