package autoscaler

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// longRunning adds machines of 10 cores that somebody else has launched a month ago. Their offering is unknown.
func (w *world) longRunning(n int) []string {
	w.cloud.SetOfferings(offering("retired", 10, 1, map[string]int32{"a": 9}))
	for i := range n {
		if err := w.cloud.Provider().Launch(w.t.Context(), provider.Request{Ref: provider.Ref{ID: fmt.Sprint("pool.v1-", i), Cluster: "east"},
			Offering: "retired", Domain: "a", Allocatable: capacity.Resources{"cpu": 10_000, "pods": 110}, RequestedAt: epoch.AddDate(0, -1, 0)}); err != nil {
			w.t.Fatal(err)
		}
	}
	w.cloud.Tick()
	w.cloud.SetOfferings(member(provider.NodeGroup{}))
	return w.existing()
}

// The pods fit only as they run: 4+3+3 cores on each machine. The offerings come first, then the roll-up, the Nodes, and the survey.
func TestPodsOfAdoptedMachinesGetNoLaunch(t *testing.T) {
	w := newWorld(t, testPolicy())
	w.demand("east")
	w.advance(time.Second)
	o := w.operator("east")
	ids := w.longRunning(2)
	large := cpuNeed(4, 2)
	little := cpuNeed(3, 4)
	o.booked = true
	o.joins = func(string) bool { return w.clock.Since(epoch) > 5*time.Second }
	w.demand("east", large, little)
	w.advance(12 * time.Second)
	if !w.feed("east").Survey {
		t.Error("the cluster is not asked where its pods run")
	}
	pods := map[string]int32{large.ID: 1, little.ID: 2}
	o.standing = map[string]map[string]int32{ids[0]: pods, ids[1]: pods}
	w.advance(2 * time.Minute)
	w.wantLaunches(2)
	w.wantReplaced(ids, 0)
}

func TestAnAdoptedMachineHasNoDeadline(t *testing.T) {
	policy := testPolicy()
	policy.RegistrationDeadline = 30 * time.Second
	w := newWorld(t, policy)
	o := w.operator("east")
	ids := w.longRunning(2)
	o.joins = func(string) bool { return false }
	w.demand("east")
	w.advance(35 * time.Second)
	w.report(o, rollups.Observation{ID: ids[0], State: rollups.ObservedRegistered})
	w.advance(time.Second)
	w.start()
	w.advance(4 * time.Minute)
	w.want("east", states{machine.Active: 1, machine.Launched: 1})
}

func TestAReleasedMachineIsForgottenAndCanReturn(t *testing.T) {
	p, e := filled(t, 2, member(provider.NodeGroup{}))
	p.o.slow = true
	p.leave(8, 0)
	p.run(45 * time.Second)
	p.want("east", states{machine.Active: 1, machine.Reclaiming: 1})
	e.instance = func(*provider.Instance) bool { return false }
	for _, id := range p.existing() {
		p.runner.Event(provider.Event{Type: provider.Released, Ref: provider.Ref{ID: id, Cluster: "east"}})
	}
	p.run(15 * time.Second) // the roll-up still has its pods
	p.want("east", nil)
	if len(p.o.drain) > 0 || len(p.existing()) != 2 {
		t.Errorf("%v are drained and %v exist, want none and both", p.o.drain, p.existing())
	}
	e.instance = nil
	p.inventoryChanged()
	p.run(time.Second)
	p.want("east", states{machine.Active: 2})
	p.wantLaunches(2)
}

func TestNothingIsDecidedBeforeTheFirstOfferings(t *testing.T) {
	p, e := filled(t, 2, member(provider.NodeGroup{NeverConsolidate: true}))
	p.leave(8, 0)
	e.offeringsErr = errors.New("the prices are not read yet")
	e.instance = func(*provider.Instance) bool { return false }
	p.start()
	p.run(2 * time.Minute)
	p.want("east", states{machine.Active: 2})
	e.offeringsErr = nil
	e.instance = nil
	p.pods["web"] = 24
	p.run(5 * time.Second)
	p.wantRunning("web")
	p.wantLaunches(3)
}

func ofKarpenter() provider.Offering {
	o := offering("theirs", 8, 5, map[string]int32{"a": 9})
	o.LaunchedBy = "Karpenter's NodePool other"
	return o
}

func TestPendingPodsAreLeftToAnotherAutoscalerThatCanRunThem(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*provider.Offering)
		left   bool
	}{
		"it can choose the label": {func(*provider.Offering) {}, true},
		"its domain has the label": {func(o *provider.Offering) {
			o.Choices = nil
			o.Domains[0].Labels["team"] = "red"
		}, true},
		"another value":            {func(o *provider.Offering) { o.Choices = labelIs("team", "blue") }, false},
		"no stock":                 {func(o *provider.Offering) { o.Domains[0].Available = 0 }, false},
		"a taint":                  {func(o *provider.Offering) { o.Taints = []corev1.Taint{{Key: "gpu", Effect: "NoSchedule"}} }, false},
		"a DaemonSet has the room": {func(o *provider.Offering) { o.Allocatable["cpu"] = 7000 }, false},
		"for another cluster":      {func(o *provider.Offering) { o.Clusters = []string{"west"} }, false},
	} {
		ours := small(9)
		theirs := ofKarpenter()
		need := cpuNeed(7, 2)
		ours.Labels["team"] = "red"
		theirs.Choices = []capacity.Requirement{{Key: "team", Operator: capacity.OperatorExists}}
		c.change(&theirs)
		need.Profile.Requirements = labelIs("team", "red")
		need.ID = need.Profile.ID()
		w := newWorld(t, testPolicy(), ours, theirs)
		w.operator("east").daemons = []podneeds.Daemon{{Resources: capacity.Resources{"cpu": 1000}}}
		w.demand("east", need)
		w.advance(3 * time.Second)
		v := w.feed("east").Verdicts[0]
		if c.left != (len(w.existing()) == 0) || c.left != strings.Contains(v.Reason, theirs.LaunchedBy) || v.Met+v.InFlight != 2 {
			t.Errorf("%s: the machines %v and the verdict %v", name, w.existing(), v)
		}
		w.cloud.SetOfferings(ours)
		w.advance(3 * time.Second)
		w.wantLaunches(1)
	}
}

func TestRunningPodsAreNotLeftToAnotherAutoscaler(t *testing.T) {
	p, e := filled(t, 2, member(budget("1")))
	p.cloud.SetOfferings(member(budget("1")), ofKarpenter())
	p.cloud.Latency = 10 * time.Second // the evicted pods are pending meanwhile
	before := p.existing()
	e.outdate(p.world, before[0])
	p.run(time.Minute)
	p.wantReplaced(before, 1)
	p.leave(3, 3)
	p.run(4 * time.Minute)
	p.want("east", states{machine.Active: 1})
	p.wantRunning("web")
}
