package sharded

import (
	"context"
	"maps"
	"slices"
	"time"

	"golang.org/x/time/rate"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
)

// Most lists select the children of the reconciled object, which the member's own cache has. So a list first asks the index of all objects
// which objects match, and in which versions. It takes the own ones from the own cache, and fetches the few others from the API server.
//
// A result from several sources could show a state that never existed: a user moves a reference from one object to another, and the list has
// it in neither. So the result counts only if each object has exactly the version that the index has.

const (
	// maxIndexAttempts is how often a list asks the index. If its objects keep changing meanwhile, the member caches the whole kind.
	maxIndexAttempts = 32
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
	for range maxIndexAttempts {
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
		outdated := slices.DeleteFunc(unfetched, func(e *entry) bool { return e.object() != nil })
		if err := k.awaitReplacement(ctx, slices.AppendSeq(outdated, maps.Keys(compared.missing))); err != nil {
			return nil, false, err
		}
		if err := k.awaitOwnCaches(ctx, onlyIndex, options.Namespace); err != nil {
			return nil, false, err
		}
	}
	return nil, false, nil
}

// awaitReplacement waits until the index has replaced or removed entries whose objects are known to have changed.
func (k *kind) awaitReplacement(ctx context.Context, outdated []*entry) error {
	isStillIndexed := func(e *entry) bool {
		return k.listWatchIn(e.key().Namespace).fullCache(onlyIndex).entryFor(storeKey(e.key())) == e
	}
	return pollUntil(ctx, func() bool { return !slices.ContainsFunc(outdated, isStillIndexed) })
}

// joinResults returns the own and the foreign objects of a list.
func (k *kind) joinResults(c comparison) []client.Object {
	if len(c.foreign) == 0 {
		return c.own
	}
	found := c.own
	k.caches.DoWork(func(*sharding.Member) {
		for _, e := range c.foreign {
			k.listWatchIn(e.key().Namespace).sawElsewhere(e.object(), e.vn, e.version)
			found = append(found, e.object())
		}
	})
	return found
}

// fetchEntries reads objects from the API server into their entries. If an object has changed, its entry stays empty.
func (r *reader) fetchEntries(ctx context.Context, k *kind, entries []*entry) error {
	for _, e := range entries {
		obj, _, err := r.fetch(ctx, k, e.key(), "unowned")
		if err != nil {
			return err
		}
		if obj != nil {
			e.keep(obj)
		}
	}
	return nil
}
