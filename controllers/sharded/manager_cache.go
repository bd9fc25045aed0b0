package sharded

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
)

var _ cache.Cache = (*managerCache)(nil)

// A managerCache is the cache that the manager uses. Until the process has a member, it is the standard cache of controller-runtime, which it
// embeds. Meanwhile it remembers the program's indexes and event handlers, to move them to the member.
type managerCache struct {
	cache.Cache
	group  *Group
	scheme *runtime.Scheme
	member atomic.Pointer[groupCache]

	// mu keeps the program from adding an index or a handler while they move.
	mu       sync.Mutex
	indexes  []movable
	handlers []movable
}

// A movable is an index or an event handler that the standard cache has got before the process had a member.
type movable struct {
	gvk    schema.GroupVersionKind
	moveTo func(*groupCache) error
}

func (c *managerCache) isOf(g *Group) bool { return c.group == g }

func (c *managerCache) current() cache.Cache {
	if member := c.member.Load(); member != nil {
		return member
	}
	return c.Cache
}

// gvkOf returns the kind of an object. It is empty if the scheme lacks the kind: the standard cache returns that error.
func gvkOf(obj client.Object, scheme *runtime.Scheme) schema.GroupVersionKind {
	gvk, _ := apiutil.GVKForObject(obj, scheme)
	return gvk
}

// use makes the member answer all further calls.
func (c *managerCache) use(member *groupCache) {
	member.Cache = c.Cache
	c.member.Store(member)
}

// moveTo is like use, for a cache that is in use. See package continuous for the events that this causes.
func (c *managerCache) moveTo(ctx context.Context, member *groupCache) {
	c.mu.Lock()
	defer c.mu.Unlock()
	move := func(all []movable) {
		for _, m := range all {
			if member.kindForGVK(m.gvk) == nil {
				continue
			}
			if err := m.moveTo(member); err != nil {
				member.caches.Log.Error(err, "index or event handler not moved to the member", "kind", m.gvk)
			}
		}
	}
	move(c.indexes)
	c.use(member)
	move(c.handlers)
	c.indexes = nil
	c.handlers = nil
	go c.removeStandardInformers(ctx, member)
}

// removeStandardInformers frees what the standard cache has of the group's kinds.
func (c *managerCache) removeStandardInformers(ctx context.Context, member *groupCache) {
	// A caller that waits for an informer would wait for ever if the informer stopped.
	if !c.Cache.WaitForCacheSync(ctx) {
		return
	}
	for _, k := range member.caches.kinds {
		generic := &unstructured.Unstructured{}
		generic.SetGroupVersionKind(k.gvk)
		for _, obj := range []client.Object{k.newObjectOf(wholeObjects), k.newObjectOf(onlyMetadata), generic} {
			if err := c.Cache.RemoveInformer(ctx, obj); err != nil {
				member.caches.Log.Error(err, "informer not removed", "resource", k.resource)
			}
		}
	}
}

// Get implements client.Reader.
func (c *managerCache) Get(ctx context.Context, key client.ObjectKey, obj client.Object, opts ...client.GetOption) error {
	return c.current().Get(ctx, key, obj, opts...)
}

// List implements client.Reader.
func (c *managerCache) List(ctx context.Context, list client.ObjectList, opts ...client.ListOption) error {
	return c.current().List(ctx, list, opts...)
}

// GetInformer implements cache.Informers.
func (c *managerCache) GetInformer(ctx context.Context, obj client.Object, opts ...cache.InformerGetOption) (cache.Informer, error) {
	return c.informerFor(ctx, obj, opts, func(member *groupCache) (cache.Informer, error) { return member.GetInformer(ctx, obj, opts...) })
}

// informerFor returns the informer that ofMember chooses. Without a member, it returns one whose handlers will move there.
func (c *managerCache) informerFor(ctx context.Context, obj client.Object, opts []cache.InformerGetOption, ofMember informerChoice) (
	cache.Informer, error) {
	if member := c.member.Load(); member != nil {
		return ofMember(member)
	}
	standard, err := c.Cache.GetInformer(ctx, obj, opts...)
	if err != nil {
		return nil, err
	}
	return &movableInformer{Informer: standard, cache: c, gvk: gvkOf(obj, c.scheme), ofMember: ofMember}, nil
}

// GetInformerForKind implements cache.Informers.
func (c *managerCache) GetInformerForKind(ctx context.Context, gvk schema.GroupVersionKind, opts ...cache.InformerGetOption) (
	cache.Informer, error) {
	ofMember := func(member *groupCache) (cache.Informer, error) { return member.GetInformerForKind(ctx, gvk, opts...) }
	if member := c.member.Load(); member != nil {
		return ofMember(member)
	}
	standard, err := c.Cache.GetInformerForKind(ctx, gvk, opts...)
	if err != nil {
		return nil, err
	}
	return &movableInformer{Informer: standard, cache: c, gvk: gvk, ofMember: ofMember}, nil
}

// RemoveInformer implements cache.Informers.
func (c *managerCache) RemoveInformer(ctx context.Context, obj client.Object) error {
	return c.current().RemoveInformer(ctx, obj)
}

// IndexField implements client.FieldIndexer.
func (c *managerCache) IndexField(ctx context.Context, obj client.Object, field string, extract client.IndexerFunc) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.current().IndexField(ctx, obj, field, extract); err != nil {
		return err
	}
	if c.member.Load() == nil {
		moveTo := func(member *groupCache) error { return member.IndexField(ctx, obj, field, extract) }
		c.indexes = append(c.indexes, movable{gvk: gvkOf(obj, c.scheme), moveTo: moveTo})
	}
	return nil
}

// WaitForCacheSync implements cache.Informers.
func (c *managerCache) WaitForCacheSync(ctx context.Context) bool {
	return c.current().WaitForCacheSync(ctx)
}

// Start implements cache.Informers. It returns when the member has left the group.
func (c *managerCache) Start(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var standardErr, turnErr, memberErr error
	var running sync.WaitGroup
	running.Go(func() {
		standardErr = c.Cache.Start(ctx)
		if standardErr != nil {
			cancel() // otherwise, reads of kinds outside the group would block forever
		}
	})
	if member := c.group.awaitMember(ctx); member != nil {
		running.Go(func() {
			turnErr = c.group.keepApartFromOldReplicas(ctx)
			if turnErr != nil {
				cancel()
			}
		})
		memberErr = member.run(ctx)
	}
	cancel()
	running.Wait()
	return errors.Join(standardErr, turnErr, memberErr)
}
