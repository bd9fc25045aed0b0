package engine

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scaledown"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// searched is an engine with a cluster whose search takes three steps. Each machine has one pod of each of 70 services, and is 30% empty.
type searched struct {
	*Engine
	now      time.Time
	rollUp   rollups.RollUp
	offering capacity.Offering
	// last is the last plan, and steps counts those that have searched, and corrections those with Cluster.Correct.
	last               plan.Plan
	steps, corrections int
}

const (
	searchedServices = 70
	searchedMachines = 3 * scaledown.FewestLoads / searchedServices * 9 / 10
)

// newSearched returns the cluster after its first plan. If pinned is set, each machine has a pod that must not move.
func newSearched(pinned bool) *searched {
	return newSearchedOf(searchedMachines, searchedServices, pinned)
}

func newSearchedOf(machines, services int, pinned bool) *searched {
	s := &searched{now: epoch, rollUp: rollups.RollUp{Cluster: "east", Standing: map[string]map[string]int32{}}}
	size := capacity.Resources{"cpu": 100_000}
	s.offering = capacity.Offering{Name: "large", Cost: 100, Allocatable: size, Domains: []capacity.Domain{{Name: "a", Available: 10_000}}}
	pods := map[string]int32{}
	for i := range services {
		n := podneeds.Need{ID: fmt.Sprint("s", i), Count: int32(machines), Profile: podneeds.Profile{Resources: capacity.Resources{"cpu": 1000}}}
		s.rollUp.Needs = append(s.rollUp.Needs, n)
		pods[n.ID] = 1
	}
	stored := &checkpoint.Record{Cluster: "east", Shapes: []checkpoint.Shape{{Offering: "large", Domain: "a", Allocatable: size, Cost: 100}}}
	for i := range machines {
		id := fmt.Sprint("m", i)
		since := epoch.Add(-48 * time.Hour)
		stored.Machines = append(stored.Machines, checkpoint.Machine{ID: id, NodeName: id, State: machine.Active, Since: since, Assignment: plan.Assignment{Pods: maps.Clone(pods)}})
		s.rollUp.Standing[id] = maps.Clone(pods)
		if pinned {
			s.rollUp.Standing[id][""] = 1
		}
	}
	s.Engine = New(testPolicy(), s.makePlan, func() string { return fmt.Sprint(len(s.shared.Owner)) })
	s.LetSearchesYield()
	s.SetOfferings(s.now, []provider.Offering{{Offering: s.offering}})
	s.Restore(s.now, Saved{Records: []*checkpoint.Record{stored}})
	s.run(2 * time.Second)
	return s
}

func (s *searched) makePlan(offerings []capacity.Offering, clusters []*plan.Cluster) []plan.Plan {
	plans := plan.Fleet(offerings, clusters)
	s.last = plans[0]
	if s.last.Searched {
		s.steps++
	}
	if clusters[0].FollowRunningPods {
		s.corrections++
	}
	return plans
}

// run sends a roll-up every ten seconds, and makes the passes that are due. It returns the number of steps.
func (s *searched) run(d time.Duration) (steps int) {
	before := s.steps
	for end := s.now.Add(d); s.now.Before(end); {
		s.send(s.now, new(s.rollUp))
		next := s.now.Add(min(10*time.Second, end.Sub(s.now)))
		for due := s.PassDue(); !due.IsZero() && due.Before(next); due = s.PassDue() {
			s.now = slices.MaxFunc([]time.Time{s.now, due}, time.Time.Compare)
			s.Pass(s.now)
		}
		s.now = next
	}
	return s.steps - before
}

// age lets time pass without plans.
func (s *searched) age(d time.Duration) { s.now = s.now.Add(d) }

// addPod adds a pending pod that needs a node of its own.
func (s *searched) addPod() {
	id := fmt.Sprint("new", len(s.rollUp.Needs))
	s.rollUp.Needs = append(slices.Clip(s.rollUp.Needs), podneeds.Need{ID: id, Count: 1, Pending: 1, Profile: podneeds.Profile{Resources: capacity.Resources{"cpu": 90_000}}})
}

func TestTheSearchOfALargeClusterTakesAStepEachMinute(t *testing.T) {
	s := newSearched(true)
	for minute := range 2 {
		if got := s.run(time.Minute + time.Second); got != 1 || s.last.SearchContinues != (minute == 0) {
			t.Errorf("%d steps in minute %d after the first one, and the search continues: %t", got, minute+1, s.last.SearchContinues)
		}
	}
}

func TestTheSearchRestsWhileNothingChanges(t *testing.T) {
	for change, test := range map[string]struct {
		apply func(*searched)
		steps int
	}{
		"none":         {func(*searched) {}, 0},
		"a day passes": {func(s *searched) { s.age(longestSaving) }, 3},
		"a pod ends": {func(s *searched) {
			s.rollUp.Needs = slices.Clone(s.rollUp.Needs)
			s.rollUp.Standing = maps.Clone(s.rollUp.Standing)
			s.rollUp.Needs[1].Count--
			s.rollUp.Standing["m0"] = maps.Clone(s.rollUp.Standing["m0"])
			delete(s.rollUp.Standing["m0"], "s1")
		}, 3},
		"a price changes": {func(s *searched) {
			s.offering.Cost++
			s.SetOfferings(s.now, []provider.Offering{{Offering: s.offering}})
		}, 3},
	} {
		t.Run(change, func(t *testing.T) {
			s := newSearched(true)
			s.run(6 * time.Minute)
			s.age(longestSaving)
			if got := s.run(5 * time.Minute); got != 3 {
				t.Fatalf("the round has %d steps, want 3", got)
			}
			s.run(mergePeriod)
			test.apply(s)
			if got := s.run(time.Hour); got != test.steps {
				t.Errorf("%d steps in the next hour, want %d", got, test.steps)
			}
		})
	}
}

func TestNewPodsComeBeforeAStep(t *testing.T) {
	s := newSearched(true)
	s.age(2 * time.Minute)
	s.addPod()
	if steps := s.run(time.Second / 2); steps != 0 || len(s.last.Launches) != 1 {
		t.Errorf("%d steps and %d launches, want only the launch", steps, len(s.last.Launches))
	}
	if steps := s.run(2 * time.Second); steps != 1 {
		t.Errorf("%d steps after the launch, want 1", steps)
	}
}

func TestASteadyFlowOfNewPodsDoesNotPreventSteps(t *testing.T) {
	s := newSearched(true)
	steps := 0
	for range 20 {
		s.age(20 * time.Second)
		s.addPod()
		steps += s.run(time.Second / 2)
	}
	if steps != 2 {
		t.Errorf("%d steps in seven minutes in which each plan has new pods, want 2", steps)
	}
}

func TestALargeClusterThatIsThirtyPercentEmptyIsConsolidated(t *testing.T) {
	s := newSearched(false)
	s.age(longestSaving)
	s.run(2 * time.Minute)
	feed := s.Feed(s.now, "east")
	leaving := s.clusters["east"].machines.Count(func(m *machine.Machine) bool { return m.Assignment.Leaving })
	if len(feed.Reclaims) == 0 || leaving < searchedMachines/5 {
		t.Errorf("%d of %d machines are leaving, with the instructions %v; want at least a fifth", leaving, searchedMachines, feed.Reclaims)
	}
}

func TestThePauseBetweenStepsGrowsWithTheCluster(t *testing.T) {
	var p scaledown.SearchThrottle
	for _, test := range []struct {
		settled, saves bool
		want           time.Duration
	}{{true, false, 225 * time.Second}, {true, true, 0}, {false, false, 0}} {
		in := loaded(5000, test.settled)
		p.Begin(in, true)
		p.Record(epoch, in, &plan.Plan{Searched: true, FoundSavings: test.saves})
		if got := p.Pause(); got != test.want {
			t.Errorf("%+v: the pause is %s", test, got)
		}
	}
}

func TestARequestWithoutPodsComesBeforeAStep(t *testing.T) {
	s := newSearched(true)
	s.age(2 * time.Minute)
	s.addPod()
	s.rollUp.Needs[len(s.rollUp.Needs)-1].Pending = 0
	if steps := s.run(time.Second / 2); steps != 0 || len(s.last.Launches) != 1 {
		t.Errorf("%d steps and %d launches, want only the launch", steps, len(s.last.Launches))
	}
}

// beginStep makes the passes that are due until one takes a step, and returns the input of that plan.
func (s *searched) beginStep() *plan.Cluster {
	for {
		s.now = slices.MaxFunc([]time.Time{s.now, s.PassDue()}, time.Time.Compare)
		s.send(s.now, new(s.rollUp))
		b, _ := s.Begin(s.now)
		if len(b.Clusters) > 0 && !b.Clusters[0].Search.Skip {
			return b.Clusters[0]
		}
		s.Finish(s.now, b, plan.Fleet(b.Offerings, b.Clusters))
	}
}

func TestAPodThatArrivesDuringAStepGetsItsLaunchFirst(t *testing.T) {
	s := newSearched(true)
	e := s.Engine
	step := s.beginStep()
	s.changePods("m0", 1)
	s.send(s.now, new(s.rollUp))
	if !e.IsPlanCancellable(step) {
		t.Fatal("the step does not yield, or a routine change has ended it")
	}
	s.addPod()
	if steps := s.run(time.Second / 2); e.AwaitsPlan(step) || steps != 0 || len(s.last.Launches) != 1 {
		t.Errorf("the step is awaited: %t; %d steps and %d launches follow, want only the launch", e.AwaitsPlan(step), steps, len(s.last.Launches))
	}
	if steps := s.run(2 * time.Second); steps != 1 {
		t.Errorf("%d steps after the launch, want the one that has given way", steps)
	}
}

func TestAStepThatHasGivenWayForTwoMinutesIsFinished(t *testing.T) {
	s := newSearched(true)
	e := s.Engine
	s.beginStep()
	s.age(2 * time.Minute)
	s.addPod()
	step := s.beginStep()
	s.addPod()
	s.send(s.now, new(s.rollUp))
	if e.IsPlanCancellable(step) || !e.AwaitsPlan(step) {
		t.Error("the step has given way again")
	}
}

func TestAChangedNodePoolEndsARest(t *testing.T) {
	s := newSearched(false)
	offer := func(onlyEmpty bool) {
		s.SetOfferings(s.now, []provider.Offering{{Offering: s.offering, NodeGroup: &provider.NodeGroup{Name: "pool", OnlyEmpty: onlyEmpty}}})
	}
	offer(true)
	s.run(5 * time.Minute)
	for range 2 {
		s.age(longestSaving)
		s.run(15 * time.Minute)
	}
	offer(false)
	s.run(5 * time.Minute)
	if s.clusters["east"].machines.Count(func(m *machine.Machine) bool { return m.Assignment.Leaving }) == 0 {
		t.Error("no machine leaves")
	}
}

// loaded returns the input of a plan with 30 loads on each machine.
func loaded(machines int, settled bool) *plan.Cluster {
	pods := map[string]int32{}
	for i := range 30 {
		pods[fmt.Sprint(i)] = 1
	}
	return &plan.Cluster{Search: &plan.SearchOptions{}, Machines: slices.Repeat([]plan.Machine{{Settled: settled, Assignment: plan.Assignment{Pods: pods}}}, machines)}
}

func TestARoundHasFourStepsUnlessTheyWouldBeVerySmallOrLarge(t *testing.T) {
	for machines, want := range map[int]int{300: 1, 1000: 3, 2000: 4, 5000: 4, 10_000: 6} {
		var p scaledown.SearchThrottle
		size := p.Begin(loaded(machines, true), false)
		if got := (30*machines + size - 1) / size; got != want {
			t.Errorf("%d machines take %d steps of %d loads, want %d", machines, got, size, want)
		}
	}
}

func TestTheStepsOfAFleetTakeTurns(t *testing.T) {
	schedule := &scaledown.Schedule{Cores: 2}
	in := loaded(5000, true)
	var last scaledown.SearchThrottle
	var at time.Time
	for i := range 200 {
		last = scaledown.NewSearchThrottle(schedule)
		last.Begin(in, true)
		at = last.WaitsUntil(epoch, &plan.Cluster{Search: in.Search}, nil, false)
		if want := max(time.Second, time.Duration(i)*1200*time.Millisecond); at.Sub(epoch) != want {
			t.Fatalf("the step of cluster %d is taken after %s, want %s", i, at.Sub(epoch), want)
		}
	}
	moving := scaledown.NewSearchThrottle(schedule)
	moving.Begin(in, true)
	if got := moving.WaitsUntil(epoch, &plan.Cluster{Search: in.Search, Consolidate: true}, nil, false); got.Sub(epoch) != time.Second {
		t.Errorf("a step that moves pods is taken after %s, want 1s", got.Sub(epoch))
	}
	// The wait for other clusters is no reason to let a launch wait.
	pod := at.Add(-30 * time.Second)
	if got := last.WaitsUntil(pod, in, nil, true); !got.Equal(at) || !last.MayWait(at.Add(time.Minute)) {
		t.Errorf("after a new pod the step is taken at %s, want at %s, and it has to yield", got, at)
	}
}

func TestAStepGivesWayToAnOverloadForAQuarterOfAnHour(t *testing.T) {
	for late, want := range map[time.Duration]time.Duration{100 * time.Millisecond: time.Second, time.Second: 15 * time.Minute} {
		schedule := &scaledown.Schedule{Cores: 2}
		in := loaded(400, true)
		p := scaledown.NewSearchThrottle(schedule)
		now := epoch
		p.Begin(in, true)
		for at := p.WaitsUntil(now, in, nil, false); at.After(now); at = p.WaitsUntil(now, in, nil, false) {
			now = at
			schedule.PassBegins(now, now.Add(-late))
		}
		if got := now.Sub(epoch); got < want || got > want+10*time.Second {
			t.Errorf("each pass is late by %s: the step is taken after %s, want %s", late, got, want)
		}
	}
}

func TestStepsThatMovePodsDoNotPutOffTheOthers(t *testing.T) {
	schedule := &scaledown.Schedule{Cores: 2}
	in := loaded(5000, true)
	waitsUntil := func(moves bool) time.Time {
		p := scaledown.NewSearchThrottle(schedule)
		p.Begin(in, true)
		return p.WaitsUntil(epoch, &plan.Cluster{Search: in.Search, Consolidate: moves}, nil, false)
	}
	for range 100 {
		waitsUntil(true)
	}
	if got := waitsUntil(false).Sub(epoch); got != time.Second {
		t.Errorf("a step that only searches is taken after %s, want 1s", got)
	}
}
