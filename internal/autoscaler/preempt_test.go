package autoscaler

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// nodes returns a need for whole nodes of four cores. gang: all of them or none.
func nodes(priority, count int32, gang bool) podneeds.Need {
	n := cpuNeed(4, count)
	n.Profile.Priority = priority
	if gang {
		n.Profile.Group = &podneeds.Group{Name: "training", MinCount: count}
	}
	n.ID = n.Profile.ID()
	return n
}

// pass plans for the clusters that are due.
func (w *world) pass() {
	w.turn()
	w.clock.Step(w.policy.PassDebounce)
	w.turn()
}

// A cluster with pods of lower priority uses all eight nodes. Then another cluster needs some.
func TestPreemption(t *testing.T) {
	active := func(n int) map[machine.State]int {
		if n == 0 {
			return map[machine.State]int{}
		}
		return map[machine.State]int{machine.Active: n}
	}
	for _, test := range []struct {
		rule        string
		off         bool
		budgets     []configv1alpha1.DisruptionBudget
		refuse      bool
		asks        podneeds.Need
		batch, gets int
	}{
		{rule: "single pods", asks: nodes(1000, 3, false), batch: 5, gets: 3},
		{rule: "a gang", asks: nodes(1000, 6, true), batch: 2, gets: 6},
		{rule: "a gang that would not get enough takes nothing", asks: nodes(1000, 9, true), batch: 8},
		{rule: "an equal priority takes nothing", asks: nodes(0, 3, false), batch: 8},
		{rule: "without the option nothing is taken", off: true, asks: nodes(1000, 3, false), batch: 8},
		{rule: "a budget of none", budgets: []configv1alpha1.DisruptionBudget{{Nodes: intstr.FromInt32(0)}}, asks: nodes(1000, 3, false), batch: 8},
		{rule: "nodes that their cluster cannot drain stay", refuse: true, asks: nodes(1000, 3, false), batch: 8},
	} {
		t.Run(test.rule, func(t *testing.T) {
			policy := testPolicy()
			policy.Preemption = !test.off
			policy.DisruptionBudgets = test.budgets
			w := newWorld(t, policy, offering("cpu-4", 4, 1, map[string]int32{"a": 8}))
			w.demand("batch", nodes(0, 12, false))
			w.advance(2 * time.Minute)
			w.want("batch", active(8))
			if test.refuse {
				w.operator("batch").refuse = func(string) string { return "a budget allows no eviction" }
			}
			w.demand("shop", test.asks)
			w.advance(5 * time.Minute)
			w.want("batch", active(test.batch))
			w.want("shop", active(test.gets))
			reason := fmt.Sprint(w.feed("batch").Verdicts)
			if taken := strings.Contains(reason, "higher priority"); taken != (test.gets > 0) {
				t.Errorf("the verdict names the cause: %v, want %v: %s", taken, test.gets > 0, reason)
			}
			before := len(w.notes)
			w.advance(6 * time.Minute)
			if after := w.notes[before:]; !test.refuse && len(after) > 0 {
				t.Errorf("later things happen that change nothing:\n%s", strings.Join(after, "\n"))
			}
		})
	}
}

// Machines whose pods have the lowest priority are taken first, and among these the ones that are not launched yet.
func TestPreemptionSelectsTheLowestPriority(t *testing.T) {
	policy := testPolicy()
	policy.Preemption = true
	w := newWorld(t, policy, offering("cpu-4", 4, 1, map[string]int32{"a": 6}))
	w.demand("middle", nodes(10, 2, false))
	w.demand("low", nodes(-10, 2, false))
	w.advance(5 * time.Minute)
	w.demand("low", nodes(-10, 4, false))
	w.pass()
	w.want("low", map[machine.State]int{machine.Active: 2, machine.Requested: 2})
	w.demand("shop", nodes(1000, 3, false))
	w.pass() // it is short
	w.pass() // it asks for machines of others
	w.want("low", map[machine.State]int{machine.Active: 2, machine.Terminating: 2})
	w.advance(5 * time.Minute)
	w.want("middle", map[machine.State]int{machine.Active: 2})
	w.want("low", map[machine.State]int{machine.Active: 1})
	w.want("shop", map[machine.State]int{machine.Active: 3})
	if n := len(w.operator("low").drainedAt); n != 1 {
		t.Errorf("%d nodes were drained, want 1", n)
	}
}

// preempting returns a world in which the cluster batch has to give up its two machines, one in each domain, for shop.
func preempting(t *testing.T) *world {
	policy := testPolicy()
	policy.Preemption = true
	w := newWorld(t, policy, offering("cpu-4", 4, 1, map[string]int32{"a": 1, "b": 1}))
	w.demand("batch", nodes(0, 2, false))
	w.advance(2 * time.Minute)
	w.demand("shop", nodes(1000, 2, false))
	w.pass()
	w.pass()
	if asked := w.feed("batch").Reclaims; len(asked) != 2 {
		t.Fatalf("batch is asked for %v, want a machine in each domain", asked)
	}
	return w
}

// Preemption is disabled while a cluster claims machines of another one.
func TestDisablingPreemption(t *testing.T) {
	w := preempting(t)
	policy := testPolicy()
	w.runner.SetPolicy(policy)
	w.pass()
	if asked := w.feed("batch").Reclaims; len(asked) > 0 {
		t.Errorf("batch is still asked for %v", asked)
	}
}

// A cluster claims two machines of another one. Before it gets any, it does not need them any more, and one of them is gone.
func TestPreemptionIsCancelled(t *testing.T) {
	w := preempting(t)
	gone := w.feed("batch").Reclaims[1].Candidates[0]
	w.demand("shop")
	w.report(w.operator("batch"), rollups.Observation{ID: gone, State: rollups.ObservedGone})
	w.pass()
	if left := w.feed("batch").Reclaims; len(left) > 0 {
		t.Errorf("batch is still asked for %v", left)
	}
}

// A cluster claims no machines of others for pods that can use the place of a machine it gives back itself.
func TestPreemptionWaitsForOwnMachines(t *testing.T) {
	policy := testPolicy()
	policy.Preemption = true
	w := newWorld(t, policy, offering("cpu-4", 4, 1, map[string]int32{"a": 2}))
	w.demand("batch", nodes(0, 1, false))
	w.demand("shop", nodes(1000, 1, false))
	w.advance(2 * time.Minute)
	for _, m := range w.cloud.Machines() {
		if m.Cluster == "shop" {
			w.report(w.operator("shop"), rollups.Observation{ID: m.ID, State: rollups.ObservedGone})
		}
	}
	w.pass()
	w.pass()
	w.want("shop", map[machine.State]int{machine.Terminating: 1})
	if asked := w.feed("batch").Reclaims; len(asked) > 0 {
		t.Errorf("batch is asked for %v", asked)
	}
}

func TestAPreemptionIsNoSignOfFlapping(t *testing.T) {
	policy := guaranteeing(true, nil)
	policy.CollapseHold = 0
	w := newWorld(t, policy, cpu4(byZone{"a": 1}))
	w.demand("low", nodes(0, 1, false))
	w.advance(time.Minute)
	w.demand("urgent", nodes(1, 1, false))
	w.advance(time.Minute)
	w.wantActive("low", 0)
	w.demand("urgent")
	w.advance(2 * time.Minute)
	w.wantActive("low", 1)
	w.demand("low")
	w.advance(policy.ConsolidationDelay + 10*time.Second)
	w.wantActive("low", 0)
}
