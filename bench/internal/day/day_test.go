package day_test

import (
	"reflect"
	"strings"
	"testing"

	"github.com/drover-sh/drover/bench/internal/day"
	"github.com/drover-sh/drover/internal/simulate"
)

// With -v, the test prints the figures.
func TestADayStaysWithinItsLimits(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: simulates two days")
	}
	for _, scheduler := range day.Schedulers {
		t.Run(scheduler.Name, func(t *testing.T) {
			t.Parallel()
			result, err := day.Simulate(t.Context(), 1, day.Usual, scheduler)
			if err != nil {
				t.Fatal(err)
			}
			s := day.Summarize(result)
			t.Logf("%.3f times the bound of $%.2f, %d evictions, %d launches", s.BillRatio, result.BoundTotal, result.Evictions, result.Launches)
			if err := s.Check(day.Usual, scheduler); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestTheLoadDependsOnlyOnItsSeed(t *testing.T) {
	events := func(seed uint64, scheduler day.Scheduler) []simulate.Event {
		scenario, err := day.Scenario(seed, day.Usual, scheduler)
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

func TestEachShapeChangesTheDay(t *testing.T) {
	// describe returns the static nodes, the services, and their first pods and millicores.
	describe := func(shape day.Shape) (static, services, pods int, milliCores int64) {
		scenario, err := day.Scenario(1, shape, day.DroverScheduler)
		if err != nil {
			t.Fatal(err)
		}
		for _, group := range scenario.Clusters[0].StaticNodes {
			static += group.Count
		}
		for _, e := range scenario.Events {
			if w := e.Create; w != nil && strings.HasPrefix(w.Name, "service-") {
				services++
				pods += w.Replicas
				milliCores += int64(w.Replicas) * w.Template.Spec.Containers[0].Resources.Requests.Cpu().MilliValue()
			}
		}
		return static, services, pods, milliCores
	}
	_, _, usualPods, usualCores := describe(day.Usual)
	if _, services, _, _ := describe(day.Small); services != 20 {
		t.Errorf("the small cluster has %d services, want 20", services)
	}
	if static, _, pods, _ := describe(day.StaticNodes); static != 6 || pods != usualPods {
		t.Errorf("got %d static nodes and %d pods, want 6 and the usual %d", static, pods, usualPods)
	}
	if _, _, pods, cores := describe(day.PodLimits); pods < 2*usualPods || cores > usualCores/3 {
		t.Errorf("got %d tiny pods with %d millicores, against the usual %d with %d", pods, cores, usualPods, usualCores)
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
		err := day.Summarize(&simulate.Result{Figures: first}, &simulate.Result{Figures: c.second}).Check(day.Usual, day.DroverScheduler)
		if (err == nil) != c.passes {
			t.Errorf("%s: got error %v, want to pass: %t", name, err, c.passes)
		}
	}
}
