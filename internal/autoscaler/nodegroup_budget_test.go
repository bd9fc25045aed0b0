package autoscaler

import (
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

// memberOf is member for a group and an offering with this name.
func memberOf(name string, g provider.NodeGroup) provider.Offering {
	o := offering(name, 8, 1, map[string]int32{"a": 99})
	g.Name = "NodePool " + name
	g.Requirements = labelIs("pool", name)
	o.Labels["pool"] = name
	o.NodeGroup = &g
	return o
}

// runOn adds running pods that select an offering and fill a machine each. It returns these machines.
func (w *world) runOn(offering string, pods int32) []string {
	o := w.operator("east")
	before := w.existing()
	need := cpuNeed(8, pods)
	need.Profile.Requirements = labelIs(corev1.LabelInstanceTypeStable, offering)
	need.ID = need.Profile.ID()
	w.demand("east", append(o.needs, need)...)
	w.advance(5 * time.Second)
	if o.standing == nil {
		o.standing = map[string]map[string]int32{}
	}
	added := slices.DeleteFunc(w.existing(), func(id string) bool { return slices.Contains(before, id) })
	for _, id := range added {
		o.standing[id] = map[string]int32{need.ID: 1}
	}
	o.needs[len(o.needs)-1].Pending = 0
	w.demand("east", o.needs...)
	return added
}

func (w *world) wantLeft(of []string, want int) {
	w.t.Helper()
	if left := slices.DeleteFunc(w.existing(), func(id string) bool { return !slices.Contains(of, id) }); len(left) != want {
		w.t.Fatalf("%v are left of %v, want %d; last notes:\n%s", left, of, want, strings.Join(w.notes[max(0, len(w.notes)-15):], "\n"))
	}
}

func TestAMachineWhosePodsHaveNoPlaceStopsNoOtherReplacement(t *testing.T) {
	full := memberOf("full", provider.NodeGroup{Limits: capacity.Resources{capacity.ResourceNodes: 20}})
	soldOut := offering("full", 8, 1, map[string]int32{"a": 1})
	soldOut.Labels["pool"] = "roomy"
	for name, c := range map[string]struct {
		full     provider.Offering
		machines int
		maxNodes string
		within   time.Duration
		attempts int
	}{
		"in another group, all at once":   {full, 20, "100%", time.Minute, 20},
		"in another group, one at a time": {full, 20, "1", time.Minute, 1},
		"in the same group":               {soldOut, 1, "1", 11 * time.Minute, 2},
	} {
		t.Run(name, func(t *testing.T) {
			policy := testPolicy()
			policy.MaxReplacements = intstr.Parse(c.maxNodes)
			w := newWorld(t, policy, c.full, memberOf("roomy", budget("1")))
			e := w.edit()
			stuck := w.runOn("full", int32(c.machines))
			others := w.runOn("roomy", 2)
			e.outdate(w, w.existing()...)
			w.advance(c.within)
			w.wantLeft(stuck, c.machines)
			w.wantLeft(others, 0)
			if got := strings.Count(strings.Join(w.notes, "\n"), "no other place"); got != c.attempts {
				t.Errorf("%d replacements were cancelled, want %d", got, c.attempts)
			}
		})
	}
}

func TestAsManyMachinesAreReplacedAsALimitAllows(t *testing.T) {
	p, e := filled(t, 3, member(provider.NodeGroup{Limits: capacity.Resources{capacity.ResourceNodes: 5}}))
	before := p.existing()
	e.outdate(p.world, before...)
	p.run(30 * time.Second)
	p.wantReplaced(before, 2)
	p.run(10 * time.Minute)
	p.wantReplaced(before, 3)
}

func TestARequestedMachineCountsAsItsLargestAlternative(t *testing.T) {
	for name, c := range map[string]struct {
		group  capacity.Resources
		policy configv1alpha1.Limit
	}{
		"node group": {group: capacity.Resources{"cpu": 16_000}},
		"cores":      {policy: configv1alpha1.Limit{Cores: 16}},
		"cost":       {policy: configv1alpha1.Limit{CostPerHour: 2}},
	} {
		t.Run(name, func(t *testing.T) {
			policy := testPolicy()
			planned := spot("planned", 8, 1)
			larger := spot("larger", 12, 1.1)
			policy.Limits = []configv1alpha1.Limit{c.policy}
			planned.NodeGroup = &provider.NodeGroup{Name: "spot", Requirements: labelIs("pool", "spot"), Limits: c.group}
			planned.Labels["pool"] = "spot"
			larger.Labels["pool"] = "spot"
			larger.NodeGroup = planned.NodeGroup
			w := newWorld(t, policy, planned, larger)
			w.cloud.Latency = 20 * time.Second
			for pods := range int32(2) {
				w.demand("east", cpuNeed(8, pods+1))
				w.advance(5 * time.Second)
				w.want("east", states{machine.Requested: 1})
			}
			w.advance(15 * time.Second) // the provider launches the planned offering
			w.want("east", states{machine.Active: 1, machine.Requested: 1})
		})
	}
}

func TestEmptyMachinesGetTheBudgetBeforeOutdatedOnes(t *testing.T) {
	other := offering("other", 8, 1, map[string]int32{"a": 9})
	other.Labels["pool"] = "general"
	w := newWorld(t, testPolicy(), member(budget("1")), other)
	e := w.edit()
	o := w.operator("east")
	outdated := w.runOn("cpu-8", 4)
	empty := w.runOn("other", 1)
	o.slow = true
	o.standing[empty[0]] = map[string]int32{}
	w.demand("east", o.needs[0])
	e.outdate(w, outdated...)
	w.advance(time.Minute)
	w.want("east", states{machine.Active: 5, machine.Reclaiming: 1})
	w.onTurn = func() {
		if len(w.cloud.Launched()) > 6 {
			w.wantLeft(empty, 0)
		}
	}
	o.slow = false
	w.advance(time.Minute)
	w.wantLeft(outdated, 0)
}

func TestAnEmptyOutdatedMachineIsReplacedFirst(t *testing.T) {
	p, e := filled(t, 3, member(budget("1")))
	p.leave(8, 8, 0)
	p.run(2 * time.Second)
	p.o.slow = true
	e.outdate(p.world, p.existing()...)
	p.run(10 * time.Second)
	p.want("east", states{machine.Active: 2, machine.Reclaiming: 1})
	if p.evictions > 0 {
		t.Errorf("%d pods were evicted", p.evictions)
	}
}

func TestAConsolidationLaunchesWithinTheBudgetOfEachGroup(t *testing.T) {
	for name, c := range map[string]struct {
		other provider.NodeGroup
		moves int
	}{"a larger budget": {budget("3"), 1 + 3}, "no budget": {provider.NodeGroup{}, 1 + 4}} {
		t.Run(name, func(t *testing.T) {
			strict := memberOf("a", budget("1"))
			other := memberOf("b", c.other)
			strict.Domains[0].Available = 4
			other.Domains[0].Available = 4
			p, _ := filled(t, 8, strict, other)
			before := p.existing()
			p.o.slow = true
			p.cloud.SetOfferings(strict, other, offering("cheap", 8, 0.3, map[string]int32{"a": 99}))
			p.run(6 * time.Minute)
			p.wantLaunches(8 + c.moves)
			p.o.slow = false
			p.run(8 * time.Minute)
			p.wantReplaced(before, 8)
		})
	}
}
