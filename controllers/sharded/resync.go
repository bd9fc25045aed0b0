package sharded

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/drover-sh/drover/internal/sharding"
)

// Resync configures the periodic reconciles that happen without an event. Each object is due at its own time within the period, so that the
// objects are not all enqueued at once.
type Resync struct {
	// Period is the time between two resyncs of an object. It has to be a multiple of Slice. Zero means cache.Options.SyncPeriod, which is
	// 10 hours by default. A negative value disables resyncs.
	Period time.Duration
	// Tick is the time between two checks for objects that are due. Zero means a minute, or Slice if that is shorter.
	Tick time.Duration
	// Slice divides the period into time slots of this length. All objects in one slot are due together. It has to be a whole number of
	// seconds. Zero means a minute.
	Slice time.Duration
}

const (
	defaultResyncPeriod = 10 * time.Hour
	defaultResyncTick   = time.Minute
	defaultResyncSlice  = time.Minute
	// minDefaultResyncTick keeps the default Tick positive if Slice is invalid.
	minDefaultResyncTick = time.Second
)

// withDefaults fills in the empty fields. syncPeriod is cache.Options.SyncPeriod, and may be nil.
func (r Resync) withDefaults(syncPeriod *time.Duration) Resync {
	if r.Period == 0 && syncPeriod != nil {
		r = r.withSyncPeriod(*syncPeriod)
	}
	r.Period = cmp.Or(r.Period, defaultResyncPeriod)
	r.Slice = cmp.Or(r.Slice, defaultResyncSlice)
	if r.Tick == 0 {
		r.Tick = min(defaultResyncTick, max(r.Slice, minDefaultResyncTick))
	}
	return r
}

// withSyncPeriod sets Period to the valid value that is nearest to syncPeriod. As in controller-runtime, zero disables resyncs.
func (r Resync) withSyncPeriod(syncPeriod time.Duration) Resync {
	if syncPeriod <= 0 {
		return Resync{Period: -1}
	}
	if r.Slice == 0 && syncPeriod%defaultResyncSlice != 0 {
		r.Slice = time.Second
	}
	slice := cmp.Or(r.Slice, defaultResyncSlice)
	r.Period = max(syncPeriod.Round(slice), slice)
	return r
}

func (r Resync) isDisabled() bool { return r.Period < 0 }

func (r Resync) validate(field string) error {
	if r.isDisabled() {
		return nil
	}
	if r.Tick < 0 {
		return fmt.Errorf("%s.tick: %s is negative", field, r.Tick)
	}
	return r.schedule().Validate(field)
}

func (r Resync) schedule() sharding.Resync { return sharding.Resync{Period: r.Period, Slice: r.Slice} }

// runResync calls the event handlers for the objects whose resync is due, until ctx ends. Every member computes the same times, so an
// object keeps its resync time when it moves to another member.
func (c *caches) runResync(ctx context.Context) {
	config := c.resync
	if config.isDisabled() {
		return
	}
	var doneUntil time.Time
	wait.UntilWithContext(ctx, func(context.Context) {
		due := config.schedule().Tick(doneUntil, time.Now())
		for _, k := range c.kinds {
			dueKeys := slices.DeleteFunc(k.store.indexer.ListKeys(), func(key string) bool { return !due.Has(key) })
			c.Look(func(m *sharding.Member) { k.resync(dueKeys, m.Served()) })
		}
		doneUntil = due.Done(doneUntil)
	}, config.Tick)
}

// resync sends an update event with identical old and new objects, as an informer does. It skips objects that the member does not serve.
// Controllers apply their predicates to these events, and queue the requests at low priority.
func (k *kind) resync(keys []string, served sharding.Set) {
	if !k.hasReconciler() {
		return // otherwise the resync of each child would enqueue its parent again
	}
	var notifications []notification
	for _, key := range keys {
		obj, ok := k.store.get(key)
		if ok && k.store.isInAny(key, served) {
			notifications = append(notifications, notification{oldObj: obj, newObj: obj})
		}
	}
	k.notifier.notify(notifications)
}

// hasReconciler reports whether a controller reconciles this kind, that is, has passed it to Builder.For. The caller holds the member's
// lock.
func (k *kind) hasReconciler() bool {
	return slices.ContainsFunc(k.caches.progress, func(p *queueProgress) bool { return p.kind == k })
}
