package day_test

import (
	"reflect"
	"testing"

	"github.com/drover-sh/drover/autoscaler/simulate"
	"github.com/drover-sh/drover/bench/internal/day"
)

// With -v, the test prints the figures.
func TestADayStaysWithinItsLimits(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: simulates two days")
	}
	for _, scheduler := range day.Schedulers {
		t.Run(scheduler.Name, func(t *testing.T) {
			t.Parallel()
			result, err := day.Simulate(t.Context(), 1, scheduler)
			if err != nil {
				t.Fatal(err)
			}
			s := day.Summarize(result)
			t.Logf("%.3f times the bound of $%.2f, %d evictions, %d launches", s.BillRatio, result.BoundTotal, result.Evictions, result.Launches)
			if err := s.Check(scheduler); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestTheLoadDependsOnlyOnItsSeed(t *testing.T) {
	events := func(seed uint64, scheduler day.Scheduler) []simulate.Event {
		scenario, err := day.Scenario(seed, scheduler)
		if err != nil {
			t.Fatal(err)
		}
		return scenario.Events
	}
	first := events(1, day.DroverScheduler)
	if !reflect.DeepEqual(first, events(1, day.KubeScheduler)) {
		t.Error("the schedulers get different loads")
	}
	if reflect.DeepEqual(first, events(2, day.DroverScheduler)) {
		t.Error("two seeds give the same load")
	}
}

func TestTheLimitsApplyToMeansButAnyHarmFails(t *testing.T) {
	first := simulate.Figures{CostTotal: 110, BoundTotal: 100, Evictions: 200}
	for name, c := range map[string]struct {
		second simulate.Figures
		passes bool
	}{
		"means within the limits": {second: simulate.Figures{CostTotal: 129, Evictions: 400}, passes: true},
		"a high bill":             {second: simulate.Figures{CostTotal: 131}},
		"many evictions":          {second: simulate.Figures{Evictions: 401}},
		"a pending pod":           {second: simulate.Figures{Pending: 1}},
		"an evicted Job":          {second: simulate.Figures{EvictionsOfJobs: 1}},
		"an excess eviction":      {second: simulate.Figures{ExcessEvictions: 1}},
		"a killed node":           {second: simulate.Figures{NodesKilled: 1}},
		"an outage":               {second: simulate.Figures{OutageSeconds: 1}},
	} {
		c.second.BoundTotal = first.BoundTotal
		err := day.Summarize(&simulate.Result{Figures: first}, &simulate.Result{Figures: c.second}).Check(day.DroverScheduler)
		if (err == nil) != c.passes {
			t.Errorf("%s: got error %v, want to pass: %t", name, err, c.passes)
		}
	}
}
