package autoscaler

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/providers/fake"
)

// reportNodes lets the operator describe its Nodes as a manager does. change adds what the world does not simulate.
func reportNodes(w *world, change func(*fleetpb.NodeStates)) *operator {
	o := w.operator("east")
	o.states = func() *fleetpb.NodeStates {
		states := &fleetpb.NodeStates{Managed: int32(len(o.nodes)), Ready: &fleetpb.ReadyNodes{}}
		for _, id := range w.existing() {
			switch {
			case !o.nodes[id]:
				states.Absent = append(states.Absent, id)
			case o.drain[id] != "":
				states.Ready.Drained = append(states.Ready.Drained, id)
			default:
				states.Ready.InService++
			}
		}
		change(states)
		return states
	}
	return o
}

func TestAnUnmatchedNodeProtectsTheMachinesThatCouldBeIt(t *testing.T) {
	const id = "small-0000000001"
	before := timestamppb.New(epoch.Add(-time.Hour))
	after := timestamppb.New(epoch.Add(time.Minute))
	for name, test := range map[string]struct {
		node            *fleetpb.UnmatchedNode
		stays, replaced bool
	}{
		"with its name":                  {&fleetpb.UnmatchedNode{Name: id, ProviderId: "k3s://x", CreationTime: after}, true, false},
		"the old Node of its host":       {&fleetpb.UnmatchedNode{Name: id, CreationTime: before}, true, false},
		"a new one, while its pod waits": {&fleetpb.UnmatchedNode{Name: "x", Zone: "a", InstanceType: "k3s", CreationTime: after}, true, true},
		"an older one":                   {&fleetpb.UnmatchedNode{Name: "x", CreationTime: before}, false, true},
		"in another zone":                {&fleetpb.UnmatchedNode{Name: "x", Zone: "b", CreationTime: after}, false, true},
		"of another type":                {&fleetpb.UnmatchedNode{Name: "x", InstanceType: "large", CreationTime: after}, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, testPolicy(), small(5), offering("large", 64, 9, map[string]int32{"b": 5}))
			unmatched := []*fleetpb.UnmatchedNode{test.node}
			o := reportNodes(w, func(s *fleetpb.NodeStates) { s.Ready.Unmatched = unmatched })
			o.joins = func(machine string) bool { return machine != id }
			w.demand("east", cpuNeed(10, 1))
			w.advance(30 * time.Minute)
			if stays, replaced := slices.Contains(w.existing(), id), len(o.nodes) > 0; stays != test.stays || replaced != test.replaced {
				t.Errorf("it stays: %t, it is replaced: %t; want %t and %t\n%s", stays, replaced, test.stays, test.replaced, strings.Join(w.notes, "\n"))
			}
			if got := w.engine().Status("east").UnmatchedNodes; got != 1 {
				t.Errorf("%d Nodes count for the alert, want 1", got)
			}
			unmatched = nil
			w.advance(5 * time.Minute)
			if test.stays && !slices.Contains(w.existing(), id) {
				t.Error("the machine has ended although the Node may become Ready again")
			}
			w.advance(8 * time.Minute)
			if slices.Contains(w.existing(), id) {
				t.Error("the machine has outlasted the Node")
			}
		})
	}
}

func TestANodeWithTheLabelOfAnUnknownMachineCountsAsUnmatched(t *testing.T) {
	for strangers := range 2 {
		w := newWorld(t, testPolicy(), small(5))
		reportNodes(w, func(s *fleetpb.NodeStates) { s.Ready.InService += int32(strangers) })
		w.active("east", 2)
		if got := w.engine().Status("east").UnmatchedNodes; got != strangers {
			t.Errorf("%d Nodes count for the alert, want %d", got, strangers)
		}
	}
}

// No observation tells of the change, as these may lag behind roll-ups.
func TestADelayedTerminationNeedsANodeThatIsStillDrained(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*fleetpb.ReadyNodes)
		stays  bool
	}{
		"still drained": {func(*fleetpb.ReadyNodes) {}, false},
		"opened":        {func(r *fleetpb.ReadyNodes) { r.Drained = nil }, true},
		"a pod despite the taint": {func(r *fleetpb.ReadyNodes) {
			r.Draining = r.GetDrained()
			r.Drained = nil
		}, true},
	} {
		for _, restarts := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", restart ", restarts), func(t *testing.T) {
				w := newWorld(t, testPolicy(), small(1))
				refuses := true
				w.wrap = func(p provider.Interface) provider.Interface { return refusesTerminations{p, &refuses} }
				w.start()
				reportNodes(w, func(*fleetpb.NodeStates) {})
				w.active("east", 1)
				w.demand("east")
				w.advance(5 * time.Minute)
				w.want("east", states{machine.Terminating: 1})

				reportNodes(w, func(s *fleetpb.NodeStates) { test.change(s.GetReady()) }).slow = true
				w.send("east")
				refuses = false
				if restarts {
					w.start()
				}
				w.advance(3 * time.Minute)
				if stays := len(w.existing()) == 1; stays != test.stays {
					t.Errorf("the machine stays: %t, want %t\n%s", stays, test.stays, strings.Join(w.notes, "\n"))
				}
			})
		}
	}
}

func TestAnOldBackupLaunchesOnlyWhatIsStillNeeded(t *testing.T) {
	for name, takenAfter := range map[string]time.Duration{"requested": 5 * time.Second, "launched": time.Minute} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, testPolicy(), small(20))
			w.cloud.Latency = 30 * time.Second
			o := w.operator("east")
			o.joins = func(string) bool { return false }
			w.demand("east", cpuNeed(10, 8))
			w.advance(takenAfter)

			w.cloud = fake.NewCloud(w.clock, small(20))
			o.silent = true
			o.joins = nil
			w.start()
			w.advance(2 * time.Minute)
			if got := w.cloud.Launched(); len(got) > 0 {
				t.Fatalf("launched %v before the cluster has reported", got)
			}
			o.silent = false
			w.demand("east", cpuNeed(10, 1))
			w.advance(2 * time.Minute)
			w.want("east", states{machine.Active: 1})
			if got := w.cloud.Launched(); len(got) != 1 {
				t.Errorf("launched %v, want one machine", got)
			}
		})
	}
}

// ignoresRepeats is a provider that does nothing for an ID that it has launched before.
type ignoresRepeats struct {
	provider.Interface
	cloud *fake.Cloud
}

func (p ignoresRepeats) Launch(ctx context.Context, requests ...provider.Request) error {
	repeated := func(r provider.Request) bool { return slices.Contains(p.cloud.Launched(), r.ID) }
	return p.Interface.Launch(ctx, slices.DeleteFunc(slices.Clone(requests), repeated)...)
}

// No provider launches a terminated machine again.
func TestPodsDoNotWaitForAStoredLaunchWhoseMachineHasEnded(t *testing.T) {
	for name, test := range map[string]struct {
		age    time.Duration
		silent bool
	}{"the provider says so": {4 * time.Minute, false}, "the provider says nothing": {15 * time.Minute, true}} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, testPolicy(), small(20))
			w.cloud.Latency = 10 * time.Second
			w.demand("east", cpuNeed(10, 2))
			w.advance(5 * time.Second)
			w.want("east", states{machine.Requested: 2})
			backup := w.engine().Record("east")
			w.advance(20 * time.Second)
			w.demand("east")
			w.advance(test.age)
			w.want("east", states{})

			if err := w.store.SaveRecord(t.Context(), backup); err != nil {
				t.Fatal(err)
			}
			if test.silent {
				w.wrap = func(p provider.Interface) provider.Interface { return ignoresRepeats{p, w.cloud} }
			}
			w.start()
			w.demand("east", cpuNeed(10, 2))
			w.advance(20 * time.Second)
			w.want("east", states{machine.Active: 2})
		})
	}
}

func TestADrainThatHasBegunDuringAnOutageGoesOn(t *testing.T) {
	for _, begun := range []bool{true, false} {
		w := newWorld(t, testPolicy(), small(1))
		var draining []string
		o := reportNodes(w, func(s *fleetpb.NodeStates) { s.Ready.Draining = draining })
		w.active("east", 1)
		o.mute = true
		w.demand("east")
		w.advance(5 * time.Minute)
		if len(w.feed("east").Reclaims) != 1 {
			t.Fatalf("the feed is %s", w.describeFeed("east"))
		}
		if begun {
			draining = w.existing()
		}
		w.start()
		w.demand("east")
		w.advance(time.Second)
		if goesOn := len(w.feed("east").Reclaims) == 1; goesOn != begun {
			t.Errorf("begun %t: the feed is %s", begun, w.describeFeed("east"))
		}
	}
}
