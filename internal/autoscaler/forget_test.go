package autoscaler

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/store"
)

// forgetsClusters is a provider that records the clusters that it has to forget.
type forgetsClusters struct {
	provider.Interface
	forgotten []string
	err       error
}

func (p *forgetsClusters) ForgetCluster(_ context.Context, cluster string) error {
	if p.err == nil {
		p.forgotten = append(p.forgotten, cluster)
	}
	return p.err
}

// leavingFleet has its state in a directory. The cluster east has all 3 machines.
type leavingFleet struct {
	*world
	provider *forgetsClusters
	state    *store.Maintenance
}

func newLeavingFleet(t *testing.T) leavingFleet {
	t.Helper()
	address := "file://" + t.TempDir()
	blobs, err := store.Open(t.Context(), address)
	if err != nil {
		t.Fatal(err)
	}
	state, err := store.OpenMaintenance(t.Context(), address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = errors.Join(blobs.Close(), state.Close()) })
	f := leavingFleet{world: newWorld(t, testPolicy(), cpu4(byZone{"a": 3})), provider: &forgetsClusters{}, state: state}
	f.store = blobs
	f.wrap = func(p provider.Interface) provider.Interface {
		f.provider.Interface = p
		return f.provider
	}
	f.start()
	f.demand("east", nodes(0, 3, false))
	f.advance(2 * time.Minute)
	f.want("east", states{machine.Active: 3})
	return f
}

func (f leavingFleet) forget(cluster string) {
	f.t.Helper()
	if err := f.state.Forget(f.t.Context(), cluster, true); err != nil {
		f.t.Fatal(err)
	}
}

func (w *world) updateRoster() {
	w.t.Helper()
	if err := w.runner.UpdateRoster(w.t.Context()); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) wantFree(n int32) {
	w.t.Helper()
	if free := w.engine().Stock()[0].Domains[0].Available; free != n {
		w.t.Fatalf("%d machines are free, want %d", free, n)
	}
}

func TestAForgottenClusterFreesItsStockAndKeepsItsMachines(t *testing.T) {
	for name, afterCommand := range map[string]func(leavingFleet){
		"the autoscaler runs":    func(leavingFleet) {},
		"it was stopped":         func(f leavingFleet) { f.start() },
		"it saves the cluster":   func(f leavingFleet) { f.demand("east", nodes(0, 4, false)); f.advance(time.Second) },
		"the command runs twice": func(f leavingFleet) { f.forget("east") },
	} {
		t.Run(name, func(t *testing.T) {
			f := newLeavingFleet(t)
			f.operator("east").silent = true
			f.forget("east")
			afterCommand(f)
			f.updateRoster()
			f.advance(20 * time.Minute)
			f.updateRoster()
			f.wantFree(3)
			if len(f.existing()) != 3 || f.engine().Knows("east") || !slices.Equal(f.provider.forgotten, []string{"east"}) {
				t.Errorf("the machines are %q, the clusters %q, and the provider has forgotten %q", f.existing(), f.engine().Clusters(), f.provider.forgotten)
			}
			f.start()
			if f.engine().Knows("east") {
				t.Error("after a restart, the cluster is back")
			}
		})
	}
}

func TestAWaitingClusterGetsTheStockOfAForgottenOne(t *testing.T) {
	f := newLeavingFleet(t)
	f.operator("east").silent = true
	f.demand("west", nodes(0, 3, false))
	f.advance(time.Minute)
	f.want("west", states{})
	f.forget("east")
	f.updateRoster()
	for _, id := range f.existing() {
		f.cloud.Vanish(id)
	}
	f.advance(10 * time.Second)
	f.want("west", states{machine.Active: 3})
}

func TestAProviderIsToldOfAForgottenClusterOnceItAnswers(t *testing.T) {
	f := newLeavingFleet(t)
	f.operator("east").silent = true
	f.forget("east")
	f.provider.err = errCrash
	if err := f.runner.UpdateRoster(t.Context()); !errors.Is(err, errCrash) {
		t.Fatalf("got %v, want the provider's error", err)
	}
	f.wantFree(3)
	f.provider.err = nil
	f.start()
	f.updateRoster()
	if !slices.Equal(f.provider.forgotten, []string{"east"}) {
		t.Errorf("the provider has forgotten %q", f.provider.forgotten)
	}
}

func TestAForgottenClusterThatStillReportsGetsItsMachinesBack(t *testing.T) {
	f := newLeavingFleet(t)
	before := f.existing()
	f.forget("east")
	for range 20 {
		f.updateRoster()
		f.advance(30 * time.Second)
	}
	f.start()
	f.want("east", states{machine.Active: 3})
	if !slices.Equal(f.existing(), before) || len(f.cloud.Launched()) != 3 {
		t.Errorf("the machines are %q after %d launches, want %q", f.existing(), len(f.cloud.Launched()), before)
	}
}

func TestWithoutForceAClusterThatReportsAgainIsKept(t *testing.T) {
	for name, returns := range map[string]bool{"it reports again": true, "it stays silent": false} {
		t.Run(name, func(t *testing.T) {
			f := newLeavingFleet(t)
			f.operator("east").silent = true
			f.advance(10 * time.Minute)
			if err := f.state.Forget(t.Context(), "east", false); err != nil {
				t.Fatal(err)
			}
			f.operator("east").silent = !returns
			f.advance(20 * time.Second)
			f.updateRoster()
			f.advance(time.Second)
			f.start()
			if kept := f.states("east")[machine.Active] == 3; kept != returns || kept != (len(f.provider.forgotten) == 0) {
				t.Errorf("the cluster has %v, and the provider has forgotten %q", f.states("east"), f.provider.forgotten)
			}
		})
	}
}

func TestTheStateSaysWhetherAClusterHasReportedLately(t *testing.T) {
	f := newLeavingFleet(t)
	expect := func(when string, want bool) {
		t.Helper()
		f.updateRoster()
		state, err := f.state.Describe(t.Context(), "east")
		if active := f.clock.Now().Before(state.SilentAt); err != nil || active != want {
			t.Errorf("%s, it is active until %s at %s (%v)", when, state.SilentAt, f.clock.Now(), err)
		}
	}
	f.advance(20 * time.Minute)
	expect("while it repeats its roll-up", true)
	f.operator("east").silent = true
	f.start()
	f.demand("west")
	f.advance(4 * time.Minute)
	expect("after a restart", true)
	f.advance(time.Minute)
	expect("after policy.silentAfter", false)
}

func TestOtherReplicasFreeTheStockOfAForgottenCluster(t *testing.T) {
	f := newLeavingFleet(t)
	other := f.second()
	f.advance(10 * time.Second)
	f.other = nil
	other.store = f.store
	other.runner.Store = f.runner.Store
	silence := func() {
		other.advance(time.Minute)
		other.engine().SetPeers(other.clock.Now(), nil)
		other.updateRoster()
	}
	silence()
	other.wantFree(0)
	f.forget("east")
	f.updateRoster()
	silence()
	other.wantFree(3)
}
