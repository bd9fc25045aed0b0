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
// A member has its own cache, full caches and the API server, and each can be ahead. Three rules restore that order:
//
//   - A read from a full cache waits until that cache has the newest change that the controllers may have seen.
//   - A list from the member's own cache waits until that cache has the changes that they may have seen elsewhere.
//   - A Get does not use the member's own cache while that lacks such a change.

// catchUpPeriod is how often a list checks whether a cache has reached a resourceVersion.
const catchUpPeriod = 2 * time.Millisecond

// seenVersions has the resourceVersions of changes that the controllers may have seen. The member's lock guards it.
type seenVersions struct {
	// newest is the newest change, from any source.
	newest sharding.Version
	// elsewhere has the changes that came from a full cache or from the API server.
	elsewhere versionsByVN
}

// versionsByVN has the resourceVersion of the newest change in each Virtual Node.
type versionsByVN map[sharding.VirtualNode]sharding.Version

func (v versionsByVN) raise(vn sharding.VirtualNode, version sharding.Version) {
	if vn != noVirtualNode && isOlder(v[vn], version) {
		v[vn] = version
	}
}

// sawChange records the resourceVersion of a change of an object. The caller holds the member's lock.
func (lw *listWatch) sawChange(version sharding.Version) {
	if isOlder(lw.seen.newest, version) {
		lw.seen.newest = version
	}
}

// sawElsewhere is like sawChange, for a change of an object in vn that the member's own cache may not have yet.
func (lw *listWatch) sawElsewhere(obj client.Object, vn sharding.VirtualNode, version sharding.Version) {
	lw.kind.store.recentlyCreated.Delete(storeKeyOf(obj))
	lw.sawChange(version)
	lw.seen.elsewhere.raise(vn, version)
}

// seenElsewhere returns the changes that sawElsewhere has recorded.
func (lw *listWatch) seenElsewhere() (changes versionsByVN) {
	lw.kind.caches.Look(func(*sharding.Member) { changes = maps.Clone(lw.seen.elsewhere) })
	return changes
}

// recordNewerRead records that a read has returned an object that did not come from the member's own cache. Later reads, and the object's
// next owner, must not see an older state. j is nil outside of a reconcile. The caller holds the member's lock.
func (k *kind) recordNewerRead(m *sharding.Member, j *job, obj client.Object, vn sharding.VirtualNode) {
	lw := k.listWatchOf(obj)
	lw.sawElsewhere(obj, vn, versionOf(obj))
	if j != nil && vn != noVirtualNode && m.Held().Has(vn) {
		m.Saw(vn, lw.resource, versionOf(obj))
	}
}

// isBehind reports whether the member's own cache may lack the change with this version. The caller holds the member's lock.
func (lw *listWatch) isBehind(m *sharding.Member, version sharding.Version) bool {
	return isOlder(m.Seen(lw.resource), version)
}

// isBehindIn reports whether the controllers may have seen a change in vn that the member's own cache lacks. The caller holds the
// member's lock.
func (lw *listWatch) isBehindIn(m *sharding.Member, vn sharding.VirtualNode) bool {
	version, ok := lw.seen.elsewhere[vn]
	return ok && lw.isBehind(m, version)
}

// awaitOwnCache waits until the member's own cache has those of the awaited changes that are in its Virtual Nodes. It changes awaited.
func (lw *listWatch) awaitOwnCache(ctx context.Context, awaited versionsByVN) error {
	c := lw.kind.caches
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
		hasCaughtUp := f.HasSynced() && (newest == "" || f.hasReached(newest))
		return hasCaughtUp || f.isReplaced()
	})
}

func (f *fullCache) hasReached(version sharding.Version) bool {
	reached := sharding.Version(f.GetStore().LastStoreSyncResourceVersion()) // empty if client-go's feature gate AtomicFIFO is off
	return reached == "" || !isOlder(reached, version)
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
