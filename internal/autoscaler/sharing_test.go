package autoscaler

import (
	"strings"
	"testing"
	"time"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func TestOfEqualPrepaidOfferingsTheOneThatEndsLastIsUsedFirst(t *testing.T) {
	const day = 24 * time.Hour
	for name, test := range map[string]struct {
		// ends are those of the offerings a, b and c; 0: none.
		ends [3]time.Duration
		need podneeds.Need
		want [3]int
	}{
		"the last name":             {ends: [3]time.Duration{day, 2 * day, 3 * day}, need: nodes(0, 4, false), want: [3]int{0, 0, 4}},
		"the first name":            {ends: [3]time.Duration{3 * day, 2 * day, day}, need: nodes(0, 4, false), want: [3]int{4, 0, 0}},
		"then the next one":         {ends: [3]time.Duration{day, 3 * day, 2 * day}, need: nodes(0, 6, false), want: [3]int{0, 4, 2}},
		"no end is the last":        {ends: [3]time.Duration{day, 0, 2 * day}, need: nodes(0, 3, false), want: [3]int{0, 3, 0}},
		"a gang":                    {ends: [3]time.Duration{day, 2 * day, 3 * day}, need: nodes(0, 4, true), want: [3]int{0, 0, 4}},
		"pods that share the nodes": {ends: [3]time.Duration{day, 2 * day, 3 * day}, need: cpuNeed(1, 9), want: [3]int{0, 0, 3}},
	} {
		t.Run(name, func(t *testing.T) {
			offerings := []provider.Offering{cpu4(byZone{"z": 9})}
			for i, end := range test.ends {
				block := offering("abc"[i:i+1], 4, 30, byZone{"z": 4})
				block.Prepaid = true
				if end > 0 {
					block.EndsAt = epoch.Add(end)
				}
				offerings = append(offerings, block)
			}
			w := newWorld(t, testPolicy(), offerings...)
			w.demand("east", test.need)
			w.advance(time.Minute)
			for i, n := range test.want {
				w.wantOf("abc"[i:i+1], n)
			}
		})
	}
}

// withReplicas runs a test with one replica, and with two. other is the world for a second cluster.
func withReplicas(t *testing.T, policy scope.Policy, test func(t *testing.T, w, other *world)) {
	t.Helper()
	t.Run("one replica", func(t *testing.T) {
		w := newWorld(t, policy, cpu4(byZone{"a": 4}))
		test(t, w, w)
	})
	t.Run("two replicas", func(t *testing.T) {
		w := newWorld(t, policy, cpu4(byZone{"a": 4}))
		test(t, w, w.second())
	})
}

func TestAClusterIsToldThatProtectedPodsKeepTheMachines(t *testing.T) {
	policy := testPolicy()
	policy.Preemption = true
	policy.Shares = []configv1alpha1.Share{{Cluster: "guaranteed", Guaranteed: 2}}
	for cluster, test := range map[string]struct {
		need podneeds.Need
		told bool
	}{
		"higher":     {need: nodes(1000, 2, false), told: true},
		"gang":       {need: nodes(1000, 2, true), told: true},
		"guaranteed": {need: nodes(0, 2, false), told: true},
		"equal":      {need: nodes(0, 2, false)},
	} {
		t.Run(cluster, func(t *testing.T) {
			withReplicas(t, policy, func(t *testing.T, w, other *world) {
				w.demand("batch", nodes(0, 4, false))
				w.operator("batch").refuse = func(string) string { return "pod secret must not be disrupted" }
				w.advance(time.Minute)
				other.demand(cluster, test.need)
				w.advance(2 * time.Minute)
				for range 10 {
					w.advance(25 * time.Second)
					v := other.feed(cluster).Verdicts[0]
					told := strings.Contains(v.Reason, "protected pods of another cluster keep machines of cpu-4")
					if told != test.told || v.Protected != told || strings.Contains(v.Reason, "batch") || strings.Contains(v.Reason, "secret") {
						t.Fatalf("the verdict is %v", v)
					}
				}
			})
		})
	}
}

func TestAShareLimitsThePriorityOfItsCluster(t *testing.T) {
	const highest = 1_000_000_000
	policy := testPolicy()
	policy.Preemption = true
	policy.Shares = []configv1alpha1.Share{{Cluster: "limited", MaxPriority: new(int32(100))}}
	for name, test := range map[string]struct {
		first, second string
		priority      int32
		moved         bool
	}{
		"it takes machines below its limit": {first: "other", second: "limited", priority: 99, moved: true},
		"it takes no machines at its limit": {first: "other", second: "limited", priority: 100},
		"it keeps machines at its limit":    {first: "limited", second: "other", priority: 100},
		"it loses machines above its limit": {first: "limited", second: "other", priority: 101, moved: true},
	} {
		t.Run(name, func(t *testing.T) {
			withReplicas(t, policy, func(t *testing.T, w, other *world) {
				priorities := map[string]int32{"limited": highest, "other": test.priority}
				w.demand(test.first, nodes(priorities[test.first], 4, false))
				w.advance(time.Minute)
				w.onTurn = func() {
					for _, r := range w.feed(test.first).Reclaims {
						if r.GetBelow() <= priorities[test.first] {
							t.Fatalf("the manager would refuse %v", r)
						}
					}
				}
				other.demand(test.second, nodes(priorities[test.second], 2, false))
				w.advance(5 * time.Minute)
				if got := other.states(test.second)[machine.Active]; (got == 2) != test.moved || w.states(test.first)[machine.Active] != 4-got {
					t.Errorf("%s has %d machines, and %s has %v", test.second, got, test.first, w.states(test.first))
				}
			})
		})
	}
	t.Run("free machines are divided", func(t *testing.T) {
		w := newWorld(t, policy, cpu4(byZone{"a": 4}))
		w.demand("limited", nodes(highest, 4, false))
		w.demand("other", nodes(100, 4, false))
		w.advance(2 * time.Minute)
		w.want("limited", states{machine.Active: 2})
		w.want("other", states{machine.Active: 2})
	})
}
