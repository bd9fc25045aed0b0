package sharded

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/history"
)

// A reader handles Get and List for the kinds of the group.
type reader struct {
	caches    *caches
	apiReader client.Reader
	// liveReadSlots is a semaphore that limits the concurrent reads from the API server.
	liveReadSlots chan struct{}
	// refuseUnowned makes Get fail with ErrNotOwned if another member owns the object.
	refuseUnowned bool
}

// waitUntil blocks until the condition is true, and returns ErrBlocked if ctx ends first. The condition is evaluated under the member's
// lock: once immediately, and again whenever the member's Virtual Nodes or caches change.
func (r *reader) waitUntil(ctx context.Context, condition func(*sharding.Member) bool) error {
	for attempt := 0; ; attempt++ {
		done := false
		changed := r.caches.Look(func(m *sharding.Member) { done = condition(m) })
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
func (r *reader) get(ctx context.Context, k *kind, key client.ObjectKey, dst client.Object, opts ...client.GetOption) error {
	if !k.namespaced {
		key.Namespace = ""
	}
	if err := k.checkCovers(key.Namespace); err != nil {
		return fmt.Errorf("get %s %s: %w", k.resource, key, err)
	}
	j := jobFrom(ctx)
	var cached client.Object
	var source sharding.Source
	err := r.waitUntil(ctx, func(m *sharding.Member) bool {
		cached, source = k.getCached(m, j, key)
		return source != sharding.AfterWait
	})
	if cached != nil {
		return copyFromCache(k, cached, dst, opts)
	}
	if err == nil {
		assumedOwned := source != sharding.FromServer
		err = r.getLive(ctx, k, key, assumedOwned, dst, opts...)
	}
	if errors.Is(err, ErrBlocked) || errors.Is(err, ErrNotOwned) {
		return fmt.Errorf("get %s %s: %w", k.resource, key, err)
	}
	return err
}

// getCached returns the cached object with this key, or nil if the cache cannot answer the read. The second result says how objects in that
// Virtual Node must be read: from the cache, from the API server, or after a wait. j is nil outside of a reconcile. The caller holds the
// member's lock.
func (k *kind) getCached(m *sharding.Member, j *job, key client.ObjectKey) (client.Object, sharding.Source) {
	obj, vn, found := k.locate(key)
	if !found {
		if j == nil {
			return nil, sharding.FromServer
		}
		vn = j.Ticket.VN // assume the Virtual Node of the reconcile, because most reads of a reconcile stay within it
	}
	source := m.Read(k.resourceIn(key.Namespace), vn)
	if source != sharding.FromCache || obj == nil {
		return nil, source
	}
	if j.isInWrongVirtualNode(k, key, vn) || k.listWatchOf(obj).isBehindFullCacheIn(m, vn) {
		return nil, source
	}
	j.recordRead(k, key, vn, obj, sharding.FromCache)
	return obj, source
}

// copyFromCache copies a cached object into dst. It makes a deep copy unless UnsafeDisableDeepCopy is set.
func copyFromCache(k *kind, cached, dst client.Object, opts []client.GetOption) error {
	var options client.GetOptions
	options.ApplyOptions(opts)
	if !ptr.Deref(options.UnsafeDisableDeepCopy, false) {
		cached = cached.DeepCopyObject().(client.Object)
	}
	return k.shallowCopyInto(cached, dst)
}

// getLive reads an object from the API server, because another member owns it or because it is not in the cache. An object can be missing
// from the cache if it is new, or if it is outside the Virtual Node of the reconcile. assumedOwned is true if the object appears to belong
// to this member.
func (r *reader) getLive(ctx context.Context, k *kind, key client.ObjectKey, assumedOwned bool, dst client.Object, opts ...client.GetOption) error {
	if r.refuseUnowned && !assumedOwned {
		return ErrNotOwned
	}
	reason := "unowned"
	if assumedOwned {
		reason = "miss"
	}
	release, err := r.acquireLiveReadSlot(ctx, reason)
	if err != nil {
		return err
	}
	defer release()
	err = r.apiReader.Get(ctx, key, dst, opts...)
	if apierrors.IsNotFound(err) {
		r.recordReadWithoutVirtualNode(jobFrom(ctx), k, key, nil)
		return err
	}
	if err != nil {
		return err
	}
	if r.caches.completeReads { // a later list must not be older than this object
		r.caches.DoWork(func(*sharding.Member) { k.listWatchIn(key.Namespace).sawChange(versionOf(dst)) })
	}
	return r.checkLiveObject(jobFrom(ctx), k, key, dst)
}

// checkLiveObject checks an object that Get has read from the API server, and returns ErrNotOwned if the caller must not use it. During a
// job, it also records the resourceVersion if this member owns the object. The next owner waits until its cache has that version.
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
		owned = m.Read(k.resourceIn(key.Namespace), vn) != sharding.FromServer
		if j != nil && owned {
			m.Saw(vn, k.resourceIn(key.Namespace), versionOf(obj))
		}
		j.recordRead(k, key, vn, obj, sharding.FromServer)
	})
	if r.refuseUnowned && !owned {
		return ErrNotOwned
	}
	return nil
}

// recordReadWithoutVirtualNode records a read from the API server whose result has no Virtual Node: the object is unlabelled, or was not
// found (obj is nil). The read is recorded under the job's Virtual Node. j is nil outside of a reconcile.
func (r *reader) recordReadWithoutVirtualNode(j *job, k *kind, key client.ObjectKey, obj client.Object) {
	r.caches.DoWork(func(*sharding.Member) {
		if j != nil {
			j.recordRead(k, key, j.Ticket.VN, obj, sharding.FromServer)
		}
	})
}

// exists asks the API server whether an object exists.
func (r *reader) exists(ctx context.Context, k *kind, key client.ObjectKey) (bool, error) {
	if key.Name == "" || (k.namespaced && key.Namespace == "") || len(rest.IsValidPathSegmentName(key.Name)) > 0 {
		return false, nil // a controller may use such keys for work that belongs to no object
	}
	release, err := r.acquireLiveReadSlot(ctx, "miss")
	if err != nil {
		return false, err
	}
	defer release()
	err = r.apiReader.Get(ctx, key, k.newMetadata())
	return err == nil, client.IgnoreNotFound(err)
}

// acquireLiveReadSlot waits until fewer than MaxLiveReads reads from the API server are running. It counts the read in a metric, labelled
// with the given reason. The caller must call the returned function after the read.
func (r *reader) acquireLiveReadSlot(ctx context.Context, reason string) (release func(), err error) {
	select {
	case r.liveReadSlots <- struct{}{}:
		r.caches.metrics.liveReads(reason).Inc()
		return func() { <-r.liveReadSlots }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// recordRead reports to Options.Record that a reconcile has read an object. obj is nil if the object was not found. j may be nil. The
// caller holds the member's lock.
func (j *job) recordRead(k *kind, key client.ObjectKey, vn sharding.VirtualNode, obj client.Object, source sharding.Source) {
	if !j.reconcilesObject() || j.sessionEnded() {
		return
	}
	record := history.Record{
		Kind:       history.Read,
		Resource:   k.resourceIn(key.Namespace),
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
