package engine

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/drover-sh/drover/capacity"
)

// changePods adds pods to the service s1. With a machine, the survey shows them there.
func (s *searched) changePods(machine string, pods int32) {
	s.rollUp.Needs, s.rollUp.Standing = slices.Clone(s.rollUp.Needs), maps.Clone(s.rollUp.Standing)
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
	add := func(n capacity.Need) func(*searched) {
		return func(s *searched) { s.rollUp.Needs = append(slices.Clip(s.rollUp.Needs), n) }
	}
	for name, test := range map[string]struct {
		before, change func(*searched)
		waits          bool
	}{
		"a pod starts": {nothing, starts, true},
		"a pod ends":   {nothing, func(s *searched) { s.changePods("m0", -1) }, true},
		"a pod starts beside one that fits nowhere": {
			add(capacity.Need{ID: "huge", Count: 1, Pending: 1, Profile: capacity.Profile{Resources: capacity.Resources{"cpu": 999_000}}}), starts, true},
		"a pod starts while another waits for its node": {(*searched).addPod, starts, false},
		"a pod starts in a cluster with headroom":       {add(capacity.Need{ID: "room", Count: 1, Headroom: 1}), starts, false},
		"a pod starts while a request has a place":      {add(capacity.Need{ID: "job", Count: 1}), starts, false},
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
			s.rollUp.Daemons = []capacity.Daemon{{}}
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSearched(true)
			test.before(s)
			s.run(10 * time.Second)
			test.change(s)
			s.RollUp(s.now, new(s.rollUp))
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
	s.RollUp(s.now, new(s.rollUp))
	s.Finish(s.now, b, s.makePlan(b.Offerings, b.Clusters))
	s.run(3 * time.Second)
	if got := s.last.Verdicts[1]; got.Met != searchedMachines+1 {
		t.Errorf("the verdict is %v, want one with the new pod", got)
	}
}
