package autoscaler

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

func guaranteeing(preemption bool, guaranteed map[string]int32) scope.Policy {
	policy := testPolicy()
	policy.Preemption = preemption
	for cluster, n := range guaranteed {
		policy.Shares = append(policy.Shares, configv1alpha1.Share{Cluster: cluster, Guaranteed: n})
	}
	return policy
}

func (w *world) wantActive(cluster string, n int) {
	w.t.Helper()
	if n == 0 {
		w.want(cluster, states{})
	} else {
		w.want(cluster, states{machine.Active: n})
	}
}

// onOneAndTwoReplicas runs a test with a world for the clusters that have machines, and one for those that ask later.
func onOneAndTwoReplicas(t *testing.T, rule string, policy scope.Policy, stock int32, test func(t *testing.T, first, later *world)) {
	t.Run(rule, func(t *testing.T) {
		w := newWorld(t, policy, cpu4(byZone{"a": stock}))
		test(t, w, w)
	})
	t.Run(rule+" on another replica", func(t *testing.T) {
		w := newWorld(t, policy, cpu4(byZone{"a": stock}))
		test(t, w, w.second())
	})
}

// The cluster early has all 12 nodes. Then late asks, to which 5 are guaranteed.
func TestPreemptionForAGuarantee(t *testing.T) {
	unplaceable := cpuNeed(64, 1)
	unplaceable.Profile.Priority = 1000
	unplaceable.ID = unplaceable.Profile.ID()
	for _, test := range []struct {
		rule   string
		off    bool
		keeps  int32
		budget string
		asks   []podneeds.Need
		gets   int
	}{
		{rule: "an equal priority gets the guaranteed number", asks: []podneeds.Need{nodes(0, 12, false)}, gets: 5},
		{rule: "not more than it needs", asks: []podneeds.Need{nodes(0, 2, false)}, gets: 2},
		{rule: "the other keeps its own number", keeps: 9, asks: []podneeds.Need{nodes(0, 12, false)}, gets: 3},
		{rule: "a higher priority gets more", asks: []podneeds.Need{nodes(1, 7, false)}, gets: 7},
		{rule: "machines for a higher priority count", asks: []podneeds.Need{nodes(1, 3, false), nodes(0, 9, false)}, gets: 5},
		{rule: "a lower priority gets nothing", asks: []podneeds.Need{nodes(-1, 12, false)}},
		{rule: "beside a pod that fits nowhere", asks: []podneeds.Need{unplaceable, nodes(0, 12, false)}, gets: 5},
		{rule: "a gang", asks: []podneeds.Need{nodes(0, 5, true)}, gets: 5},
		{rule: "a gang within a budget", budget: "10%", asks: []podneeds.Need{nodes(0, 5, true)}, gets: 5},
		{rule: "a gang above the guaranteed number takes nothing", asks: []podneeds.Need{nodes(0, 6, true)}},
		{rule: "a gang for which the other has too few takes nothing", keeps: 9, asks: []podneeds.Need{nodes(0, 4, true)}},
		{rule: "a budget of none", budget: "0%", asks: []podneeds.Need{nodes(0, 12, false)}},
		{rule: "without preemption", off: true, asks: []podneeds.Need{nodes(0, 12, false)}},
	} {
		policy := guaranteeing(!test.off, map[string]int32{"late": 5, "early": test.keeps})
		if test.budget != "" {
			policy.DisruptionBudgets = []configv1alpha1.DisruptionBudget{{Nodes: intstr.FromString(test.budget)}}
		}
		onOneAndTwoReplicas(t, test.rule, policy, 12, func(t *testing.T, w, later *world) {
			w.demand("early", nodes(0, 15, false))
			w.advance(10 * time.Second)
			later.demand("late", test.asks...)
			w.advance(3 * time.Minute)
			w.wantActive("early", 12-test.gets)
			later.wantActive("late", test.gets)
			if drained, launched := len(w.operator("early").drainedAt), len(w.cloud.Launched()); drained != test.gets || launched != 12+test.gets {
				t.Errorf("%d machines were drained and %d launched, want %d and %d", drained, launched, test.gets, 12+test.gets)
			}
		})
	}
}

func TestTheVerdictNamesTheGuarantee(t *testing.T) {
	w := newWorld(t, guaranteeing(true, map[string]int32{"late": 1}), cpu4(byZone{"a": 2}))
	w.demand("early", nodes(0, 2, false))
	w.advance(2 * time.Minute)
	w.demand("late", nodes(0, 2, false))
	w.advance(time.Minute)
	if reason := w.feed("early").Verdicts[0].Reason; !strings.Contains(reason, "fewer than are guaranteed") || strings.Contains(reason, "late") {
		t.Errorf("the reason is %q, want the guarantee, and not the cluster", reason)
	}
}

func TestAGuaranteeIsTakenFromTheLargestClusters(t *testing.T) {
	w := newWorld(t, guaranteeing(true, map[string]int32{"late": 6}), cpu4(byZone{"a": 16}))
	other := w.second()
	w.demand("large", nodes(0, 9, false))
	w.demand("small", nodes(0, 1, false))
	other.demand("medium", nodes(0, 6, false))
	w.advance(2 * time.Minute)
	other.demand("late", nodes(0, 9, false))
	w.advance(5 * time.Minute)
	w.wantActive("large", 4)
	w.wantActive("small", 1)
	other.wantActive("medium", 5)
	other.wantActive("late", 6)
	if got := len(w.cloud.Launched()); got != 22 {
		t.Errorf("%d machines were launched, want 16 and 6 more", got)
	}
}

func TestAGuaranteeSurvivesARestartDuringTheDrains(t *testing.T) {
	w := newWorld(t, guaranteeing(true, map[string]int32{"late": 5}), cpu4(byZone{"a": 12}))
	w.demand("early", nodes(0, 12, false))
	w.advance(2 * time.Minute)
	w.operator("early").slow = true
	w.demand("late", nodes(0, 12, false))
	w.advance(10 * time.Second)
	w.want("early", states{machine.Active: 7, machine.Reclaiming: 5})
	w.start()
	w.operator("early").slow = false
	w.advance(5 * time.Minute)
	w.wantActive("early", 7)
	w.wantActive("late", 5)
}

// The other cluster can drain only 2 of its machines. A gang of 5 must not cause evictions or launches again and again.
func TestAGangThatCannotGetItsGuaranteeTriesLessOften(t *testing.T) {
	w := newWorld(t, guaranteeing(true, map[string]int32{"late": 5}), cpu4(byZone{"a": 6}))
	w.demand("early", nodes(0, 6, false))
	w.advance(time.Minute)
	protected := w.cloud.Launched()[2:]
	w.operator("early").refuse = func(id string) string {
		if slices.Contains(protected, id) {
			return "a pod is protected"
		}
		return ""
	}
	w.demand("late", nodes(0, 5, true))
	w.advance(25 * time.Minute)
	w.wantActive("late", 0)
	if drained, launched := len(w.operator("early").drainedAt), len(w.cloud.Launched())-6; drained > 2 || launched > 8 {
		t.Errorf("%d machines were drained and %d launched, want at most 2 and 8", drained, launched)
	}
	protected = nil
	w.advance(10 * time.Minute)
	w.wantActive("late", 5)
}

func TestMachinesOfAReservationAreNotPreempted(t *testing.T) {
	w := fleetOf(t, guaranteeing(true, map[string]int32{"west": 4}), cpu4(byZone{"a": 4}))
	w.reserve("east", "job", byZone{"a": 3}, nil)
	w.demand("east", nodes(0, 4, false))
	w.pass()
	w.demand("west", nodes(1000, 4, false))
	w.advance(20 * time.Second)
	if n := w.states("east"); n[machine.Requested]+n[machine.Launched]+n[machine.Active] != 3 {
		t.Errorf("east has %v, want the 3 reserved machines:\n%s", n, strings.Join(w.notes, "\n"))
	}
}

// A cluster releases 6 machines one by one. The cluster rich has waited longest and has 4, and poor has none.
func TestFreeMachinesGoToTheClusterFurthestBelowItsShare(t *testing.T) {
	release := func(w, later *world, poor ...podneeds.Need) {
		w.demand("holder", nodes(0, 12, false))
		w.advance(10 * time.Second)
		w.demand("rich", nodes(0, 20, false))
		w.advance(10 * time.Second)
		later.demand("poor", poor...)
		for n := int32(11); n >= 6; n-- {
			w.advance(25 * time.Second)
			w.demand("holder", nodes(0, n, false))
		}
		w.advance(time.Minute)
	}
	for _, test := range []struct {
		rule       string
		guaranteed int32
		asks       podneeds.Need
		gets       int
	}{
		{"equal shares", 0, nodes(0, 20, false), 5},
		{"it needs less", 0, nodes(0, 2, false), 2},
		{"a guaranteed number", 6, nodes(0, 20, false), 6},
		{"a gang collects its guaranteed number", 5, nodes(0, 5, true), 5},
		{"a gang above its guaranteed number collects nothing", 4, nodes(0, 5, true), 0},
	} {
		policy := guaranteeing(false, map[string]int32{"poor": test.guaranteed})
		onOneAndTwoReplicas(t, test.rule, policy, 16, func(_ *testing.T, w, later *world) {
			release(w, later, test.asks)
			later.wantActive("poor", test.gets)
			w.wantActive("rich", 10-test.gets)
		})
	}
}

// Clusters with many needs are planned in batches of their own, with the same stock.
func TestSharesApplyBetweenBatches(t *testing.T) {
	w := newWorld(t, testPolicy(), cpu4(byZone{"a": 4}))
	w.plan = func(offerings []capacity.Offering, clusters []*plan.Cluster) (plans []plan.Plan) {
		for _, c := range clusters {
			plans = append(plans, plan.Fleet(offerings, []*plan.Cluster{c})...)
		}
		return plans
	}
	w.start()
	w.demand("a-rich", nodes(0, 20, false))
	w.advance(2 * time.Minute)
	w.demand("b-poor", nodes(0, 20, false))
	for _, stock := range []int32{5, 6, 12} {
		w.advance(time.Minute)
		w.cloud.SetOfferings(cpu4(byZone{"a": stock}))
	}
	w.advance(3 * time.Minute)
	if got := fmt.Sprint(w.states("a-rich"), w.states("b-poor")); got != fmt.Sprint(states{machine.Active: 6}, states{machine.Active: 6}) {
		t.Errorf("the clusters have %s, want 6 each", got)
	}
}

func TestOthersGetTheMachinesOfAGangThatIsDeleted(t *testing.T) {
	w := newWorld(t, guaranteeing(false, map[string]int32{"late": 4}), cpu4(byZone{"a": 4}))
	w.demand("early", nodes(0, 9, false))
	w.advance(2 * time.Minute)
	w.demand("late", nodes(0, 4, true))
	w.advance(time.Second)
	w.cloud.SetOfferings(cpu4(byZone{"a": 6}))
	w.advance(2 * time.Minute)
	w.wantActive("early", 4)
	w.demand("late")
	w.advance(2 * time.Minute)
	w.wantActive("early", 6)
}

func TestADispatcherDoesNotSeeWhatAGuaranteedGangCollects(t *testing.T) {
	w := newWorld(t, guaranteeing(false, map[string]int32{"late": 5}), cpu4(byZone{"a": 12}))
	w.demand("early", nodes(0, 9, false))
	w.advance(time.Minute)
	w.demand("late", nodes(0, 5, true))
	w.advance(time.Minute)
	if early, late := w.view("early").Pools[0].Free, w.view("late").Pools[0].Free; early != 0 || late != 3 {
		t.Errorf("%d machines are free for early and %d for late, want 0 and 3", early, late)
	}
	w.demand("late")
	w.advance(time.Minute)
	if free := w.view("early").Pools[0].Free; free != 3 {
		t.Errorf("%d machines are free after the gang is deleted, want 3", free)
	}
}
