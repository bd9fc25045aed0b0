package autoscaler

import (
	"math"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func headroom(cores int64, n int32) podneeds.Need {
	need := cpuNeed(cores, n)
	need.Profile.Priority = math.MinInt32
	need.Headroom = n
	need.ID = need.Profile.ID()
	return need
}

func TestUsedHeadroomIsReplaced(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.demand("east", headroom(10, 2))
	w.advance(65 * time.Second)
	w.want("east", states{machine.Active: 2})
	before := len(w.notes)
	w.advance(time.Hour)
	if got := w.notes[before:]; len(got) > 0 {
		t.Errorf("no pod uses the headroom, and the engine acts:\n%s", strings.Join(got, "\n"))
	}
	w.demand("east", cpuNeed(10, 1), headroom(10, 2))
	if pending := w.operator("east").needs[0].Pending; pending != 0 {
		t.Fatalf("%d pods are pending, although there is headroom", pending)
	}
	w.advance(65 * time.Second)
	w.want("east", states{machine.Active: 3})
	w.demand("east", headroom(10, 2))
	w.advance(3 * time.Minute)
	w.want("east", states{machine.Active: 2})
}

// Pods of any priority get machines of other clusters that have only headroom. Headroom never gets machines of others.
func TestHeadroomHasTheLowestPriority(t *testing.T) {
	for _, test := range []struct {
		rule        string
		first, then podneeds.Need
		has, gets   int
	}{
		{"pods get the machines", headroom(4, 8), nodes(-1000, 3, false), 5, 3},
		{"headroom does not preempt pods", nodes(-1000, 8, false), headroom(4, 3), 8, 0},
		{"headroom does not preempt headroom", headroom(4, 8), headroom(4, 3), 8, 0},
	} {
		t.Run(test.rule, func(t *testing.T) {
			policy := testPolicy()
			policy.Preemption = true
			w := newWorld(t, policy, offering("cpu-4", 4, 1, map[string]int32{"a": 8}))
			w.demand("first", test.first)
			w.advance(2 * time.Minute)
			w.demand("then", test.then)
			w.advance(10 * time.Minute)
			if has, gets := w.states("first")[machine.Active], w.states("then")[machine.Active]; has != test.has || gets != test.gets {
				t.Errorf("the first cluster has %d machines and the other %d, want %d and %d", has, gets, test.has, test.gets)
			}
		})
	}
}

func TestAnUnreadableQuotaStopsLaunchesAndKeepsTheMachines(t *testing.T) {
	const problem = "the manager cannot list the CapacityQuotas"
	w := newWorld(t, testPolicy(), small(100))
	w.demand("east", cpuNeed(10, 2))
	w.advance(2 * time.Minute)
	w.operator("east").quotas = []podneeds.Quota{podneeds.UnreadableQuota("all", nil, problem)}
	w.demand("east", cpuNeed(10, 5))
	w.advance(time.Hour)
	w.want("east", states{machine.Active: 2})
	if v := w.feed("east").Verdicts[0]; v.Short != 3 || !strings.Contains(v.Reason, problem) {
		t.Errorf("the verdict is %v, want 3 pods short because %s", v, problem)
	}
	w.operator("east").quotas = nil
	w.send("east")
	w.advance(2 * time.Minute)
	w.want("east", states{machine.Active: 5})
}

func TestAQuotaLimitsLaunches(t *testing.T) {
	zone := func(value string) []capacity.Requirement {
		return []capacity.Requirement{{Key: corev1.LabelTopologyZone, Operator: capacity.OperatorIn, Values: []string{value}}}
	}
	for _, test := range []struct {
		rule   string
		quota  podneeds.Quota
		active int
		reason string
	}{
		{"nodes of others count", podneeds.Quota{Name: "all", Limits: capacity.Resources{"cpu": 64000}, Used: capacity.Resources{"cpu": 17000}}, 2,
			"limit reached: cpu 64 of CapacityQuota all"},
		{"a number of nodes", podneeds.Quota{Name: "few", Limits: capacity.Resources{"nodes": 3, "cpu": 999000}}, 3,
			"limit reached: nodes 3 of CapacityQuota few"},
		{"a limit of 0", podneeds.Quota{Name: "none", Limits: capacity.Resources{"cpu": 0}}, 0, "limit reached: cpu 0 of CapacityQuota none"},
		{"the selected nodes", podneeds.Quota{Name: "a", Requirements: zone("a"), Limits: capacity.Resources{"nodes": 1}}, 1,
			"limit reached: nodes 1 of CapacityQuota a"},
		{"other nodes do not count", podneeds.Quota{Name: "b", Requirements: zone("b"), Limits: capacity.Resources{"nodes": 1}}, 5, ""},
	} {
		t.Run(test.rule, func(t *testing.T) {
			w := newWorld(t, testPolicy(), small(100))
			w.operator("east").quotas = []podneeds.Quota{test.quota}
			w.demand("east", cpuNeed(10, 5))
			w.advance(2 * time.Minute)
			if active, v := w.states("east")[machine.Active], w.feed("east").Verdicts[0]; active != test.active || !strings.Contains(v.Reason, test.reason) {
				t.Errorf("%d machines, %v; want %d and %q", active, v, test.active, test.reason)
			}
			// A larger quota triggers a new plan.
			w.operator("east").quotas = nil
			w.send("east")
			w.advance(2 * time.Minute)
			w.want("east", states{machine.Active: 5})
		})
	}
}
