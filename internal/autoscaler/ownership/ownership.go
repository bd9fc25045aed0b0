// Package ownership lets several autoscalers divide the clusters among them. It knows which clusters this one may work for, and exchanges
// the use of the stock with the others. It never decides who owns a cluster: an implementation of Replicas does.
//
// Start reading at Table.
package ownership

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/base/backoff"
)

// Replicas divides the clusters among several autoscalers with one state store, so that each cluster has one owner at a
// time. Package internal/autoscaler/replicas implements it with a WatchGroup, and with a Lease. Without it, one autoscaler owns all clusters.
type Replicas interface {
	// Member returns the unique name of the replica. It is empty if only one replica works at a time, so that no shares are exchanged.
	Member() string
	// Register registers the metrics of the group.
	Register(registry prometheus.Registerer) error
	// Run participates until ctx ends. It returns when other replicas have taken over the clusters of this one.
	Run(ctx context.Context) error
	// Ready returns an error while the replica does not have its share of the clusters.
	Ready() error
	// Owned returns what the replica owns. The channel is closed when the result of Owned or Owner may have changed.
	Owned() (owned []Ownership, changed <-chan struct{})
	// Owner returns the address of another replica that owns the cluster; empty if none is known.
	Owner(cluster string) string
	// Do calls work, which writes to the state store or calls the provider, if the replica has owned the cluster without
	// interruption since the Ownership with this number began. No other replica gets the cluster before work returns.
	Do(ctx context.Context, cluster string, ownership uint64, work func(context.Context) error) error
}

// Ownership is a set of clusters that the replica has owned since the same time. A cluster that it loses and gets again is in a new one.
type Ownership struct {
	// No is a unique number, and not 0.
	No  uint64
	Has func(cluster string) bool
}

// alone implements Replicas for an autoscaler without other replicas.
type alone struct{}

func (alone) Member() string                       { return "" }
func (alone) Register(prometheus.Registerer) error { return nil }
func (alone) Ready() error                         { return nil }
func (alone) Owner(string) string                  { return "" }

func (alone) Run(ctx context.Context) error {
	<-ctx.Done()
	return nil
}

func (alone) Owned() ([]Ownership, <-chan struct{}) {
	return []Ownership{{No: 1, Has: func(string) bool { return true }}}, nil
}

func (alone) Do(ctx context.Context, _ string, _ uint64, work func(context.Context) error) error {
	return work(ctx)
}

// Table has the clusters that the replica owns and whose state it has loaded.
type Table struct {
	Replicas
	log logr.Logger
	// lost wakes Follow for LoadAgain.
	lost chan struct{}

	mu sync.RWMutex
	// loaded are the ownerships whose clusters are loaded, except the clusters in reload.
	loaded []Ownership
	reload map[string]bool
	// incomplete: in the last load, a request for a cluster has failed.
	incomplete bool
	// failure is the error of the last load by Follow.
	failure error
}

// NewTable returns an empty table. Without replicas, the autoscaler owns all clusters.
func NewTable(replicas Replicas, log logr.Logger) *Table {
	if replicas == nil {
		replicas = alone{}
	}
	return &Table{Replicas: replicas, log: log, lost: make(chan struct{}, 1), reload: map[string]bool{}}
}

// find returns the number of the Ownership with a cluster, or 0 if there is none.
func find(ownerships []Ownership, cluster string) uint64 {
	if i := slices.IndexFunc(ownerships, func(o Ownership) bool { return o.Has(cluster) }); i >= 0 {
		return ownerships[i].No
	}
	return 0
}

func (t *Table) ownership(cluster string) uint64 {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.reload[cluster] {
		return 0
	}
	return find(t.loaded, cluster)
}

// Loaded reports whether the replica has got the cluster, and has loaded its state.
func (t *Table) Loaded(cluster string) bool { return t.ownership(cluster) != 0 }

// Owns reports whether the replica may work for the cluster now.
func (t *Table) Owns(ctx context.Context, cluster string) bool {
	return t.Work(ctx, cluster, func(context.Context) error { return nil }) == nil
}

// Work calls f, which writes for a cluster, if the replica owns it. Otherwise it returns engine.ErrNotOwned.
func (t *Table) Work(ctx context.Context, cluster string, f func(context.Context) error) (err error) {
	ownership := t.ownership(cluster)
	called := false
	if ownership != 0 {
		err = t.Do(ctx, cluster, ownership, func(ctx context.Context) error {
			called = true
			return f(ctx)
		})
	}
	if !called {
		return engine.ErrNotOwned
	}
	if errors.Is(err, store.ErrLost) {
		t.log.Error(err, "Another process has saved the cluster's state; loading it again", "cluster", cluster)
		t.mu.Lock()
		t.reload[cluster] = true
		t.mu.Unlock()
		t.LoadAgain()
	}
	return err
}

// LoadAgain makes Follow load the clusters that are lost, or whose state could not be read.
func (t *Table) LoadAgain() {
	select {
	case t.lost <- struct{}{}:
	default:
	}
}

// LoadError returns why the replica has loaded none of its clusters. It returns nil before the first attempt.
func (t *Table) LoadError() error {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if t.failure == nil || len(t.loaded) > 0 {
		return nil
	}
	return fmt.Errorf("loading the state: %w", t.failure)
}

// Ready is that of Replicas, and also returns LoadError.
func (t *Table) Ready() error { return errors.Join(t.Replicas.Ready(), t.LoadError()) }

const (
	// followRetry is the pause before clusters are loaded again, after a failure or while earlier work for them is in progress.
	followRetry = 100 * time.Millisecond
	// maxFollowRetry bounds the pause, which doubles with each further failure.
	maxFollowRetry = 3 * time.Second
)

// Follow calls restore whenever the clusters of the replica change, and after a failed request.
func (t *Table) Follow(ctx context.Context, c clock.Clock, restore func(context.Context) error) error {
	pause := followRetry
	for ctx.Err() == nil {
		_, changed := t.Owned()
		err := restore(ctx)
		if err != nil && ctx.Err() == nil {
			t.log.Error(err, "Loading the state of clusters, will retry")
		}
		t.mu.Lock()
		t.failure = err
		failed := err != nil || t.incomplete
		waiting := len(t.reload) > 0
		t.mu.Unlock()
		if !failed {
			pause = followRetry
		}
		var retry <-chan time.Time
		if failed || waiting {
			retry = c.After(pause)
		}
		if failed {
			pause = backoff.Next(pause, followRetry, maxFollowRetry)
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-t.lost:
		case <-retry:
		}
	}
	return ctx.Err()
}

// Change is the clusters that have to be loaded.
type Change struct {
	gained []Ownership
	// again are clusters of older ownerships. busy are those with earlier work in progress, which are loaded later.
	again, busy map[string]bool
}

// Empty reports whether nothing has to be loaded.
func (c Change) Empty() bool { return len(c.gained) == 0 && len(c.again) == 0 }

// Has reports whether a cluster has to be loaded.
func (c Change) Has(cluster string) bool {
	return c.again[cluster] || (!c.busy[cluster] && find(c.gained, cluster) != 0)
}

// Release removes the clusters that are not owned any more or have to be loaded again, from the table and from the engine. The caller
// holds the engine's lock.
func (t *Table) Release(now time.Time, owned []Ownership, e *engine.Engine) Change {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := Change{again: map[string]bool{}, busy: map[string]bool{}}
	before := t.loaded
	t.loaded = nil
	for _, o := range owned {
		if slices.ContainsFunc(before, func(l Ownership) bool { return l.No == o.No }) {
			t.loaded = append(t.loaded, o)
		} else {
			c.gained = append(c.gained, o)
		}
	}
	for _, id := range e.Clusters() {
		if loaded := !t.reload[id] && find(t.loaded, id) != 0; !loaded && !e.Forget(now, id) {
			c.busy[id] = true
			t.reload[id] = true
		} else if loaded && e.Refuses(id) != nil && !e.HasOnlySummary(id) { // its state could not be read
			c.again[id] = true
		}
	}
	for id := range t.reload {
		switch {
		case c.busy[id]:
		case find(owned, id) != 0:
			c.again[id] = true
		default:
			delete(t.reload, id)
		}
	}
	if c.Empty() {
		t.incomplete = false
	}
	return c
}

// Add records that the clusters of a change are loaded. unread has the errors of those that the engine holds.
func (t *Table) Add(c Change, unread map[string]error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.incomplete = slices.ContainsFunc(slices.Collect(maps.Values(unread)), func(err error) bool { return errors.Is(err, store.ErrNotLoaded) })
	t.loaded = append(t.loaded, c.gained...)
	maps.DeleteFunc(t.reload, func(id string, _ bool) bool { return c.again[id] })
}
