package sharded

import (
	"context"
	"slices"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
)

// maxListAttempts is how often a list reads a full cache while that differs from the member's own cache.
const maxListAttempts = 4

// listComplete returns the matching objects of all members, and those without a label. The result is one state of the kind, as with one
// replica. f is the form that has all that the list reads. j is nil outside of a reconcile.
func (r *reader) listComplete(ctx context.Context, j *job, k *kind, f form, options *client.ListOptions) ([]client.Object, error) {
	// The member's own cache waits for the previous owner's writes. The full caches then wait until they are as new as that cache.
	if err := r.whenComplete(ctx, j, k, func(*sharding.Member) error { return nil }); err != nil {
		return nil, err
	}
	if k.hasFullCache(wholeObjects, options.Namespace) {
		return r.listFromFullCache(ctx, j, k, wholeObjects, options)
	}
	if !k.hasFullCache(f, options.Namespace) {
		found, answered, err := r.listByIndex(ctx, j, k, options)
		if answered || err != nil {
			return found, err
		}
	}
	return r.listFromFullCache(ctx, j, k, f, options)
}

// hasFullCache reports whether full caches of a form run for a list in this namespace.
func (k *kind) hasFullCache(f form, namespace string) bool {
	return !slices.ContainsFunc(k.listWatchesFor(namespace), func(lw *listWatch) bool { return lw.fullCaches.byForm[f].Load() == nil })
}

// listEntries returns the matching entries of the full caches of a form.
func (k *kind) listEntries(ctx context.Context, f form, options *client.ListOptions) (all []*entry, err error) {
	for _, lw := range k.listWatchesFor(options.Namespace) {
		entries, err := lw.fullCache(f).list(ctx, options)
		if err != nil {
			return nil, err
		}
		all = append(all, entries...)
	}
	return all, nil
}

// awaitOwnCaches waits until the member's own cache has the changes of own objects that the full caches of a form have.
func (k *kind) awaitOwnCaches(ctx context.Context, f form, namespace string) error {
	for _, lw := range k.listWatchesFor(namespace) {
		if err := lw.awaitOwnCache(ctx, lw.fullCache(f).newestChanges()); err != nil {
			return err
		}
	}
	return nil
}

// listFromFullCache takes all objects from the full caches, also the member's own.
func (r *reader) listFromFullCache(ctx context.Context, j *job, k *kind, f form, options *client.ListOptions) ([]client.Object, error) {
	var entries []*entry
	var compared comparison
	for range maxListAttempts {
		var err error
		if entries, err = k.listEntries(ctx, f, options); err != nil {
			return nil, err
		}
		if compared, err = r.compareWithOwnCache(ctx, j, k, entries, options); err != nil {
			return nil, err
		}
		// Otherwise a Get right after the list would find an object that the list lacks. Either of the caches may be behind.
		if !compared.ownCacheHasMore {
			break
		}
		if err := k.awaitOwnCaches(ctx, f, options.Namespace); err != nil {
			return nil, err
		}
	}
	r.caches.DoWork(func(m *sharding.Member) {
		for _, e := range compared.newer {
			k.recordNewerRead(m, j, e.object(), e.vn)
		}
	})
	found := make([]client.Object, 0, len(entries))
	for _, e := range entries {
		if compared.missing[e] {
			exists, err := r.exists(ctx, k, e.key())
			if err != nil {
				return nil, err
			}
			if !exists {
				continue
			}
		}
		found = append(found, e.object())
	}
	return found, nil
}

// A comparison says how the result of a list in a full cache differs from the result in the member's own cache.
type comparison struct {
	// own is the result in the member's own cache.
	own []client.Object
	// foreign has the entries of the objects that the member does not own.
	foreign []*entry
	// newer has the entries of own objects whose last change the own cache has not reached yet.
	newer []*entry
	// missing has the entries of own objects that the own cache does not have any more. The full cache does not wait for a deletion from
	// before a handoff, as the member does not know its resourceVersion. But such an object may also have been transferred.
	missing map[*entry]bool
	// ownCacheHasMore is true if only the result of the own cache has some object.
	ownCacheHasMore bool
	// isEqual is true if both results have the same own objects, in the same versions.
	isEqual bool
}

// compareWithOwnCache compares the result of a list in a full cache with the member's own cache.
func (r *reader) compareWithOwnCache(ctx context.Context, j *job, k *kind, entries []*entry, options *client.ListOptions) (
	c comparison, err error) {
	err = r.whenComplete(ctx, j, k, func(m *sharding.Member) error {
		own, err := k.selectOwn(m, options)
		c = k.compare(m, entries, own)
		if c.isEqual {
			k.recordListed(j, own)
		}
		return err
	})
	return c, err
}

// recordListed reports to Options.Record that a reconcile has listed own objects. j may be nil. The caller holds the member's lock.
func (k *kind) recordListed(j *job, own []client.Object) {
	if !k.caches.Recording() {
		return
	}
	for _, obj := range own {
		j.recordRead(k, client.ObjectKeyFromObject(obj), k.store.vnByKey[storeKeyOf(obj)], obj, sharding.FromCache)
	}
}

// compare does the work of compareWithOwnCache. The caller holds the member's lock.
func (k *kind) compare(m *sharding.Member, entries []*entry, own []client.Object) comparison {
	c := comparison{own: own, missing: make(map[*entry]bool), isEqual: true}
	unmatched := make(map[client.ObjectKey]sharding.Version, len(own))
	for _, obj := range own {
		unmatched[client.ObjectKeyFromObject(obj)] = versionOf(obj)
	}
	held := m.Held()
	for _, e := range entries {
		if e.vn == noVirtualNode || !held.Has(e.vn) {
			c.foreign = append(c.foreign, e)
			continue
		}
		ownVersion := unmatched[e.key()]
		_, isCached := k.store.get(storeKey(e.key()))
		delete(unmatched, e.key())
		c.isEqual = c.isEqual && ownVersion == e.version
		if k.listWatchIn(e.key().Namespace).isBehind(m, e.version) {
			c.newer = append(c.newer, e)
		} else if !isCached {
			c.missing[e] = true
		}
	}
	c.ownCacheHasMore = len(unmatched) > 0
	c.isEqual = c.isEqual && !c.ownCacheHasMore
	return c
}
