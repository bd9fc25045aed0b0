package engine

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// changePods adds pods to the service s1. With a machine, the survey shows them there.
func (s *searched) changePods(machine string, pods int32) {
	s.rollUp.Needs = slices.Clone(s.rollUp.Needs)
	s.rollUp.Standing = maps.Clone(s.rollUp.Standing)
	s.rollUp.Needs[1].Count += pods
	if machine != "" {
		s.rollUp.Standing[machine] = maps.Clone(s.rollUp.Standing[machine])
		s.rollUp.Standing[machine]["s1"] += pods
	}
}

func TestOnlyThePlanForARoutineChangeWaits(t *testing.T) {
	const delay = searchedMachines * 5 * time.Millisecond
	starts := func(s *searched) { s.changePods("m0", 1) }
	nothing := func(*searched) {}
	add := func(n podneeds.Need) func(*searched) {
		return func(s *searched) { s.rollUp.Needs = append(slices.Clip(s.rollUp.Needs), n) }
	}
	for name, test := range map[string]struct {
		before, change func(*searched)
		waits          bool
	}{
		"a pod starts": {nothing, starts, true},
		"a pod ends":   {nothing, func(s *searched) { s.changePods("m0", -1) }, true},
		"a pod starts beside one that fits nowhere": {
			add(podneeds.Need{ID: "huge", Count: 1, Pending: 1, Profile: podneeds.Profile{Resources: capacity.Resources{"cpu": 999_000}}}), starts, true},
		"a pod starts while another waits for its node": {(*searched).addPod, starts, false},
		"a pod starts in a cluster with headroom":       {add(podneeds.Need{ID: "room", Count: 1, Headroom: 1}), starts, false},
		"a pod starts while a request has a place":      {add(podneeds.Need{ID: "job", Count: 1}), starts, false},
		"a pod is pending":                              {nothing, (*searched).addPod, false},
		"a request has no pod":                          {nothing, func(s *searched) { s.changePods("", 1) }, false},
		"a pod is pending again": {nothing, func(s *searched) {
			s.changePods("m0", -1)
			s.rollUp.Needs[1].Count++
			s.rollUp.Needs[1].Pending++
		}, false},
		"a Node is gone": {nothing, func(s *searched) {
			starts(s)
			delete(s.rollUp.Standing, "m1")
		}, false},
		"a DaemonSet is added": {nothing, func(s *searched) {
			starts(s)
			s.rollUp.Daemons = []podneeds.Daemon{{}}
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSearched(true)
			test.before(s)
			s.run(10 * time.Second)
			test.change(s)
			s.send(s.now, new(s.rollUp))
			want := s.shared.Policy.PassDebounce
			if test.waits {
				want = delay
			}
			if got := s.PassDue().Sub(s.now); got != want {
				t.Errorf("the plan is due after %s, want %s", got, want)
			}
		})
	}
}

func TestARoutineChangeDuringAPlanGetsTheNextOne(t *testing.T) {
	s := newSearched(true)
	s.run(10 * time.Second)
	s.wakeAll(s.now)
	b, _ := s.Begin(s.now)
	s.changePods("m0", 1)
	s.send(s.now, new(s.rollUp))
	s.Finish(s.now, b, s.makePlan(b.Offerings, b.Clusters))
	s.run(3 * time.Second)
	if got := s.last.Verdicts[1]; got.Met != searchedMachines+1 {
		t.Errorf("the verdict is %v, want one with the new pod", got)
	}
}

// launch adds a pending pod, and returns the machine that is requested for it.
func (s *searched) launch(t *testing.T) *machine.Machine {
	t.Helper()
	s.addPod()
	s.run(10 * time.Second)
	machines := s.clusters["east"].machines.Sorted()
	i := slices.IndexFunc(machines, func(m *machine.Machine) bool { return m.State == machine.Requested })
	if i < 0 {
		t.Fatal("no machine is requested")
	}
	return machines[i]
}

func TestOnlyTheProgressOfALaunchThatNobodyAwaitsSharesAPlan(t *testing.T) {
	launched := func(s *searched, m *machine.Machine) {
		s.Event(s.now, provider.Event{Type: provider.Launched, Ref: m.Ref})
	}
	report := func(state string) func(*searched, *machine.Machine) {
		return func(s *searched, m *machine.Machine) {
			s.Report(s.now, "east", []rollups.Observation{{ID: m.ID, State: state}})
		}
	}
	for name, test := range map[string]struct {
		progress func(*searched, *machine.Machine)
		waits    bool
	}{
		"it is launched":    {launched, true},
		"its Node exists":   {report(rollups.ObservedRegistered), true},
		"its Node is Ready": {report(rollups.ObservedReady), false},
		"its launch fails": {func(s *searched, m *machine.Machine) {
			s.Event(s.now, provider.Event{Type: provider.LaunchFailed, Ref: m.Ref})
		}, false},
		"it is the first after a failure in its pool": {func(s *searched, m *machine.Machine) {
			s.clusters["east"].machines.Backoffs.Fail(s.now.Add(-time.Hour), m, "no stock")
			launched(s, m)
		}, false},
		"other pods are short of nodes": {func(s *searched, m *machine.Machine) {
			s.addPod()
			s.rollUp.Needs[len(s.rollUp.Needs)-1].Profile.Resources["cpu"] = 999_000
			s.run(time.Second)
			launched(s, m)
		}, false},
		"a plan was in progress": {func(s *searched, m *machine.Machine) {
			s.wakeAll(s.now)
			b, _ := s.Begin(s.now)
			launched(s, m)
			s.Finish(s.now, b, s.makePlan(b.Offerings, b.Clusters))
		}, false},
		"it is the first in a failing zone": {func(s *searched, m *machine.Machine) {
			s.clusters["east"].machines.UnhealthyPools.Fail(s.now, m)
			launched(s, m)
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSearched(true)
			test.progress(s, s.launch(t))
			want := s.shared.Policy.PassDebounce
			if test.waits {
				want = (searchedMachines + 1) * 5 * time.Millisecond
			}
			if got := s.PassDue().Sub(s.now); got != want {
				t.Errorf("the plan is due after %s, want %s", got, want)
			}
			if work, _ := s.Ready(s.now); len(work) != 1 || !work[0].Feed || work[0].Record == nil {
				t.Errorf("the work is %v, want the record and the feed at once", work)
			}
		})
	}
}

func TestTheTimerOfANewMachineIsLateOnlyIfNoPodIsPending(t *testing.T) {
	for _, pending := range []bool{false, true} {
		s := newSearched(true)
		s.run(65 * time.Second) // the other machines are settled, and the next step is a minute away
		m := s.launch(t)
		s.Report(s.now, "east", []rollups.Observation{{ID: m.ID, State: rollups.ObservedReady}})
		readyAt := s.now
		need := len(s.rollUp.Needs) - 1
		s.rollUp.Needs = slices.Clone(s.rollUp.Needs)
		s.rollUp.Standing = maps.Clone(s.rollUp.Standing)
		s.rollUp.Standing[m.ID] = nil
		want := s.clusters["east"].demand.SettleTime(m)
		if !pending {
			s.rollUp.Needs[need].Pending = 0
			s.rollUp.Standing[m.ID] = map[string]int32{s.rollUp.Needs[need].ID: 1}
			want = s.shared.Policy.SettleTime + (searchedMachines+1)*5*time.Millisecond
		}
		s.run(3 * time.Second) // with the correction after the binding
		if got := s.PassDue().Sub(readyAt); got != want {
			t.Errorf("a pod is pending: %t; the next plan is due %s after the Node became Ready, want %s", pending, got, want)
		}
	}
}

// The slack of 3,800 machines is 19 s. If it counted from the last binding, each plan would come 1 s after another one.
func TestSteadyBindingsDoNotPreventCorrections(t *testing.T) {
	for name, needs := range map[string][]podneeds.Need{"without headroom": nil, "with headroom": {{ID: "room", Count: 1, Headroom: 1}}} {
		s := newSearchedOf(3800, 2, true)
		s.rollUp.Needs = append(s.rollUp.Needs, needs...)
		s.run(10 * time.Second)
		before := s.corrections
		for range 12 {
			s.changePods("m0", 1)
			s.run(10 * time.Second)
		}
		if got := s.corrections - before; got < 3 {
			t.Errorf("%s: %d plans in two minutes have followed the survey, want at least 3", name, got)
		}
	}
}
