package sharded

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/sharding"
	"github.com/drover-sh/drover/sharding/history"
)

// A reader handles Get and List for the kinds of the group.
type reader struct {
	caches    *caches
	apiReader client.Reader
	// liveReadSlots is a semaphore that limits the concurrent reads from the API server.
	liveReadSlots chan struct{}
	// refuseUnowned is true if a Get of an object that another member owns fails with ErrNotOwned.
	refuseUnowned bool
}

// waitUntil calls try under the member's lock until try returns true. It calls try at once, and again after each change of what the
// member owns or has cached. It returns ErrBlocked if ctx ends first.
func (r *reader) waitUntil(ctx context.Context, try func(*sharding.Member) bool) error {
	for attempt := 0; ; attempt++ {
		done := false
		changed := r.caches.Look(func(m *sharding.Member) { done = try(m) })
		if done {
			return nil
		}
		if attempt == 0 {
			r.caches.metrics.blockedReads.Inc()
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", ErrBlocked, context.Cause(ctx))
		}
	}
}

// get implements client.Reader.Get for a kind of the group. It waits while the cache is incomplete for the object's Virtual Node.
// It reads from the API server if the cache cannot answer.
func (r *reader) get(ctx context.Context, k *kind, key client.ObjectKey, out client.Object, opts ...client.GetOption) error {
	if !k.namespaced {
		key.Namespace = ""
	}
	j := jobFrom(ctx)
	var cached client.Object
	var source sharding.Source
	err := r.waitUntil(ctx, func(m *sharding.Member) bool {
		cached, source = k.getCached(m, j, key)
		return source != sharding.AfterWait
	})
	if cached != nil {
		return copyFromCache(k, cached, out, opts)
	}
	if err == nil {
		owned := source != sharding.FromServer
		err = r.getLive(ctx, k, key, owned, out, opts...)
	}
	if errors.Is(err, ErrBlocked) || errors.Is(err, ErrNotOwned) {
		return fmt.Errorf("get %s %s: %w", k.resource, key, err)
	}
	return err
}

// getCached returns the cached object with this key, or nil if the cache cannot answer the read. It also returns from where the member
// reads the objects of that Virtual Node. j is nil outside of a reconcile. The caller holds the member's lock.
func (k *kind) getCached(m *sharding.Member, j *job, key client.ObjectKey) (client.Object, sharding.Source) {
	obj, vn, found := k.locate(key)
	if !found {
		if j == nil {
			return nil, sharding.FromServer
		}
		vn = j.Ticket.VN // assume the Virtual Node of the reconcile, because most reads of a reconcile stay within it
	}
	source := m.Read(k.resource, vn)
	if source != sharding.FromCache || obj == nil {
		return nil, source
	}
	if j.isInWrongVirtualNode(k, key, vn) {
		return nil, source
	}
	j.recordRead(k, key, vn, obj, sharding.FromCache)
	return obj, source
}

// copyFromCache copies a cached object into out. The copy is deep, unless opts disable that.
func copyFromCache(k *kind, cached, out client.Object, opts []client.GetOption) error {
	var options client.GetOptions
	options.ApplyOptions(opts)
	if !ptr.Deref(options.UnsafeDisableDeepCopy, false) {
		cached = cached.DeepCopyObject().(client.Object)
	}
	return k.shallowCopyInto(cached, out)
}

// getLive reads an object from the API server. That is needed if another member owns the object. It is also needed if the cache lacks
// the object, which may be new, or in another Virtual Node than the reconcile. owned is true if the object seems to belong to this member.
func (r *reader) getLive(ctx context.Context, k *kind, key client.ObjectKey, owned bool, out client.Object, opts ...client.GetOption) error {
	if r.refuseUnowned && !owned {
		return ErrNotOwned
	}
	reason := "unowned"
	if owned {
		reason = "miss"
	}
	release, err := r.acquireLiveReadSlot(ctx, reason)
	if err != nil {
		return err
	}
	defer release()
	err = r.apiReader.Get(ctx, key, out, opts...)
	if apierrors.IsNotFound(err) {
		r.recordReadWithoutVirtualNode(jobFrom(ctx), k, key, nil)
		return err
	}
	if err != nil {
		return err
	}
	return r.checkLiveObject(jobFrom(ctx), k, key, out)
}

// checkLiveObject handles an object that a Get has read from the API server. It returns ErrNotOwned if the caller must not use the
// object. If a job has read an object of this member, it reports the version, so that the next owner waits for that version.
func (r *reader) checkLiveObject(j *job, k *kind, key client.ObjectKey, obj client.Object) error {
	vn, err := r.caches.mapping.virtualNodeOf(obj)
	if err != nil {
		j.requeueIfUnlabelled(obj)
		r.recordReadWithoutVirtualNode(j, k, key, obj)
		return nil
	}
	if j.isInWrongVirtualNode(k, key, vn) {
		return j.abandon()
	}
	var owned bool
	r.caches.DoWork(func(m *sharding.Member) {
		owned = m.Read(k.resource, vn) != sharding.FromServer
		if j != nil && owned {
			m.Saw(vn, k.resource, versionOf(obj))
		}
		j.recordRead(k, key, vn, obj, sharding.FromServer)
	})
	if r.refuseUnowned && !owned {
		return ErrNotOwned
	}
	return nil
}

// recordReadWithoutVirtualNode records a read from the API server that has found an unlabelled object, or no object (obj is nil).
// The record names the Virtual Node of the job. j is nil outside of a reconcile.
func (r *reader) recordReadWithoutVirtualNode(j *job, k *kind, key client.ObjectKey, obj client.Object) {
	r.caches.DoWork(func(*sharding.Member) {
		if j != nil {
			j.recordRead(k, key, j.Ticket.VN, obj, sharding.FromServer)
		}
	})
}

// acquireLiveReadSlot waits until a read from the API server may begin, and counts the read under reason. The caller has to call release
// after the read.
func (r *reader) acquireLiveReadSlot(ctx context.Context, reason string) (release func(), err error) {
	select {
	case r.liveReadSlots <- struct{}{}:
		r.caches.metrics.liveReads(reason).Inc()
		return func() { <-r.liveReadSlots }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// recordRead passes a read of a reconcile to Options.Record. obj is nil if the object was not found. j may be nil. The caller holds the
// member's lock.
func (j *job) recordRead(k *kind, key client.ObjectKey, vn sharding.VirtualNode, obj client.Object, source sharding.Source) {
	if !j.reconcilesObject() || j.sessionEnded() {
		return
	}
	record := history.Record{
		Kind:       history.Read,
		Resource:   k.resource,
		Object:     storeKey(key),
		VN:         vn,
		Root:       j.key,
		FromServer: source == sharding.FromServer,
	}
	if obj != nil {
		record.Version = versionOf(obj)
	}
	j.caches.Record(record)
}
