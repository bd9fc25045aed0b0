package sharded

import (
	"context"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"

	"github.com/drover-sh/drover/internal/sharding/listing"
)

var _ cache.Cache = (*groupCache)(nil)

// A groupCache is the cache of a process that has a member. It handles the kinds of the group itself, and passes all other kinds on to the
// standard cache of controller-runtime, which it embeds.
type groupCache struct {
	cache.Cache
	caches *caches
	scheme *runtime.Scheme
	reader *reader
}

// kindOf returns the kind of an object. It returns nil if the kind is not in the group, or if the member caches it in another API version.
func (c *groupCache) kindOf(obj client.Object) *kind {
	gvk, err := apiutil.GVKForObject(obj, c.scheme)
	if err != nil {
		return nil // the standard cache returns the error
	}
	return c.kindForGVK(gvk)
}

// kindForGVK is like kindOf.
func (c *groupCache) kindForGVK(gvk schema.GroupVersionKind) *kind {
	k := c.caches.byGroupKind[gvk.GroupKind()]
	if k == nil || k.gvk != gvk {
		return nil
	}
	return k
}

// Get implements client.Reader.
func (c *groupCache) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	k := c.kindOf(obj)
	if k == nil {
		return c.Cache.Get(ctx, key, obj, opts...)
	}
	return c.reader.get(ctx, k, key, obj, opts...)
}

// List implements client.Reader.
func (c *groupCache) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	gvk, err := apiutil.GVKForObject(list, c.scheme)
	if err != nil {
		return err
	}
	gvk.Kind = strings.TrimSuffix(gvk.Kind, "List")
	k := c.kindForGVK(gvk)
	if k == nil {
		return c.Cache.List(ctx, list, opts...)
	}
	return c.reader.list(ctx, k, list, opts...)
}

// GetInformer implements cache.Informers.
func (c *groupCache) GetInformer(ctx context.Context, obj client.Object, opts ...cache.InformerGetOption) (cache.Informer, error) {
	k := c.kindOf(obj)
	if k == nil {
		return c.Cache.GetInformer(ctx, obj, opts...)
	}
	return k.newCompleteInformer(obj), nil
}

// GetInformerForKind implements cache.Informers.
func (c *groupCache) GetInformerForKind(ctx context.Context, gvk schema.GroupVersionKind, opts ...cache.InformerGetOption) (
	cache.Informer, error) {
	k := c.kindForGVK(gvk)
	if k == nil {
		return c.Cache.GetInformerForKind(ctx, gvk, opts...)
	}
	return k.newCompleteInformer(nil), nil
}

// RemoveInformer implements cache.Informers. Informers of the group's kinds cannot be removed.
func (c *groupCache) RemoveInformer(ctx context.Context, obj client.Object) error {
	k := c.kindOf(obj)
	if k != nil {
		return fmt.Errorf("remove informer of %s: it is in WatchGroup %s", k.resource, c.caches.Group())
	}
	return c.Cache.RemoveInformer(ctx, obj)
}

// IndexField implements client.FieldIndexer.
func (c *groupCache) IndexField(ctx context.Context, obj client.Object, field string, extract client.IndexerFunc) error {
	k := c.kindOf(obj)
	if k == nil {
		return c.Cache.IndexField(ctx, obj, field, extract)
	}
	if err := k.store.AddIndexes(toolscache.Indexers{listing.FieldIndexName(field): listing.FieldIndexFunc(k.conversionTo(obj), extract)}); err != nil {
		return err
	}
	if formOf(obj) == onlyMetadata {
		k.metadataIndexes.Store(listing.FieldIndexName(field), true)
	}
	return nil
}

// run runs the member and its caches. It returns when the member has left the group.
func (c *groupCache) run(ctx context.Context) error {
	defer c.caches.stop()
	c.caches.logWarnings()
	go c.caches.runResync(ctx)
	if c.caches.transfers != nil {
		go c.caches.transfers.run(ctx)
	}
	err := c.caches.Run(ctx)
	for _, k := range c.caches.kinds {
		k.notifier.stop()
	}
	return err
}

// WaitForCacheSync implements cache.Informers. It does not wait for the objects of the group's kinds, because the member gets its
// Virtual Nodes only later. Until then, reads of these kinds go to the API server.
func (c *groupCache) WaitForCacheSync(ctx context.Context) bool {
	select {
	case <-c.caches.Started():
	case <-ctx.Done():
		return false
	}
	return c.Cache.WaitForCacheSync(ctx)
}
