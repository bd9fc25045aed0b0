package autoscaler

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/capacity/simulated"
)

// onlyOfferings fails the test if it is asked about machines.
type onlyOfferings struct {
	provider.Interface
	t         testing.TB
	offerings []provider.Offering
}

func (p onlyOfferings) Offerings(context.Context) ([]provider.Offering, error) {
	return p.offerings, nil
}

func (p onlyOfferings) Launch(context.Context, ...provider.Request) error {
	p.t.Error("Launch is called")
	return nil
}

func (p onlyOfferings) Terminate(context.Context, provider.Ref) error {
	p.t.Error("Terminate is called")
	return nil
}

func (p onlyOfferings) List(context.Context, string) ([]provider.Instance, error) {
	p.t.Error("List is called")
	return nil, nil
}

func (w *world) startWithoutProvider(offerings ...provider.Offering) {
	w.noProvider = true
	w.wrap = func(p provider.Interface) provider.Interface {
		return onlyOfferings{Interface: p, t: w.t, offerings: offerings}
	}
	w.start()
}

// wantNothingPromised checks that a feed makes no pod and no workload wait for a node, and that it disturbs no Node.
func wantNothingPromised(t *testing.T, feed *fleetpb.FeedState) {
	t.Helper()
	hasStock := slices.ContainsFunc(feed.Offerings, func(o *fleetpb.Offering) bool { return o.AvailableCount > 0 || o.Availability != "None" })
	isInFlight := slices.ContainsFunc(feed.Verdicts, func(v *fleetpb.Verdict) bool { return v.InFlight > 0 })
	if hasStock || isInFlight || len(feed.Machines) > 0 {
		t.Fatalf("the feed promises nodes: %v", feed)
	}
	if len(feed.Ended)+len(feed.Closed)+len(feed.Reclaims)+len(feed.Retiring) > 0 {
		t.Fatalf("the feed disturbs Nodes: %v", feed)
	}
}

func TestWithoutAProviderThePlanIsOnlyShown(t *testing.T) {
	for name, test := range map[string]struct {
		offerings []provider.Offering
		plan      string
	}{
		"with offerings":        {[]provider.Offering{cpu4(byZone{"a": 3})}, "With a provider, it would launch these nodes: 2 of cpu-4"},
		"with too little stock": {[]provider.Offering{cpu4(byZone{"a": 1})}, "With a provider, it would launch these nodes: 1 of cpu-4. Its plan lacks nodes: no stock left"},
		"without offerings":     {nil, "Its plan lacks nodes: "},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, testPolicy())
			w.startWithoutProvider(test.offerings...)
			w.runner.SetPolicy(testPolicy()) // a reloaded policy does not end the dry run
			w.demand("east", nodes(0, 2, false))
			w.advance(2 * time.Minute)
			w.want("east", states{})
			feed := w.feed("east")
			wantNothingPromised(t, feed)
			if len(feed.Offerings) != len(test.offerings) || len(feed.Verdicts) != 1 {
				t.Fatalf("the feed is %v", feed)
			}
			v := feed.Verdicts[0]
			if v.State != "Short" || v.Short != 2 || !v.Stalled || !strings.Contains(v.Reason, test.plan) {
				t.Errorf("the verdict is %v, want %q", v, test.plan)
			}
			if strings.Contains(v.Reason, "lacks") != strings.Contains(test.plan, "lacks") || strings.Contains(v.Reason, "on their way") {
				t.Errorf("the verdict %q has a lack that the plan does not have", v.Reason)
			}
			for _, step := range []string{"no provider", "docs/providers.md", "kwok.enabled=true"} {
				if !strings.Contains(v.Reason, step) || !strings.Contains(feed.ProviderError, step) {
					t.Errorf("the verdict %q or the error %q lacks %q", v.Reason, feed.ProviderError, step)
				}
			}
			if problem := w.view("east").Problem; problem != "the autoscaler has no provider" {
				t.Errorf("a dispatcher is told %q", problem)
			}
		})
	}
}

func TestSimulatedMachinesDoNotStopThePlansWithoutAProvider(t *testing.T) {
	w := newWorld(t, testPolicy(), cpu4(byZone{"a": 9}))
	w.editList(func(i *provider.Instance) { i.ProviderID = simulated.ProviderID(i.Cluster, i.ID) })
	w.demand("east", nodes(0, 3, false))
	w.advance(3 * time.Minute)
	w.want("east", states{machine.Active: 3})

	w.startWithoutProvider(cpu4(byZone{"a": 9}))
	w.demand("east", nodes(0, 5, false))
	w.advance(2 * time.Minute)
	w.want("east", states{})
	feed := w.feed("east")
	wantNothingPromised(t, feed)
	if strings.Contains(feed.ProviderError, "earlier provider") || !strings.Contains(feed.Verdicts[0].Reason, "With a provider, it would launch these nodes") {
		t.Errorf("the feed is %v", feed)
	}

	w.noProvider = false
	w.wrap = nil
	w.start()
	w.demand("east", nodes(0, 3, false))
	w.advance(5 * time.Minute)
	w.want("east", states{machine.Active: 3})
}

func (w *world) stateOfEach(cluster string) map[string]machine.State {
	all := map[string]machine.State{}
	for _, m := range w.engine().Record(cluster).Machines {
		all[m.ID] = m.State
	}
	return all
}

func TestMachinesOutlastAnAutoscalerThatHasLostItsProvider(t *testing.T) {
	for name, test := range map[string]struct {
		// before starts with three Active machines for three pods.
		before func(*world, *failingProvider)
		state  machine.State
		// kept is how many machines remain after the provider has returned.
		kept int
	}{
		"in service": {func(*world, *failingProvider) {}, machine.Active, 3},
		"one is not launched yet": {func(w *world, p *failingProvider) {
			p.launch = context.DeadlineExceeded
			w.demand("east", nodes(0, 4, false))
		}, machine.Requested, 4},
		"one has no Node yet": {func(w *world, _ *failingProvider) {
			w.operator("east").joins = func(string) bool { return false }
			w.demand("east", nodes(0, 4, false))
		}, machine.Launched, 4},
		"one is being drained": {func(w *world, _ *failingProvider) {
			w.operator("east").slow = true
			w.demand("east", nodes(0, 2, false))
		}, machine.Reclaiming, 2},
		"one is being terminated": {func(w *world, p *failingProvider) {
			p.terminate = context.DeadlineExceeded
			w.demand("east", nodes(0, 2, false))
		}, machine.Terminating, 2},
	} {
		t.Run(name, func(t *testing.T) {
			w, p := withFailingProvider(t)
			w.cloud.SetOfferings(cpu4(byZone{"a": 9}))
			var notReady []string
			o := reportNodes(w, func(s *fleetpb.NodeStates) { s.NotReady = notReady })
			w.demand("east", nodes(0, 3, false))
			w.advance(time.Minute)
			test.before(w, p)
			w.advance(2 * time.Minute)
			recorded := w.stateOfEach("east")
			if !slices.Contains(slices.Collect(maps.Values(recorded)), test.state) {
				t.Fatalf("the machines are %v, want one that is %s", recorded, test.state)
			}

			needs := slices.Clone(o.needs)
			w.startWithoutProvider(small(9))
			notReady = w.existing()
			w.demand("east", nodes(0, 8, false))
			for range 60 { // longer than each deadline
				wantNothingPromised(t, w.feed("east"))
				w.advance(time.Minute)
			}
			feed := w.feed("east")
			if !strings.Contains(feed.ProviderError, "Machines of an earlier provider") || !strings.Contains(feed.Verdicts[0].Reason, "no provider") {
				t.Errorf("the feed is %v", feed)
			}
			notReady = nil
			w.demand("east", needs...)
			w.advance(time.Minute)

			w.noProvider = false
			w.wrap = nil
			o.joins = nil
			o.slow = false
			w.start()
			if stored := w.stateOfEach("east"); !maps.Equal(stored, recorded) {
				t.Errorf("the stored machines are %v, want %v", stored, recorded)
			}
			w.advance(5 * time.Minute)
			w.want("east", states{machine.Active: test.kept})
			if launched := w.cloud.Launched(); len(launched) != len(recorded) {
				t.Errorf("%q were launched in all, want %d machines", launched, len(recorded))
			}
		})
	}
}
