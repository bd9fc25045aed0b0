package sharded

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
)

var _ cache.Cache = (*groupCache)(nil)

// A groupCache is the cache that the manager uses. It handles the kinds of the group itself, and passes all other kinds on to the
// standard cache of controller-runtime, which it embeds.
type groupCache struct {
	cache.Cache
	caches *caches
	scheme *runtime.Scheme
	resync Resync
	reader *reader
}

// kindOf returns the kind of an object. It returns nil if the kind is not in the group.
func (c *groupCache) kindOf(obj client.Object) (*kind, error) {
	gvk, err := apiutil.GVKForObject(obj, c.scheme)
	if err != nil {
		return nil, err
	}
	return c.kindForGVK(gvk)
}

// kindForGVK returns the kind for gvk, or nil if the kind is not in the group. It returns an error if the kind is cached in a different API
// version.
func (c *groupCache) kindForGVK(gvk schema.GroupVersionKind) (*kind, error) {
	k := c.caches.byGroupKind[gvk.GroupKind()]
	if k != nil && k.gvk.Version != gvk.Version {
		return nil, fmt.Errorf("%s is in WatchGroup %s and cached in version %s: it cannot be used in version %s too",
			gvk.GroupKind(), c.caches.Group(), k.gvk.Version, gvk.Version)
	}
	return k, nil
}

// Get implements client.Reader.
func (c *groupCache) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	k, err := c.kindOf(obj)
	if err != nil {
		return err
	}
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
	k, err := c.kindForGVK(gvk)
	if err != nil {
		return err
	}
	if k == nil {
		return c.Cache.List(ctx, list, opts...)
	}
	return c.reader.list(ctx, k, list, opts...)
}

// GetInformer implements cache.Informers. For a kind of the group, handlers are called for all objects if Options.CompleteReads is set,
// and otherwise only for objects that this member owns.
func (c *groupCache) GetInformer(ctx context.Context, obj client.Object, opts ...cache.InformerGetOption) (
	cache.Informer, error) {
	return c.informerFor(ctx, obj, c.caches.completeReads, opts)
}

// informerFor returns the informer for the kind of obj. If the kind is in the group, complete says whether it has all objects.
func (c *groupCache) informerFor(ctx context.Context, obj client.Object, complete bool, opts []cache.InformerGetOption) (
	cache.Informer, error) {
	k, err := c.kindOf(obj)
	if err != nil {
		return nil, err
	}
	if k == nil {
		return c.Cache.GetInformer(ctx, obj, opts...)
	}
	return k.newInformer(obj, complete), nil
}

// GetInformerForKind implements cache.Informers.
func (c *groupCache) GetInformerForKind(ctx context.Context, gvk schema.GroupVersionKind, opts ...cache.InformerGetOption) (
	cache.Informer, error) {
	k, err := c.kindForGVK(gvk)
	if err != nil {
		return nil, err
	}
	if k == nil {
		return c.Cache.GetInformerForKind(ctx, gvk, opts...)
	}
	return k.newInformer(nil, c.caches.completeReads), nil
}

// RemoveInformer implements cache.Informers. Informers of the group's kinds cannot be removed.
func (c *groupCache) RemoveInformer(ctx context.Context, obj client.Object) error {
	k, err := c.kindOf(obj)
	if err != nil {
		return err
	}
	if k != nil {
		return fmt.Errorf("remove informer of %s: it is in WatchGroup %s", k.resource, c.caches.Group())
	}
	return c.Cache.RemoveInformer(ctx, obj)
}

// IndexField implements client.FieldIndexer.
func (c *groupCache) IndexField(ctx context.Context, obj client.Object, field string, extract client.IndexerFunc) error {
	k, err := c.kindOf(obj)
	if err != nil {
		return err
	}
	if k == nil {
		return c.Cache.IndexField(ctx, obj, field, extract)
	}
	if err := k.addIndexers(toolscache.Indexers{fieldIndexName(field): fieldIndexFunc(k.conversionTo(obj), extract)}); err != nil {
		return err
	}
	if formOf(obj) == onlyMetadata {
		k.metadataIndexes.Store(field, true)
	}
	return nil
}

// Start implements cache.Informers. It returns when the member has left the group.
func (c *groupCache) Start(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer c.caches.stop()
	c.caches.logWarnings()
	standardCacheErr := make(chan error, 1)
	go func() {
		err := c.Cache.Start(ctx)
		if err != nil {
			cancel() // otherwise, reads of kinds outside the group would block forever
		}
		standardCacheErr <- err
	}()
	go c.caches.runResync(ctx, c.resync)
	if c.caches.transfers != nil {
		go c.caches.transfers.run(ctx)
	}
	err := c.caches.Run(ctx)
	for _, k := range c.caches.kinds {
		k.notifier.stop()
	}
	cancel()
	return errors.Join(err, <-standardCacheErr)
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
