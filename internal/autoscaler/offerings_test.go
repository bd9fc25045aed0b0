package autoscaler

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
)

// reportsCores makes a cluster report the cores of its nodes, the oldest node first.
func (w *world) reportsCores(cluster string, cores ...int64) {
	w.t.Helper()
	o := w.operator(cluster)
	for i, m := range w.engine().Record(cluster).Machines {
		w.report(o, rollups.Observation{ID: m.ID, State: rollups.ObservedReady, NodeName: m.ID,
			Allocatable: capacity.Resources{corev1.ResourceCPU: cores[i] * 1000, corev1.ResourcePods: 110}})
	}
	w.turn()
}

// expectedCores returns the cores of a new node according to the cluster's feed.
func (w *world) expectedCores(cluster string) string {
	feed := w.feed(cluster)
	return feed.Shapes[feed.Offerings[0].Shape].Resources["cpu"]
}

// The size of new nodes is corrected by the reports of the same cluster's nodes. One node is not enough.
func TestTheSizeOfNewNodesIsLearned(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.active("east", 2)
	w.active("west", 2)
	for _, step := range []struct {
		what               string
		east, west         []int64
		wantEast, wantWest string
	}{
		{"all have a little less than promised", []int64{15, 15}, []int64{15, 15}, "15", "15"},
		{"the newest node of east is broken", []int64{16, 2}, []int64{16, 16}, "16", "16"},
		{"all nodes of east are broken", []int64{1, 2}, []int64{16, 16}, "2", "16"},
		{"more than promised", []int64{15, math.MaxInt64 / 1000}, []int64{15, 15}, "16", "15"},
	} {
		w.reportsCores("east", step.east...)
		w.reportsCores("west", step.west...)
		if east, west := w.expectedCores("east"), w.expectedCores("west"); east != step.wantEast || west != step.wantWest {
			t.Errorf("%s: new nodes are expected to have %s cores in east and %s in west, want %s and %s", step.what, east, west,
				step.wantEast, step.wantWest)
		}
	}
}

// A single node without a device does not affect its offering, neither in its own cluster nor in others.
func TestABrokenNodeDoesNotBlockItsOffering(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	broken := ""
	w.operator("east").cores = func(id string) int64 {
		if broken == "" || broken == id {
			broken = id
			return 15
		}
		return 16
	}
	w.active("east", 1)
	for _, cluster := range []string{"east", "west"} {
		w.demand(cluster, cpuNeed(10, 1), cpuNeed(16, 1))
	}
	w.advance(time.Minute)
	for _, cluster := range []string{"east", "west"} {
		w.want(cluster, states{machine.Active: 2})
		for _, v := range w.feed(cluster).Verdicts {
			if v.State != "Met" {
				t.Errorf("cluster %s: the verdict is %v", cluster, v)
			}
		}
	}
}

// If all nodes of an offering are smaller than configured, a pod that needs the configured size causes two launches, and not
// launches until the stock is used up.
func TestAWrongOfferingCausesFewLaunches(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.operator("east").cores = func(string) int64 { return 14 }
	w.demand("east", cpuNeed(15, 1))
	for range 60 {
		w.advance(time.Minute)
		if n := len(w.cloud.Machines()); n > 2 {
			t.Fatalf("there are %d machines, want at most 2", n)
		}
	}
	if v := w.feed("east").Verdicts[0]; v.Short != 1 || !strings.Contains(v.Reason, "has 14") {
		t.Errorf("the verdict is %v", v)
	}
	if n := len(w.cloud.Launched()); n != 2 {
		t.Errorf("launched %d machines in an hour", n)
	}
}

// If the nodes of an offering change in size, existing machines keep theirs.
func TestAnOfferingThatChangesInSize(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.active("east", 2)
	w.reportsCores("east", 15, 15)
	larger := offering("small", 24, 1.3, map[string]int32{"a": 100})
	w.cloud.SetOfferings(larger)
	w.turn()
	if got := w.expectedCores("east"); got != "24" {
		t.Fatalf("after the change a new node is expected to have %s cores, want 24", got)
	}
	// Two pods fit on a new node, but only one on an existing one: four more pods need two more machines.
	w.demand("east", cpuNeed(10, 6))
	w.advance(65 * time.Second)
	w.want("east", states{machine.Active: 4})
	// Removing the offering does not affect its machines.
	w.cloud.SetOfferings()
	w.advance(10 * time.Minute)
	w.want("east", states{machine.Active: 4})
}

// A price of NaN compares as the lowest of all, and cannot be stored.
func TestInvalidOfferingsAreIgnored(t *testing.T) {
	nan := offering("nan", 16, math.NaN(), map[string]int32{"a": 100})
	twin := offering("small", 64, 0.1, map[string]int32{"b": 100})
	w := newWorld(t, testPolicy(), nan, small(100), twin)
	w.active("east", 2)
	for _, m := range w.cloud.Machines() {
		if m.Offering != "small" || m.Domain != "a" {
			t.Errorf("launched %s in %s", m.Offering, m.Domain)
		}
	}
	notes := strings.Join(w.notes, "\n")
	for _, part := range []string{"nan: offering ignored: cost: NaN", "small: offering ignored: another one has the same name"} {
		if strings.Count(notes, part) != 1 {
			t.Errorf("%q is noted %d times, want once", part, strings.Count(notes, part))
		}
	}
}

// An event of another cluster with the same ID does not belong to the machine.
func TestEventsOfOtherClustersAreIgnored(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.active("east", 1)
	id := w.cloud.Machines()[0].ID
	for _, kind := range []provider.EventType{provider.Terminated, provider.LaunchFailed, provider.Launched} {
		w.runner.Event(provider.Event{Type: kind, Ref: provider.Ref{ID: id, Cluster: "west"}, ProviderID: "stolen"})
	}
	w.want("east", states{machine.Active: 1})
	if _, got, _ := w.machine("east", id); got == "stolen" {
		t.Error("the event changed the machine")
	}
}

// The clock of an earlier process was ahead by a day: its stored times delay no deadline.
func TestStoredTimesInTheFutureDelayNothing(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.clock.Step(24 * time.Hour)
	w.active("east", 3)
	w.operator("east").joins = func(string) bool { return false }
	w.demand("east", cpuNeed(10, 4))
	w.turn()
	w.clock.Step(time.Second)
	w.turn()
	w.want("east", states{machine.Active: 3, machine.Requested: 1})
	w.clock.SetTime(epoch)
	w.start()
	w.send("east")
	w.advance(11 * time.Minute)
	if got := w.states("east"); got[machine.Failed] == 0 {
		t.Errorf("the machine that never joined is waited for still: %v", got)
	}
	w.operator("east").joins = nil
	w.advance(time.Minute)
	w.want("east", states{machine.Active: 4, machine.Failed: 1})
	record := w.engine().Record("east")
	if err := json.Unmarshal(fmt.Appendf(nil, `[{"at":%q,"count":100}]`, w.clock.Now().Add(24*time.Hour).Format(time.RFC3339)), &record.Grants); err != nil {
		t.Fatal(err)
	}
	if err := w.store.SaveRecord(t.Context(), record); err != nil {
		t.Fatal(err)
	}
	w.start()
	w.demand("east", cpuNeed(10, 3))
	w.advance(5 * time.Minute)
	w.want("east", states{machine.Active: 3})
}
