package sharded

import (
	"context"
	"fmt"
	"maps"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
)

// With one replica, all events and reads of a kind come from one informer. So a reconcile that has seen a change never reads an older state.
// With Options.CompleteReads, a member has its own cache and full caches, and each can be ahead. Three rules restore that order:
//
//   - A list from a full cache waits until that cache has the newest change that the controllers may have seen.
//   - A list from the member's own cache waits until that cache has the changes that they may have seen in a full cache.
//   - A Get asks the API server instead of waiting.

// catchUpPeriod is how often a list checks whether a cache has reached a resourceVersion.
const catchUpPeriod = 2 * time.Millisecond

// seenVersions has the resourceVersions of changes that the controllers may have seen. The member's lock guards it.
type seenVersions struct {
	// newest is the newest change, from any source.
	newest sharding.Version
	// inFullCache has the newest change in each Virtual Node that came from a full cache.
	inFullCache map[sharding.VirtualNode]sharding.Version
}

// sawChange records the resourceVersion of a change of an object. The caller holds the member's lock.
func (lw *listWatch) sawChange(version sharding.Version) {
	if isOlder(lw.seen.newest, version) {
		lw.seen.newest = version
	}
}

// sawInFullCache is like sawChange, for a change that the member's own cache may not have yet.
func (lw *listWatch) sawInFullCache(obj client.Object, version sharding.Version) {
	lw.sawChange(version)
	vn, err := lw.kind.caches.mapping.virtualNodeOf(obj)
	if err != nil || !isOlder(lw.seen.inFullCache[vn], version) {
		return
	}
	if lw.seen.inFullCache == nil {
		lw.seen.inFullCache = make(map[sharding.VirtualNode]sharding.Version)
	}
	lw.seen.inFullCache[vn] = version
}

// isBehind reports whether the member's own cache may lack the change with this version. The caller holds the member's lock.
func (lw *listWatch) isBehind(m *sharding.Member, version sharding.Version) bool {
	return isOlder(m.Seen(lw.resource), version)
}

// isBehindFullCacheIn reports whether the controllers may have seen a change in vn that the member's own cache lacks. The caller holds the
// member's lock.
func (lw *listWatch) isBehindFullCacheIn(m *sharding.Member, vn sharding.VirtualNode) bool {
	version, ok := lw.seen.inFullCache[vn]
	return ok && lw.isBehind(m, version)
}

// awaitOwnCache waits until the member's own cache has every change of its objects that the controllers may have seen in a full cache.
func (lw *listWatch) awaitOwnCache(ctx context.Context) error {
	c := lw.kind.caches
	var awaited map[sharding.VirtualNode]sharding.Version
	c.Look(func(*sharding.Member) { awaited = maps.Clone(lw.seen.inFullCache) })
	if len(awaited) == 0 {
		return nil
	}
	return pollUntil(ctx, func() bool {
		c.Look(func(m *sharding.Member) {
			held := m.Held()
			maps.DeleteFunc(awaited, func(vn sharding.VirtualNode, version sharding.Version) bool {
				return !held.Has(vn) || !lw.isBehind(m, version)
			})
		})
		return len(awaited) == 0
	})
}

// catchUp waits until the full cache is filled, and has every change that the controllers may have seen.
func (f *fullCache) catchUp(ctx context.Context) error {
	var newest sharding.Version
	f.listWatch.kind.caches.Look(func(*sharding.Member) { newest = f.listWatch.seen.newest })
	return pollUntil(ctx, func() bool {
		if !f.HasSynced() {
			return false
		}
		reached := sharding.Version(f.GetStore().LastStoreSyncResourceVersion()) // empty if client-go's feature gate AtomicFIFO is off
		return newest == "" || reached == "" || !isOlder(reached, newest)
	})
}

// pollUntil blocks until the condition is true, and returns ErrBlocked if ctx ends first.
func pollUntil(ctx context.Context, condition func() bool) error {
	const immediately = true
	err := wait.PollUntilContextCancel(ctx, catchUpPeriod, immediately, func(context.Context) (bool, error) { return condition(), nil })
	if err != nil {
		return fmt.Errorf("%w: %w", ErrBlocked, context.Cause(ctx))
	}
	return nil
}
