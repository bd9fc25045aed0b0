package autoscaler

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"gocloud.dev/blob/memblob"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/base/blobstore"
	"github.com/drover-sh/drover/internal/harness/faultybucket"
	"github.com/drover-sh/drover/internal/providers/fake"
)

// killer ends the process at its at-th step: a write to the store or a call of the provider. landed: the step still takes
// effect. After that the process does nothing.
type killer struct {
	mu        sync.Mutex // writes to the store come concurrently
	at, steps int
	landed    bool
	dead      bool
	// queue is true if the changes of the queue are steps, too.
	queue bool
}

func (k *killer) step(effect func() error) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.dead {
		return errCrash
	}
	k.steps++
	if k.steps != k.at {
		return effect()
	}
	k.dead = true
	if k.landed {
		_ = effect()
	}
	return errCrash
}

// intercept makes steps of the requests to the store.
func (k *killer) intercept(r faultybucket.Request, do func() error) error {
	changesQueue := r.Is(faultybucket.Write, "queue/") || r.Is(faultybucket.Delete, "queue/")
	if isSave(r) || (k.queue && changesQueue) {
		return k.step(do)
	}
	return do()
}

type mortalProvider struct {
	provider.Interface
	k *killer
}

func (p mortalProvider) Launch(ctx context.Context, r ...provider.Request) error {
	return p.k.step(func() error { return p.Interface.Launch(ctx, r...) })
}

func (p mortalProvider) Terminate(ctx context.Context, r provider.Ref) error {
	return p.k.step(func() error { return p.Interface.Terminate(ctx, r) })
}

// TestAKillAtAnyStepIsHarmless repeats a scenario and kills the process at another step each time: nothing is launched twice, no machine is
// left over, and the result is the same as without a kill. The queue has many writes, so only some of them are tried.
func TestAKillAtAnyStepIsHarmless(t *testing.T) {
	for _, test := range []struct {
		landed, queue bool
		stride        int
	}{{false, false, 1}, {true, false, 1}, {false, true, 29}, {true, true, 31}} {
		landed := test.landed
		total := 1
		for at := 1; at <= total; at += test.stride {
			k := &killer{at: at, landed: landed, queue: test.queue}
			w := newWorld(t, testPolicy(), small(100))
			w.intercept(k.intercept)
			w.wrap = func(p provider.Interface) provider.Interface { return mortalProvider{p, k} }
			w.start()
			w.operator("east").slow = false
			w.cloud.Latency = 3 * time.Second
			w.onTurn = func() {
				if k.dead {
					k.dead = false
					w.start()
				}
			}
			w.demand("east", cpuNeed(10, 6))
			w.advance(100 * time.Second)
			w.demand("east", cpuNeed(10, 4))
			w.advance(10 * time.Second)
			w.demand("east", cpuNeed(10, 5))
			w.advance(4 * time.Minute)
			if got := fmt.Sprint(w.states("east")); got != fmt.Sprint(states{machine.Active: 5}) || len(w.cloud.Machines()) != 5 {
				t.Fatalf("killed at step %d (landed %v): %s and %d machines in the cloud, want 5 active\n%s", at, landed, got,
					len(w.cloud.Machines()), strings.Join(w.notes, "\n"))
			}
			if got := w.cloud.Launched(); len(got) != 6 {
				t.Fatalf("killed at step %d (landed %v): launched %v, want 6 machines", at, landed, got)
			}
			if at == 1 {
				total = k.steps
			}
		}
		if total < 15 {
			t.Errorf("the story has only %d steps", total)
		}
	}
}

// TestFailedWritesStopEverything: nothing is acknowledged or launched before it is stored.
func TestFailedWritesStopEverything(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	k := &killer{dead: true}
	w.intercept(k.intercept)
	w.start()
	w.demand("east", cpuNeed(10, 2))
	w.advance(20 * time.Second)
	if got := len(w.cloud.Launched()); got != 0 {
		t.Errorf("launched %d machines that are not recorded", got)
	}
	k.dead = false
	w.advance(20 * time.Second)
	w.want("east", states{machine.Active: 2})
}

func TestADirectoryIsPersistent(t *testing.T) {
	ctx := t.Context()
	dir := t.TempDir() + "/state"
	address := "file://" + dir
	w := newWorld(t, testPolicy(), small(100))
	open := func() *store.Store {
		state, err := store.Open(ctx, address)
		if err != nil {
			t.Fatal(err)
		}
		return state
	}
	store := open()
	w.store = store
	w.start()
	w.demand("a cluster: west", cpuNeed(10, 3))
	w.advance(65 * time.Second)
	// Files of an interrupted write are ignored.
	if err := os.WriteFile(filepath.Join(dir, "v1/machines/west.json.18b0c5a1e2f3a4b5.tmp"), []byte("half"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	store = open()
	defer func() { _ = store.Close() }()
	w.store = store
	w.start()
	w.want("a cluster: west", states{machine.Active: 3})
	w.advance(5 * time.Minute)
	w.want("a cluster: west", states{machine.Active: 3})
	if got := len(w.cloud.Launched()); got != 3 {
		t.Errorf("launched %d machines, want 3", got)
	}
	record, err := os.ReadFile(filepath.Join(dir, "v1/machines/a%20cluster:%20west.json"))
	if err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(string(record), `"offering":"small"`); n != 1 {
		t.Errorf("the record repeats the shape %d times", n)
	}
}

// The next process makes the calls at once, not only after listing the machines.
func TestTheCallsOfAStoredRecordAreQueuedAtAShutdown(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	bucket := blobstore.New(w.bucket)
	ctx, stop := context.WithCancel(t.Context())
	w.intercept(func(r faultybucket.Request, do func() error) error {
		if r.Is(faultybucket.Delete, "v1/machines/") { // the last request of a save
			defer stop()
		}
		return do()
	})
	w.start()
	w.demand("east", cpuNeed(10, 2))
	w.decide()
	w.clock.Step(time.Minute)
	w.runner.Turn(ctx)
	queued := 0
	for _, err := range bucket.List(t.Context(), "queue/due/", 0) {
		if err != nil {
			t.Fatal(err)
		}
		queued++
	}
	if queued != 1 || ctx.Err() == nil {
		t.Errorf("%d calls are queued, want one for both machines", queued)
	}
}

// A state may have one object of each kind for each cluster, without a version in its name, and no queue.
func TestAStateWithoutVersionsAndQueueIsKept(t *testing.T) {
	ctx := t.Context()
	w := newWorld(t, testPolicy(), small(100))
	w.cloud.Latency = time.Hour
	w.demand("east", cpuNeed(10, 3))
	w.advance(5 * time.Second)
	w.want("east", states{machine.Requested: 3})
	after := memblob.OpenBucket(nil)
	w.store = store.New(after)
	defer func() { _ = after.Close() }()
	for _, prefix := range []string{"v1/machines/", "v1/rollups/"} {
		data, err := w.bucket.ReadAll(ctx, w.key(prefix+"east/"))
		if err != nil {
			t.Fatal(err)
		}
		if err := after.WriteAll(ctx, prefix+"east.json", data, nil); err != nil {
			t.Fatal(err)
		}
	}
	w.cloud = fake.NewCloud(w.clock, small(100)) // the provider was not called yet
	w.start()
	w.want("east", states{machine.Requested: 3})
	w.advance(2 * time.Minute)
	w.want("east", states{machine.Active: 3})
	if got := len(w.cloud.Launched()); got != 3 {
		t.Errorf("launched %d machines, want 3", got)
	}
	if exists, err := after.Exists(ctx, "v1/machines/east.json"); exists || err != nil {
		t.Errorf("the object without a version is still there: %t, %v", exists, err)
	}
}
