package sharded

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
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
	var obj client.Object
	var source sharding.Source
	var isOnItsWay bool
	err := r.waitUntil(ctx, func(m *sharding.Member) bool {
		obj, source = k.getCached(m, j, key)
		isOnItsWay = k.isOnItsWayIntoCache(m, key)
		return source != sharding.AfterWait
	})
	if err == nil && obj == nil && !isOnItsWay {
		obj, err = r.getFromServer(ctx, j, k, key, source)
	}
	if errors.Is(err, ErrBlocked) || errors.Is(err, ErrNotOwned) {
		return fmt.Errorf("get %s %s: %w", k.resource, key, err)
	}
	if err != nil {
		return err
	}
	if obj == nil {
		return apierrors.NewNotFound(schema.GroupResource{Group: k.gvk.Group, Resource: k.gvk.Kind}, key.Name)
	}
	return copyFromCache(k, obj, dst, opts)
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
	if j.isInWrongVirtualNode(k, key, vn) || k.listWatchOf(obj).isBehindIn(m, vn) {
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

// getFromServer reads an object for which the member's own cache has no answer. It returns nil if the object does not exist. source says
// what the member has assumed about the object's Virtual Node.
func (r *reader) getFromServer(ctx context.Context, j *job, k *kind, key client.ObjectKey, source sharding.Source) (client.Object, error) {
	reason := "miss"
	if source == sharding.FromServer {
		reason = "unowned"
	}
	obj, vn, err := r.fetch(ctx, k, key, reason)
	if err != nil {
		return nil, err
	}
	if obj != nil && vn != noVirtualNode && j.isInWrongVirtualNode(k, key, vn) {
		return nil, j.abandon()
	}
	r.caches.DoWork(func(m *sharding.Member) {
		if obj != nil {
			k.recordNewerRead(m, j, obj, vn)
		}
		if j != nil && vn == noVirtualNode {
			j.recordRead(k, key, j.Ticket.VN, obj, sharding.FromServer)
		} else {
			j.recordRead(k, key, vn, obj, sharding.FromServer)
		}
	})
	if obj != nil {
		j.requeueIfUnlabelled(obj, vn)
	}
	return obj, nil
}

// fetch reads an object from the API server, and prepares it as for the cache. It returns nil if the cache would not have the object.
func (r *reader) fetch(ctx context.Context, k *kind, key client.ObjectKey, reason string) (client.Object, sharding.VirtualNode, error) {
	release, err := r.acquireLiveReadSlot(ctx, reason)
	if err != nil {
		return nil, noVirtualNode, err
	}
	defer release()
	lw := k.listWatchIn(key.Namespace)
	obj, err := lw.getLive(ctx, r.apiReader, key, wholeObjects)
	if obj == nil {
		return nil, noVirtualNode, err
	}
	vn := r.caches.virtualNodeOrNone(obj)
	return lw.prepare(obj), vn, nil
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
	obj, err := k.listWatchIn(key.Namespace).getLive(ctx, r.apiReader, key, onlyMetadata)
	return obj != nil, err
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
