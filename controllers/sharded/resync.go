package sharded

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/drover-sh/drover/sharding"
)

// Resync configures when objects are reconciled without an event. Each object has its own time in the period, so that
// they are not all enqueued at once.
type Resync struct {
	// Period is the time between two resyncs of an object, a multiple of Slice. Zero means 10 hours, as in
	// controller-runtime; a negative value disables resyncs.
	Period time.Duration
	// Tick is the time between two checks for objects that are due. Zero means a minute, or Slice if that is shorter.
	Tick time.Duration
	// Slice is the part of the period in which objects are due together, in whole seconds. Zero means a minute.
	Slice time.Duration
}

const (
	defaultResyncPeriod = 10 * time.Hour
	defaultResyncTick   = time.Minute
	defaultResyncSlice  = time.Minute
)

func (r Resync) withDefaults() Resync {
	r.Period = cmp.Or(r.Period, defaultResyncPeriod)
	r.Slice = cmp.Or(r.Slice, defaultResyncSlice)
	r.Tick = cmp.Or(r.Tick, min(defaultResyncTick, max(r.Slice, time.Second)))
	return r
}

func (r Resync) validate(field string) error {
	if r.Period < 0 {
		return nil
	}
	if r.Tick < 0 {
		return fmt.Errorf("%s.tick: %s is negative", field, r.Tick)
	}
	return r.slicing().Validate(field)
}

func (r Resync) slicing() sharding.Resync { return sharding.Resync{Period: r.Period, Slice: r.Slice} }

// resync calls event handlers for objects that are due, until ctx ends. Every member computes the same times, so an object keeps its
// time when it moves to another member.
func (c *caches) resync(ctx context.Context, when Resync) {
	if when.Period < 0 {
		return
	}
	var last time.Time
	wait.UntilWithContext(ctx, func(context.Context) {
		due := when.slicing().Tick(last, time.Now())
		for _, k := range c.kinds {
			keys := slices.DeleteFunc(k.store.indexer.ListKeys(), func(key string) bool { return !due.Has(key) })
			c.Look(func(m *sharding.Member) { k.resync(keys, m.Served()) })
		}
		last = due.Done(last)
	}, when.Tick)
}

// resync reports objects as updated without a change, as an informer does. Controllers apply their predicates, and queue
// the requests at low priority. Kinds without a controller are skipped, so that children do not enqueue their parents again.
func (k *kind) resync(keys []string, served sharding.Set) {
	if !slices.ContainsFunc(k.caches.progress, func(p *progress) bool { return p.kind == k }) {
		return
	}
	var notices []notice
	for _, key := range keys {
		if obj, ok := k.store.get(key); ok {
			if vn, err := k.caches.mapping.of(obj); err == nil && served.Has(vn) {
				notices = append(notices, notice{old: obj, object: obj})
			}
		}
	}
	k.notifier.notify(notices)
}
