package sharded

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
)

// listComplete returns the matching objects of all members, and those without a label. All come from the full caches, so that the result is
// one state of the kind, as with one replica. j is nil outside of a reconcile.
func (r *reader) listComplete(ctx context.Context, j *job, k *kind, f form, options *client.ListOptions) ([]client.Object, error) {
	// The member's own cache waits for the previous owner's writes. The full caches then wait until they are as new as that cache.
	if err := r.whenComplete(ctx, j, k, func(*sharding.Member) error { return nil }); err != nil {
		return nil, err
	}
	var all []client.Object
	for _, lw := range k.listWatchesFor(options.Namespace) {
		listed, err := lw.fullCache(f).list(ctx, options)
		if err != nil {
			return nil, err
		}
		all = append(all, listed...)
	}
	var compared comparison
	err := r.whenComplete(ctx, j, k, func(m *sharding.Member) error {
		compared = k.compareWithOwnCache(m, all)
		return nil
	})
	if err != nil {
		return nil, err
	}
	k.recordNewerReads(j, compared.newer)
	found := append(compared.agreed, compared.newer...)
	for _, obj := range compared.missing {
		exists, err := r.exists(ctx, k, client.ObjectKeyFromObject(obj))
		if err != nil {
			return nil, err
		}
		if exists {
			found = append(found, obj)
		}
	}
	return found, nil
}

// A comparison divides the objects of a full cache by what the member's own cache says about them.
type comparison struct {
	// newer has the member's own objects whose last change its own cache has not reached yet.
	newer []client.Object
	// missing has the member's own objects that its own cache does not have any more. The full cache does not wait for a deletion from
	// before a handoff, as the member does not know its resourceVersion. But such an object may also have been transferred.
	missing []client.Object
	// agreed has all others.
	agreed []client.Object
}

// compareWithOwnCache compares objects of a full cache with the member's own cache. The caller holds the member's lock.
func (k *kind) compareWithOwnCache(m *sharding.Member, objs []client.Object) (c comparison) {
	held := m.Held()
	for _, obj := range objs {
		_, isCached := k.store.get(storeKeyOf(obj))
		switch {
		case !k.caches.isInAny(obj, held):
			c.agreed = append(c.agreed, obj)
		case k.listWatchOf(obj).isBehind(m, versionOf(obj)):
			c.newer = append(c.newer, obj)
		case isCached:
			c.agreed = append(c.agreed, obj)
		default:
			c.missing = append(c.missing, obj)
		}
	}
	return c
}

// recordNewerReads records that a list has returned own objects that are newer than the member's own cache. Later reads, and the next owner,
// must not see an older state. j is nil outside of a reconcile.
func (k *kind) recordNewerReads(j *job, objs []client.Object) {
	if len(objs) == 0 {
		return
	}
	k.caches.DoWork(func(m *sharding.Member) {
		held := m.Held()
		for _, obj := range objs {
			lw := k.listWatchOf(obj)
			lw.sawInFullCache(obj, versionOf(obj))
			vn, err := k.caches.mapping.virtualNodeOf(obj)
			if err == nil && j != nil && held.Has(vn) {
				m.Saw(vn, lw.resource, versionOf(obj))
			}
		}
	})
}
