package sharded

import (
	"context"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/sharding"
)

// listComplete returns the matching objects of all members, and those without a label. The member's own objects come from its own cache,
// which has everything that their previous owner has read or written. All others come from the full caches. j is nil outside of a reconcile.
func (r *reader) listComplete(ctx context.Context, j *job, k *kind, f form, options *client.ListOptions) ([]client.Object, error) {
	// Wait for a handoff first, so that the objects of the full caches do not get old meanwhile.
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
	var own, others, vanished []client.Object
	err := r.whenComplete(ctx, j, k, func(m *sharding.Member) (err error) {
		own, err = k.selectHeld(m, options)
		others, vanished = k.withoutOwn(m, all)
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, obj := range vanished {
		exists, err := r.exists(ctx, k, client.ObjectKeyFromObject(obj))
		if err != nil {
			return nil, err
		}
		if exists {
			others = append(others, obj)
		}
	}
	return append(own, others...), nil
}

// withoutOwn returns those objects of a full cache for which the member's own cache cannot answer. It returns an object as vanished if the
// own cache has dropped it without seeing its deletion: it was deleted before a handoff, or has been transferred and still exists. The
// caller holds the member's lock.
func (k *kind) withoutOwn(m *sharding.Member, all []client.Object) (others, vanished []client.Object) {
	held := m.Held()
	for _, obj := range all {
		key := storeKeyOf(obj)
		if cached, ok := k.store.get(key); ok && k.caches.isInAny(cached, held) {
			continue
		}
		if !k.caches.isInAny(obj, held) || k.listWatchOf(obj).isBehind(m, versionOf(obj)) {
			others = append(others, obj)
			continue
		}
		if _, wasDeleted := k.store.recentlyDeleted.Get(key); !wasDeleted {
			vanished = append(vanished, obj)
		}
	}
	return others, vanished
}

// isBehind reports whether the member's own cache may lack the change with this version. The caller holds the member's lock.
func (lw *listWatch) isBehind(m *sharding.Member, version sharding.Version) bool {
	return isOlder(m.Seen(lw.resource), version)
}
