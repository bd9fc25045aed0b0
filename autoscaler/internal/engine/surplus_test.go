package engine

import (
	"slices"
	"testing"

	"github.com/drover-sh/drover/capacity/plan"
)

func TestPoolsWithRefusedDrainsGetTheBudgetLast(t *testing.T) {
	s := surplus{machines: &machines{machineIndex: machineIndex{byID: map[string]*machine{}}}}
	for id, refusals := range map[string]int{"a": 2, "b": 1, "c1": 3, "c2": 0} {
		m := &machine{}
		m.refusals = refusals
		s.machines.byID[id] = m
	}
	a, b, c := pool{"m", "a"}, pool{"m", "b"}, pool{"m", "c"}
	got := s.refusedLast(map[pool]plan.ReclaimSet{a: {Surplus: []string{"a"}}, b: {Surplus: []string{"b"}}, c: {Surplus: []string{"c1", "c2"}}})
	if want := []pool{c, b, a}; !slices.Equal(got, want) {
		t.Errorf("the order is %v, want %v", got, want)
	}
}
