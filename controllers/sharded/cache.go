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

// A groupCache is the stock cache with the group's kinds added.
type groupCache struct {
	cache.Cache
	caches *caches
	scheme *runtime.Scheme
	resync Resync
	reader *reader
}

// kindFor returns the kind of gvk, nil if it is not in the group.
func (c *groupCache) kindFor(gvk schema.GroupVersionKind) (*kind, error) {
	k := c.caches.byKind[gvk.GroupKind()]
	if k != nil && k.gvk.Version != gvk.Version {
		return nil, fmt.Errorf("%s is in WatchGroup %s and cached in version %s: it cannot be used in version %s too",
			gvk.GroupKind(), c.caches.Group(), k.gvk.Version, gvk.Version)
	}
	return k, nil
}

// Get implements client.Reader.
func (c *groupCache) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	k, err := c.kindOf(obj)
	switch {
	case err != nil:
		return err
	case k == nil:
		return c.Cache.Get(ctx, key, obj, opts...)
	default:
		return c.reader.get(ctx, k, key, obj, opts...)
	}
}

// List implements client.Reader.
func (c *groupCache) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	gvk, err := apiutil.GVKForObject(list, c.scheme)
	if err != nil {
		return err
	}
	gvk.Kind = strings.TrimSuffix(gvk.Kind, "List")
	k, err := c.kindFor(gvk)
	switch {
	case err != nil:
		return err
	case k == nil:
		return c.Cache.List(ctx, list, opts...)
	default:
		return c.reader.list(ctx, k, list, opts...)
	}
}

// GetInformer implements cache.Informers. Handlers are called for objects that this member owns.
func (c *groupCache) GetInformer(ctx context.Context, obj client.Object, opts ...cache.InformerGetOption) (
	cache.Informer, error) {
	k, err := c.kindOf(obj)
	if err != nil {
		return nil, err
	}
	if k == nil {
		return c.Cache.GetInformer(ctx, obj, opts...)
	}
	return informer{notifier: k.notifier, convert: k.conversionTo(obj)}, nil
}

// GetInformerForKind implements cache.Informers.
func (c *groupCache) GetInformerForKind(ctx context.Context, gvk schema.GroupVersionKind, opts ...cache.InformerGetOption) (
	cache.Informer, error) {
	k, err := c.kindFor(gvk)
	switch {
	case err != nil:
		return nil, err
	case k == nil:
		return c.Cache.GetInformerForKind(ctx, gvk, opts...)
	default:
		return informer{notifier: k.notifier, convert: k.conversionTo(nil)}, nil
	}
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
	convert := k.conversionTo(obj)
	return k.addIndexers(toolscache.Indexers{fieldIndex(field): func(cached any) ([]string, error) {
		o, err := convert(cached.(client.Object))
		if err != nil {
			return nil, err
		}
		var values []string
		for _, v := range extract(o) {
			values = append(values, fieldValue("", v))
			if ns := o.GetNamespace(); ns != "" {
				values = append(values, fieldValue(ns, v))
			}
		}
		return values, nil
	}})
}

// Start implements cache.Informers. It returns when the member has left the group.
func (c *groupCache) Start(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stock := make(chan error, 1)
	go func() {
		err := c.Cache.Start(ctx)
		if err != nil {
			cancel() // otherwise, reads of stock kinds would block forever
		}
		stock <- err
	}()
	go c.caches.resync(ctx, c.resync)
	if t := c.caches.transfers; t != nil {
		go t.run(ctx)
	}
	err := c.caches.Run(ctx)
	for _, k := range c.caches.kinds {
		k.notifier.stop()
	}
	cancel()
	return errors.Join(err, <-stock)
}

// WaitForCacheSync implements cache.Informers. It does not wait for kinds of the group: the member gets objects
// later, and reads go to the API server until then.
func (c *groupCache) WaitForCacheSync(ctx context.Context) bool {
	select {
	case <-c.caches.Started():
	case <-ctx.Done():
		return false
	}
	return c.Cache.WaitForCacheSync(ctx)
}
