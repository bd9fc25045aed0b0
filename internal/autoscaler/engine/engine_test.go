package engine

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

var epoch = time.Date(2026, 4, 14, 10, 30, 0, 0, time.UTC)

func testPolicy() scope.Policy { return scope.PolicyFrom(configv1alpha1.PolicyConfig{}) }

func newEngine(policy scope.Policy) *Engine {
	ids := 0
	return New(policy, plan.Fleet, func() string { ids++; return fmt.Sprintf("%010d", ids) })
}

// send passes a roll-up to the engine, and lets it plan without the provider's list. It returns false if the engine ignores the roll-up.
func (e *Engine) send(now time.Time, r *rollups.RollUp) bool {
	err := e.Accept(now, r)
	e.skipLists(now)
	return err == nil
}

func (e *Engine) skipLists(now time.Time) {
	for _, id := range e.TakeClustersToList(nil) {
		e.SkipMachineList(now, id)
	}
}

func TestLateRollUpsAreIgnored(t *testing.T) {
	e := newEngine(testPolicy())
	roll := func(session string, sequence uint64, count int32) bool {
		return e.send(epoch, &rollups.RollUp{Cluster: "east", Session: session, Sequence: sequence,
			Needs: []podneeds.Need{{ID: "n", Count: count}}})
	}
	for _, step := range []struct {
		session  string
		sequence uint64
		taken    bool
		count    int32
	}{
		{"s", 5, true, 5}, {"s", 4, false, 5}, {"s", 5, true, 5}, {"s", 6, true, 6}, {"t", 1, true, 1}, {"", 0, true, 9},
		{"", 0, true, 8},
	} {
		count := step.count
		if !step.taken {
			count = 99
		}
		if got := roll(step.session, step.sequence, count); got != step.taken {
			t.Errorf("session %q sequence %d: taken %v, want %v", step.session, step.sequence, got, step.taken)
		}
		if got := e.clusters["east"].demand.Last.Pods(); got != int64(step.count) {
			t.Errorf("session %q sequence %d: the demand is %d, want %d", step.session, step.sequence, got, step.count)
		}
	}
}

// Without TLS a caller can send any cluster ID. New clusters above a limit are rejected, and known ones still work.
func TestTheNumberOfClustersIsLimited(t *testing.T) {
	e := newEngine(testPolicy())
	for i := 0; e.Refuses(fmt.Sprint(i)) == nil; i++ {
		e.send(epoch, &rollups.RollUp{Cluster: fmt.Sprint(i)})
	}
	if len(e.clusters) != MaxClusters || e.Refuses("0") != nil {
		t.Errorf("%d clusters are known, want %d; a known one gets %v", len(e.clusters), MaxClusters, e.Refuses("0"))
	}
}

func TestMachineIDsAreLabels(t *testing.T) {
	for _, name := range []string{"a", strings.Repeat("a", 63), strings.Repeat("a", 49) + "-" + "b"} {
		if id := machineID(name, "0123456789"); len(id) > 63 || strings.Contains(id, "--") {
			t.Errorf("%s is no good id", id)
		}
	}
}

// An engine that has removed a cluster is like one that never had it.
func TestForgetRemovesAllState(t *testing.T) {
	policy := testPolicy()
	policy.Preemption = true
	e := newEngine(policy)
	now := epoch
	cores := capacity.Resources{"cpu": 4000}
	e.SetOfferings(now, []provider.Offering{{Offering: capacity.Offering{Name: "cpu-4", Cost: 1,
		Allocatable: capacity.Resources{"cpu": 4000, "pods": 10}, Domains: []capacity.Domain{{Name: "a", Available: 4}}}}})
	e.send(now, &rollups.RollUp{Cluster: "west", Needs: []podneeds.Need{{ID: "low", Profile: podneeds.Profile{Resources: cores}, Count: 4}}})
	e.Pass(now)
	for id := range e.shared.Owner {
		e.Report(now, "west", []rollups.Observation{{ID: id, State: rollups.ObservedReady}})
	}
	e.send(now, &rollups.RollUp{Cluster: "east", Needs: []podneeds.Need{{ID: "high", Profile: podneeds.Profile{Resources: cores, Priority: 1000}, Count: 3, Pending: 3}}})
	e.Pass(now)
	e.Pass(now)
	if len(e.clusters["east"].claims.local) == 0 {
		t.Fatal("east claims nothing of west")
	}
	e.wakeAll(now)
	b, _ := e.Begin(now)
	if e.Forget(now, "west") {
		t.Error("forgotten while it is planned")
	}
	e.Finish(now, b, plan.Fleet(b.Offerings, b.Clusters))
	e.wakeAll(now)
	for _, id := range []string{"west", "east", "never known"} {
		if !e.Forget(now, id) {
			t.Errorf("%s is not forgotten", id)
		}
	}
	e.SetPeers(now.Add(PeerLife), nil)
	if len(e.shared.Stock.InUse()) == 0 {
		t.Error("their machines no longer count, although no other replica has reported them")
	}
	e.SetPeers(now.Add(PeerLife), []Share{{Replica: "next", Clusters: map[string]clusterShare{"west": {}, "east": {}}}})
	a := &e.shared.PlanQueue
	for name, n := range map[string]int{"clusters": len(e.clusters), "owner": len(e.shared.Owner), "used": len(e.shared.Stock.InUse()), "touched": len(e.shared.Touched),
		"due": len(a.Due), "timers": len(a.Timers), "short": len(a.Short)} {
		if n > 0 {
			t.Errorf("%d entries are left in %s", n, name)
		}
	}
	for _, s := range slices.Concat(a.Timers[:cap(a.Timers)], a.Due[:cap(a.Due)]) {
		if s != nil {
			t.Errorf("%s stays in memory", s.ID)
		}
	}
	e.Pass(now)
	if work, _ := e.Ready(now); len(work) > 0 {
		t.Errorf("there is work: %v", work)
	}
}

// A provider's list need not have the resources of a machine, and a record leaves out empty ones.
func TestAListedMachineWithoutResourcesGetsThoseOfItsNode(t *testing.T) {
	var got capacity.Resources
	e := New(testPolicy(), func(_ []capacity.Offering, clusters []*plan.Cluster) []plan.Plan {
		got = clusters[0].Machines[0].Allocatable
		return []plan.Plan{{}}
	}, nil)
	e.Survey(epoch, epoch, "east", []provider.Instance{{Request: provider.Request{Ref: provider.Ref{ID: "m"}}, Launched: true}})
	e.Report(epoch, "east", []rollups.Observation{{ID: "m", State: rollups.ObservedReady, Allocatable: capacity.Resources{"cpu": 4000}}})
	e.Pass(epoch)
	if got["cpu"] != 4000 {
		t.Errorf("the planner gets the resources %v, want 4 cores", got)
	}
}
