package engine

import (
	"slices"
	"testing"

	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/lifecycle"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/plan"
)

func TestPoolsWithRefusedDrainsGetTheBudgetLast(t *testing.T) {
	s := surplus{machines: &lifecycle.Machines{Index: machine.Index{ByID: map[string]*machine.Machine{}}}}
	for id, refusals := range map[string]int{"a": 2, "b": 1, "c1": 3, "c2": 0} {
		m := &machine.Machine{}
		m.Pauses.Edit().Refusals = refusals
		s.machines.ByID[id] = m
	}
	a := inventory.Pool{Offering: "m", Domain: "a"}
	b := inventory.Pool{Offering: "m", Domain: "b"}
	c := inventory.Pool{Offering: "m", Domain: "c"}
	got := s.poolsInBudgetOrder(map[inventory.Pool]plan.ReclaimSet{a: {Surplus: []string{"a"}}, b: {Surplus: []string{"b"}}, c: {Surplus: []string{"c1", "c2"}}})
	if want := []inventory.Pool{c, b, a}; !slices.Equal(got, want) {
		t.Errorf("the order is %v, want %v", got, want)
	}
}
