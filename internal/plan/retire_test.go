package plan

import (
	"slices"
	"testing"
	"time"
)

// reviewed is sparseCluster with a price of 4 for an eviction. A machine costs 16.
func reviewed(lasts time.Duration, pods ...int32) (Plan, func(func(*Cluster)) Plan) {
	with := func(change func(*Cluster)) Plan {
		offerings, c := sparseCluster(pods...)
		c.Search = &SearchOptions{EvictionPrice: new(4.0)}
		c.NodeCost = new(0.0)
		for i := range c.Machines {
			c.Machines[i].SavingsHorizon = lasts
		}
		change(c)
		return Make(offerings, c)
	}
	return with(func(*Cluster) {}), with
}

func TestASavingHasToPayForItsEvictions(t *testing.T) {
	// Two evictions cost 8, which the machine saves in half an hour.
	early, with := reviewed(29*time.Minute, 6, 2)
	if want := []Retiring{{Machine: "m1", Savings: 16, EvictionPrice: 8, Fits: true, Oversized: true}}; len(early.Reclaims)+len(early.Launches) > 0 || !slices.Equal(early.Retiring, want) {
		t.Errorf("reclaims %v, launches %v, retiring %v; want only %v", early.Reclaims, early.Launches, early.Retiring, want)
	}
	if late, _ := reviewed(31*time.Minute, 6, 2); !slices.Equal(surplusOf(late), []string{"m1"}) || late.Reclaims[0].Savings != 16 {
		t.Errorf("reclaims %+v, want m1 with a saving of 16", late.Reclaims)
	}
	if cheap := with(func(c *Cluster) { c.EvictionWeights = map[string]float64{"m1": 0.5} }); !slices.Equal(surplusOf(cheap), []string{"m1"}) {
		t.Errorf("reclaims %+v, want the machine whose pods are cheap to move", cheap.Reclaims)
	}
}

func TestAMachineWithAJobRetires(t *testing.T) {
	_, with := reviewed(time.Hour, 6, 2)
	p := with(func(c *Cluster) {
		c.PodsByNode["m0"][""] = 1
		c.PodsByNode["m1"][""] = 1
	})
	if len(p.Reclaims) > 0 || len(p.Retiring) != 1 || p.Retiring[0].Machine != "m1" {
		t.Errorf("reclaims %v, retiring %v; want m1 to retire", p.Reclaims, p.Retiring)
	}
}

func TestMachinesKeepRetiringBetweenSearches(t *testing.T) {
	_, with := reviewed(time.Hour, 6, 2)
	p := with(func(c *Cluster) {
		c.Search.Skip = true
		c.Machines[0].Retiring = &Retiring{Machine: "m0", Fits: true}
	})
	if p.Searched || len(p.Reclaims) > 0 || len(p.Retiring) != 1 || p.Retiring[0].Machine != "m0" {
		t.Errorf("reviewed %v, reclaims %v, retiring %v; want m0 as before", p.Searched, p.Reclaims, p.Retiring)
	}
}

// The plan guesses which pods have ended. A wrong guess must not evict the others.
func TestAMachineWithPodsIsNoSurplus(t *testing.T) {
	_, with := reviewed(time.Second, 6, 2)
	p := with(func(c *Cluster) {
		c.Search.Skip = true
		c.Machines[0].Assignment.Pods[c.Needs[0].ID] = 8
		c.Machines[1].Assignment = Assignment{}
	})
	if len(p.Reclaims) > 0 {
		t.Errorf("reclaims %+v, want none", p.Reclaims)
	}
}

func TestASavingCountsInAClusterOfAnySize(t *testing.T) {
	plan, _ := reviewed(time.Hour, append([]int32{6, 2}, slices.Repeat([]int32{8}, 100)...)...)
	if !slices.Equal(surplusOf(plan), []string{"m1"}) {
		t.Errorf("reclaims %+v, want m1", plan.Reclaims)
	}
	if len(plan.Retiring) > 10 {
		t.Errorf("%d machines retire, want at most ten for the waste of one", len(plan.Retiring))
	}
}
