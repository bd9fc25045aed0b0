package autoscaler

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/plan"
)

const efa = "vpc.amazonaws.com/efa"

func spot(name string, cores int64, cost float64) provider.Offering {
	o := offering(name, cores, 9, map[string]int32{"a": 5})
	o.Spot = true
	o.Interchangeable = "spot"
	o.Domains[0].Cost = cost
	o.Labels["team"] = "any"
	o.Choices = []capacity.Requirement{{Key: "team", Operator: capacity.OperatorExists}}
	o.Allocatable[efa] = 1
	o.OnRequest = []corev1.ResourceName{efa}
	return o
}

// lastInput restarts the autoscaler. The result always has the last input of the planner.
func (w *world) lastInput() *plan.Cluster {
	last := &plan.Cluster{}
	w.plan = func(offerings []capacity.Offering, clusters []*plan.Cluster) []plan.Plan {
		*last = *clusters[0]
		return plan.Fleet(offerings, clusters)
	}
	w.start()
	return last
}

func TestAMachineTakesOnTheOfferingThatWasLaunched(t *testing.T) {
	type result struct {
		Offering, InstanceType, Team string
		Allocatable                  capacity.Resources
		Cost                         float64
		PlannedStock, OtherStock     int32
	}
	for _, byEvent := range []bool{true, false} {
		w := newWorld(t, testPolicy(), spot("planned", 8, 1), spot("other", 9, 1.02))
		e := w.edit()
		in := w.lastInput()
		need := cpuNeed(8, 1)
		need.Profile.Requirements = labelIs("team", "red")
		need.ID = need.Profile.ID()
		w.operator("east").joins = func(string) bool { return false }
		w.demand("east", need)
		w.advance(2 * time.Second)
		w.wantLaunches(1)
		request := w.cloud.Machines()[0]
		if request.Labels["team"] != "red" || !slices.Equal(request.Alternatives, []string{"other"}) {
			t.Fatalf("the request is %+v", request)
		}
		e.instance = func(i *provider.Instance) bool { i.Offering = "other"; return true }
		if byEvent {
			w.runner.Event(provider.Event{Type: provider.Launched, Ref: request.Ref, Offering: "other"})
		} else {
			w.inventoryChanged()
		}
		w.advance(time.Second)
		m := in.Machines[0]
		stock := w.engine().Stock()
		got := result{
			Offering:     m.Offering,
			InstanceType: m.Labels[corev1.LabelInstanceTypeStable],
			Team:         m.Labels["team"],
			Allocatable:  m.Allocatable,
			Cost:         m.Cost,
			PlannedStock: stock[0].Domains[0].Available,
			OtherStock:   stock[1].Domains[0].Available,
		}
		want := result{
			Offering:     "other",
			InstanceType: "other",
			Team:         "red",
			Allocatable:  capacity.Resources{corev1.ResourceCPU: 9000, corev1.ResourcePods: 110},
			Cost:         1.02,
			PlannedStock: 5,
			OtherStock:   4,
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("by event %t (-want +got):\n%s", byEvent, diff)
		}
	}
}

func TestAResourceOnRequestIsLaunchedOnlyForItsPods(t *testing.T) {
	for amount := range int64(2) {
		w := newWorld(t, testPolicy(), spot("spot", 8, 1))
		need := cpuNeed(8, 1)
		need.Profile.Resources[efa] = amount
		need.Profile = need.Profile.Canonical()
		need.ID = need.Profile.ID()
		w.demand("east", need)
		w.advance(time.Second)
		if w.cloud.Machines()[0].Allocatable[efa] != amount {
			t.Errorf("a pod requests %d, and the request is %+v", amount, w.cloud.Machines()[0])
		}
	}
}

func TestAMachineOnItsWayHasRoomForAResourceThatNeedsNoRequest(t *testing.T) {
	for launches, alsoUnrequested := range map[int][]corev1.ResourceName{1: {efa}, 2: nil} {
		o := spot("spot", 8, 1)
		first := cpuNeed(4, 1)
		second := cpuNeed(3, 1)
		o.AlsoUnrequested = alsoUnrequested
		second.Profile.Resources[efa] = 1
		second.ID = second.Profile.ID()
		w := newWorld(t, testPolicy(), o)
		w.operator("east").joins = func(string) bool { return false }
		w.demand("east", first)
		w.advance(time.Second)
		w.demand("east", first, second)
		w.advance(time.Second)
		w.wantLaunches(launches)
		feed := w.feed("east")
		for _, m := range feed.Machines {
			if _, awaited := feed.Shapes[m.Shape].Resources[efa]; awaited != (m.Plan[second.ID] > 0) {
				t.Errorf("%d launches: the plan of a machine is %v, and its shape %v", launches, m.Plan, feed.Shapes[m.Shape])
			}
		}
	}
}

func TestOnlySpotMachinesFollowPricesAndAvoidInterruptions(t *testing.T) {
	type result struct {
		Cost                        float64
		AvoidedAtOnce, AvoidedLater map[string][]string
	}
	for isSpot, want := range map[bool]result{
		true:  {Cost: 2, AvoidedAtOnce: map[string][]string{"m": {"a"}}},
		false: {Cost: 1},
	} {
		before := spot("m", 16, 1)
		after := spot("m", 16, 2)
		before.Spot = isSpot
		after.Spot = isSpot
		w := newWorld(t, testPolicy(), before)
		in := w.lastInput()
		w.active("east", 1)
		w.cloud.SetOfferings(after)
		w.advance(time.Second)
		got := result{Cost: in.Machines[0].Cost}
		w.cloud.Interrupt(w.existing()[0])
		w.advance(time.Second)
		got.AvoidedAtOnce = in.Avoided
		w.clock.Step(30 * time.Minute)
		w.advance(time.Second)
		got.AvoidedLater = in.Avoided
		if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("spot %t (-want +got):\n%s", isSpot, diff)
		}
	}
}

func TestSlowNodesAreNotLaunchedAgainAndAgain(t *testing.T) {
	for name, c := range map[string]struct {
		// The times since the launch, in seconds. The deadline is 10.
		registered, ready time.Duration
		launches          int
	}{
		"slow to register":   {15, 15, 1},
		"slow to be Ready":   {2, 35, 1},
		"slower than usual":  {30, 30, 2},
		"it never registers": {999, 999, 2},
	} {
		t.Run(name, func(t *testing.T) {
			policy := testPolicy()
			policy.RegistrationDeadline = 10 * time.Second
			unknown := small(9)
			unknown.ProvisioningTime = 0
			w := newWorld(t, policy, unknown)
			w.operator("east").joins = func(id string) bool {
				machines := w.cloud.Machines()
				age := w.clock.Since(machines[len(machines)-1].RequestedAt) / time.Second
				if age >= c.registered {
					w.report(w.operator("east"), rollups.Observation{ID: id, State: rollups.ObservedRegistered})
				}
				return age >= c.ready
			}
			w.demand("east", cpuNeed(10, 1))
			w.advance(3 * time.Minute)
			w.wantLaunches(c.launches)
			if (w.states("east")[machine.Active] == 1) != (c.ready < 999) {
				t.Errorf("the machines are %v", w.states("east"))
			}
		})
	}
}

// The provider refuses 20 of 50 machines at once, and reports the others after 30 seconds.
func TestARefusedLaunchLeavesTheMachinesThatAreStarting(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	starting := true
	refused := 0
	w.edit().instance = func(i *provider.Instance) bool { i.Launched = i.Launched && !starting; return true }
	w.cloud.Events = func(e provider.Event) int {
		if e.Type == provider.Launched {
			return 0
		}
		return 1
	}
	w.cloud.Fail = func(r provider.Request) string {
		if r.ID <= "small-0000000030" {
			return ""
		}
		refused++
		return "the quota is used up"
	}
	w.demand("east", cpuNeed(10, 50))
	w.advance(30 * time.Second)
	starting = false
	w.advance(2 * time.Minute)
	if w.states("east")[machine.Active] != 30 || refused > 26 {
		t.Errorf("the machines %v after %d refusals, want 30 Active, and one refusal after each pause", w.states("east"), refused)
	}
}

func TestAQuotaIsNotTriedPoolByPool(t *testing.T) {
	offerings := []provider.Offering{offering("outside", 16, 9, map[string]int32{"a": 1})}
	for i := range 60 {
		o := offering(fmt.Sprint("type-", i), 16<<(i%3), 1+float64(i)/100, map[string]int32{"a": 99, "b": 99, "c": 99})
		o.Labels["quota"] = "standard"
		offerings = append(offerings, o)
	}
	w := newWorld(t, testPolicy(), offerings...)
	w.cloud.Provider().Connect(func(e provider.Event) {
		e.Quota = &provider.Quota{Requirements: labelIs("quota", "standard")}
		w.runner.Event(e)
	})
	left := int64(16_000)
	refused := 0
	w.cloud.Fail = func(r provider.Request) string {
		if r.Offering == "outside" {
			return ""
		}
		if r.Allocatable["cpu"] > left {
			refused++
			return "VcpuLimitExceeded"
		}
		left -= r.Allocatable["cpu"]
		return ""
	}
	w.demand("east", cpuNeed(16, 8))
	w.advance(time.Minute)
	if v := w.feed("east").Verdicts[0]; refused > 10 || v.Met != 2 || !strings.Contains(v.Reason, "a quota of the provider is used up") {
		t.Errorf("%d refusals and the verdict %v, want at most 10, a small machine within the quota and one outside", refused, v)
	}
	left = 1_000_000
	w.advance(3 * time.Minute)
	if w.feed("east").Verdicts[0].Met != 8 {
		t.Errorf("after the quota was raised: %v", w.feed("east").Verdicts)
	}
}

// A maintenance may be announced weeks ahead, and the provider waits for a protected job.
func TestAMachineThatTheProviderDrainsIsOnlyReplaced(t *testing.T) {
	w := newWorld(t, testPolicy(), small(9))
	w.edit().instance = func(i *provider.Instance) bool { i.Draining = i.Interrupted; return true }
	w.active("east", 1)
	w.operator("east").refuse = func(string) string {
		if w.feed("east").Reclaims[0].Forced {
			return ""
		}
		return "a pod carries karpenter.sh/do-not-disrupt"
	}
	w.cloud.Interrupt(w.existing()[0])
	for range 2 {
		w.advance(2 * time.Minute)
		w.want("east", states{machine.Active: 2})
		w.start()
	}
}
