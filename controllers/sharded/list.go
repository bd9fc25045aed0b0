package sharded

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/listing"
)

// list implements client.Reader.List for a kind of the group.
func (r *reader) list(ctx context.Context, k *kind, dst client.ObjectList, opts ...client.ListOption) error {
	var options client.ListOptions
	options.ApplyOptions(opts)
	if options.Continue != "" {
		return fmt.Errorf("list %s: the cache does not support continue", k.resource)
	}
	objs, err := r.listObjects(ctx, k, dst, &options, slices.ContainsFunc(opts, isOwnObjects))
	if err != nil {
		return fmt.Errorf("list %s: %w", k.resource, err)
	}
	convert := k.conversionTo(dst)
	items := make([]runtime.Object, 0, len(objs))
	for _, obj := range objs {
		if options.Limit > 0 && int64(len(items)) >= options.Limit {
			break
		}
		if !ptr.Deref(options.UnsafeDisableDeepCopy, false) {
			obj = obj.DeepCopyObject().(client.Object)
			obj.GetObjectKind().SetGroupVersionKind(k.gvk)
		}
		item, err := convert(obj)
		if err != nil {
			return err
		}
		items = append(items, item)
	}
	if err := meta.SetList(dst, items); err != nil {
		return err
	}
	// Set the same token as the cache of controller-runtime. A caller that asks for the next page then gets an error, instead of mistaking
	// a truncated list for a complete one.
	dst.SetContinue("continue-not-supported")
	return nil
}

// listObjects returns the objects that match options. ownOnly is true if the caller has passed OwnObjects.
func (r *reader) listObjects(ctx context.Context, k *kind, dst client.ObjectList, options *client.ListOptions, ownOnly bool) (
	[]client.Object, error) {
	if options.Namespace != metav1.NamespaceAll {
		if err := k.checkCovers(options.Namespace); err != nil {
			return nil, err
		}
	}
	j := jobFrom(ctx)
	switch {
	case !r.caches.hasStarted():
		return r.listLive(ctx, k, options)
	case ownOnly && !isOrdinaryReconcile(ctx):
		return r.listOwned(ctx, j, k, options)
	default:
		return r.listComplete(ctx, j, k, k.formForList(dst, options), options)
	}
}

// listOwned waits until the cache of a kind is complete. It then returns the matching objects from the Virtual Nodes that the member owns
// or is draining. j is nil outside of a reconcile.
func (r *reader) listOwned(ctx context.Context, j *job, k *kind, options *client.ListOptions) (found []client.Object, err error) {
	for _, lw := range k.listWatchesFor(options.Namespace) {
		if err := lw.awaitOwnCache(ctx, lw.seenElsewhere()); err != nil {
			return nil, err
		}
	}
	err = r.whenComplete(ctx, j, k, func(m *sharding.Member) error {
		found, err = k.selectOwn(m, options)
		return err
	})
	return found, err
}

// selectOwn returns the matching objects from the member's own cache. The caller holds the member's lock.
func (k *kind) selectOwn(m *sharding.Member, options *client.ListOptions) ([]client.Object, error) {
	held := m.Held()
	selected, err := k.store.List(options)
	return slices.DeleteFunc(selected, func(obj client.Object) bool { return !k.store.isInAny(storeKeyOf(obj), held) }), err
}

// whenComplete waits until the cache of a kind is complete for all of the member's Virtual Nodes, and calls read under the member's lock.
// j is nil outside of a reconcile.
func (r *reader) whenComplete(ctx context.Context, j *job, k *kind, read func(*sharding.Member) error) (err error) {
	waitErr := r.waitUntil(ctx, func(m *sharding.Member) (done bool) {
		// Fail if the member has lost the job's Virtual Node. The cache drops its objects, so they would look deleted.
		if err = j.checkStillOwner(m); err != nil {
			return true
		}
		if slices.ContainsFunc(k.listWatches, func(lw *listWatch) bool { return !m.Missing(lw.resource).Empty() }) {
			return false
		}
		err = read(m)
		return true
	})
	return errors.Join(waitErr, err)
}

// listLive returns the matching objects from the API server. It is for reads before the manager has started.
func (r *reader) listLive(ctx context.Context, k *kind, options *client.ListOptions) ([]client.Object, error) {
	release, err := r.acquireLiveReadSlot(ctx, "list")
	if err != nil {
		return nil, err
	}
	defer release()
	objs, err := k.listLive(ctx, r.apiReader, wholeObjects, options.Namespace, options.LabelSelector)
	if err != nil {
		return nil, err
	}
	// The API server does not know the indexes of IndexField, so apply the field selector with a temporary indexer.
	indexers := k.store.FieldIndexes()
	indexers[toolscache.NamespaceIndex] = toolscache.MetaNamespaceIndexFunc
	indexer := toolscache.NewIndexer(toolscache.MetaNamespaceKeyFunc, indexers)
	for _, obj := range objs {
		_ = indexer.Add(k.listWatchOf(obj).prepare(obj)) // fails only for objects without metadata
	}
	return listing.OfObjects(indexer).List(options)
}
