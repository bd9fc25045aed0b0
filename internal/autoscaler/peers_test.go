package autoscaler

import (
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

// second returns the world of another replica: it has the same clock and cloud, and other clusters.
func (w *world) second() *world {
	w.t.Helper()
	other := newWorld(w.t, w.policy)
	other.clock = w.clock
	other.cloud = w.cloud
	other.ids = 1_000_000
	other.name = "second"
	w.name = "first"
	other.wrap = w.wrap
	other.start()
	w.cloud.Provider().Connect(func(event provider.Event) {
		w.runner.Event(event)
		other.runner.Event(event)
	})
	w.other = other
	return other
}

// exchange sends each replica's share to the other one, through the store of the first.
func (w *world) exchange() {
	w.t.Helper()
	now := w.clock.Now()
	for _, r := range []*world{w, w.other} {
		if err := w.store.SaveShare(w.t.Context(), r.engine().Share(now, r.name)); err != nil {
			w.t.Fatal(err)
		}
	}
	shares, err := w.store.Shares(w.t.Context())
	if err != nil || len(shares) != 2 {
		w.t.Fatalf("%d shares, %v, want 2", len(shares), err)
	}
	w.engine().SetPeers(now, []engine.Share{shares[1]})
	w.other.engine().SetPeers(now, []engine.Share{shares[0]})
}

// Several replicas share stock and preempt like a single one.
func TestReplicasShareTheStock(t *testing.T) {
	policy := testPolicy()
	policy.Preemption = true
	w := newWorld(t, policy, offering("cpu-4", 4, 1, map[string]int32{"a": 8}))
	other := w.second()
	w.demand("batch", nodes(0, 12, false))
	w.advance(2 * time.Minute)
	w.want("batch", states{machine.Active: 8})

	other.demand("equal", nodes(0, 2, false))
	w.advance(2 * time.Minute)
	w.want("batch", states{machine.Active: 8})
	if len(other.notes) > 0 {
		t.Errorf("the other replica tries to use a stock that is taken: %v", other.notes)
	}

	w.operator("batch").slow = true
	other.demand("shop", nodes(1000, 3, false))
	w.advance(time.Minute)
	w.operator("batch").slow = false
	w.advance(4 * time.Minute)
	w.want("batch", states{machine.Active: 5})
	other.want("shop", states{machine.Active: 3})
	other.want("equal", states{})
	if got := len(w.cloud.Launched()); got != 11 {
		t.Errorf("%d machines were launched, want 8 and 3 more", got)
	}
	before := len(w.notes) + len(other.notes)
	w.advance(6 * time.Minute)
	if after := len(w.notes) + len(other.notes); after > before {
		t.Errorf("%d things happen that change nothing:\n%v\n%v", after-before, w.notes, other.notes)
	}

	other.demand("shop")
	w.advance(10 * time.Minute)
	if got := len(w.cloud.Machines()); got != 8 {
		t.Errorf("%d machines exist, want all that there are", got)
	}
	other.want("shop", states{})
}

// The last share of a failed replica still exists. The machines and claims of its clusters are counted only once.
func TestAFailedReplicasClustersAreCountedOnce(t *testing.T) {
	policy := testPolicy()
	policy.Preemption = true
	w := newWorld(t, policy, offering("cpu-4", 4, 1, map[string]int32{"a": 8}))
	failing := w.second()
	w.demand("batch", nodes(0, 4, false))
	failing.demand("shop", nodes(1000, 3, false))
	w.advance(2 * time.Minute)
	w.want("batch", states{machine.Active: 4})
	failing.want("shop", states{machine.Active: 3})
	failing.demand("shop", nodes(1000, 6, false)) // one is free, and two are claimed
	failing.turn()
	w.clock.Step(policy.PassDebounce)
	failing.turn()
	w.exchange()

	// The first replica takes over the cluster.
	last := failing.engine().Share(w.clock.Now(), failing.name)
	if len(last.Clusters["shop"].Used) != 1 {
		t.Fatalf("the failed replica's last share is %v", last)
	}
	w.other = nil
	saved, err := failing.store.Load(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	w.engine().Restore(w.clock.Now(), saved)
	w.operators["shop"] = failing.operators["shop"]
	w.cloud.Provider().Connect(w.runner.Event)
	for range 60 {
		w.engine().SetPeers(w.clock.Now(), []engine.Share{last})
		w.advance(5 * time.Second)
	}
	w.want("shop", states{machine.Active: 6})
	w.want("batch", states{machine.Active: 2})
	if got := len(w.cloud.Launched()); got != 10 {
		t.Errorf("%d machines were launched, want 7 and 3 more", got)
	}
}

// A replica ends, and it takes long until another one has loaded its cluster.
func TestTheMachinesOfASilentReplicaCountUntilAnotherOneReportsThem(t *testing.T) {
	w := newWorld(t, testPolicy(), offering("cpu-4", 4, 1, map[string]int32{"a": 8}))
	other := w.second()
	other.demand("shop", nodes(0, 8, false))
	w.advance(2 * time.Minute)
	other.want("shop", states{machine.Active: 8})
	w.demand("batch", nodes(0, 4, false))
	w.advance(time.Minute)
	exchange := func(shares ...engine.Share) {
		for range 12 {
			w.engine().SetPeers(w.clock.Now(), shares)
			w.advance(5 * time.Second)
		}
	}
	w.other = nil
	exchange()
	unreadable := engine.New(w.policy, nil, nil)
	unreadable.Restore(w.clock.Now(), engine.Saved{Corrupt: map[string]error{"shop": errCrash}})
	exchange(unreadable.Share(w.clock.Now(), "third"))
	if len(w.notes) > 0 {
		t.Fatalf("all 8 machines run, and the replica requests more: %v", w.notes)
	}

	for _, id := range w.existing() {
		w.cloud.Delete(id)
	}
	other.demand("shop")
	other.settle()
	exchange(other.engine().Share(w.clock.Now(), "fourth"))
	w.want("batch", states{machine.Active: 4})
}
