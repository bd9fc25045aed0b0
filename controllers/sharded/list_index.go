package sharded

import (
	"context"
	"slices"
	"time"

	"golang.org/x/time/rate"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
)

// Most lists select the children of the reconciled object, which the member's own cache has. So a list first asks the index of all objects
// which objects match, and in which versions. It takes the own ones from the own cache, and fetches the few others from the API server.
//
// A result from several sources could show a state that never existed: a user moves a reference from one object to another, and the list has
// it in neither. So the result counts only if each object has exactly the version that the index has.

const (
	// maxFetchesOfAList is the most objects that one list fetches. If a list needs more, the member caches the whole kind.
	maxFetchesOfAList = 16
	// The member also caches the whole kind if its lists keep sending more than fetchRate requests a second.
	fetchRate  = 5
	fetchBurst = 200
)

func newFetchLimiter() *rate.Limiter { return rate.NewLimiter(fetchRate, fetchBurst) }

// listByIndex returns a complete list without a cache of the whole kind. answered is false if such a cache is needed, or would be cheaper.
func (r *reader) listByIndex(ctx context.Context, j *job, k *kind, options *client.ListOptions) (found []client.Object, answered bool, err error) {
	listWatches := k.listWatchesFor(options.Namespace)
	lacksIndex := func(lw *listWatch) bool { return !lw.fullCache(onlyIndex).hasIndexes(indexNamesOf(options)) }
	if slices.ContainsFunc(listWatches, lacksIndex) {
		return nil, false, nil
	}
	for range maxListAttempts {
		entries, err := k.listEntries(ctx, onlyIndex, options)
		if err != nil {
			return nil, false, err
		}
		compared, err := r.compareWithOwnCache(ctx, j, k, entries, options)
		if err != nil {
			return nil, false, err
		}
		unfetched := slices.DeleteFunc(slices.Clone(compared.foreign), func(e *entry) bool { return e.object() != nil })
		if compared.isEqual && len(unfetched) == 0 {
			return k.joinResults(compared), true, nil
		}
		if len(unfetched) > maxFetchesOfAList || !k.fetchLimiter.AllowN(time.Now(), len(unfetched)) {
			return nil, false, nil
		}
		if err := r.fetchEntries(ctx, k, unfetched); err != nil {
			return nil, false, err
		}
		for _, lw := range listWatches {
			if err := lw.awaitOwnCache(ctx, lw.fullCache(onlyIndex).newestChanges()); err != nil {
				return nil, false, err
			}
		}
	}
	// The objects keep changing, or the index lags behind a deletion. One request gives one state.
	if !k.fetchLimiter.AllowN(time.Now(), maxFetchesOfAList) {
		return nil, false, nil
	}
	found, err = r.listLive(ctx, j, k, options)
	return found, true, err
}

// joinResults returns the own and the foreign objects of a list.
func (k *kind) joinResults(c comparison) []client.Object {
	if len(c.foreign) == 0 {
		return c.own
	}
	found := c.own
	k.caches.DoWork(func(*sharding.Member) {
		for _, e := range c.foreign {
			k.listWatchIn(e.key().Namespace).sawChange(e.version)
			found = append(found, e.object())
		}
	})
	return found
}

// fetchEntries reads objects from the API server into their entries. If an object has changed, its entry stays empty, and the next attempt
// waits until the index has that change.
func (r *reader) fetchEntries(ctx context.Context, k *kind, entries []*entry) error {
	for _, e := range entries {
		obj, _, err := r.fetch(ctx, k, e.key(), "unowned")
		if err != nil {
			return err
		}
		if obj != nil {
			e.keep(obj)
			r.caches.DoWork(func(*sharding.Member) { k.listWatchOf(obj).sawChange(versionOf(obj)) })
		}
	}
	return nil
}

// listLive returns the matching objects of all members, from the API server. No later read is older. j is nil outside of a reconcile.
func (r *reader) listLive(ctx context.Context, j *job, k *kind, options *client.ListOptions) ([]client.Object, error) {
	var ownBefore []client.Object
	var err error
	r.caches.Look(func(m *sharding.Member) { ownBefore, err = k.selectOwn(m, options) })
	if err != nil {
		return nil, err
	}
	release, err := r.acquireLiveReadSlot(ctx, "list")
	if err != nil {
		return nil, err
	}
	selector := options.LabelSelector
	if k.hasOwnTransform {
		selector = nil // the transform may set labels
	}
	objs, err := k.listLive(ctx, r.apiReader, wholeObjects, options.Namespace, selector)
	release()
	if err != nil {
		return nil, err
	}
	// The API server does not know the indexes of IndexField, so apply the field selector with a temporary indexer.
	indexer := toolscache.NewIndexer(toolscache.MetaNamespaceKeyFunc, k.indexers())
	for _, obj := range objs {
		vn := r.caches.virtualNodeOrNone(obj)
		r.caches.DoWork(func(m *sharding.Member) { k.recordNewerRead(m, j, obj, vn) })
		_ = indexer.Add(k.listWatchOf(obj).prepare(obj)) // fails only for objects without metadata
	}
	// If the own cache still had an object that the API server has not listed, a later Get would bring it back.
	isStale := func(own client.Object) bool {
		_, isListed, _ := indexer.Get(own)
		cached, _ := k.store.get(storeKeyOf(own))
		return !isListed && cached == own
	}
	if err := pollUntil(ctx, func() bool { return !slices.ContainsFunc(ownBefore, isStale) }); err != nil {
		return nil, err
	}
	return selectObjects(indexer, options)
}
