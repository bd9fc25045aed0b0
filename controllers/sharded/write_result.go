package sharded

import (
	"context"

	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/membership"
)

// send sends a write in the job's Virtual Node, and reports the result to the member. k is nil if the kind of obj is not in the group.
func (j *job) send(ctx context.Context, k *kind, obj client.Object, w write) error {
	ctx = context.WithValue(ctx, jobKey{}, j)
	// Delay any handoff of the Virtual Node until the write has ended. The reconciler may return earlier, if it writes from a goroutine.
	j.caches.DoWork(func(m *sharding.Member) { m.Retain(j.Ticket) })
	defer j.End()
	if k == nil {
		return j.Send(ctx, w.send)
	}
	resource := k.resourceIn(w.namespace)
	key := storeKeyOf(obj)
	cached, wasCached := k.store.get(key)
	if w.isDelete {
		watchWillReportDeletion := wasCached && cached.GetDeletionTimestamp() == nil
		if watchWillReportDeletion {
			return j.sendDeletion(ctx, resource, key, w)
		}
	}
	if err := j.Send(ctx, w.send); err != nil {
		return err
	}
	response, err := w.object()
	if err != nil || w.noVersion {
		j.reportUnknownVersion(resource)
		return nil
	}
	if removedLastFinalizer(response) && !isSameObject(cached, response) {
		j.reportUnknownVersion(resource) // the deletion's version is not in the response, and this object is not in the cache
		return nil
	}
	vn := j.caches.virtualNodeOrNone(response)
	j.requeueIfUnlabelled(response, vn)
	if w.isCreate {
		k.expectCreated(response, vn)
	}
	j.reportResponse(k, resource, key, response)
	return nil
}

// sendDeletion deletes a cached object, and delays any handoff of its Virtual Node until the watch reports the deletion.
func (j *job) sendDeletion(ctx context.Context, resource sharding.Resource, key string, w write) error {
	j.caches.DoWork(func(m *sharding.Member) { m.Deleting(j.Ticket, resource, key) })
	err := j.Send(ctx, w.send)
	succeeded := err == nil
	j.caches.DoWork(func(m *sharding.Member) { m.DeletionAnswered(j.Ticket, resource, key, succeeded, membership.Now()) })
	return err
}

// reportUnknownVersion tells the member that a write has succeeded, but that its resourceVersion is not known.
func (j *job) reportUnknownVersion(resource sharding.Resource) {
	j.caches.DoWork(func(m *sharding.Member) { m.Wrote(j.Ticket, resource, "") })
}

// reportResponse tells the member the resourceVersion of a successful write. If the write deleted an object that is still cached, any
// handoff of the Virtual Node is delayed until the watch reports the deletion.
func (j *job) reportResponse(k *kind, resource sharding.Resource, key string, response client.Object) {
	j.caches.DoWork(func(m *sharding.Member) {
		m.Wrote(j.Ticket, resource, versionOf(response))
		cached, _ := k.store.get(key)
		if removedLastFinalizer(response) && isSameObject(cached, response) {
			m.Deleting(j.Ticket, resource, key)
			m.DeletionAnswered(j.Ticket, resource, key, true, membership.Now())
		}
	})
}

// isSameObject reports whether both objects have the same UID. cachedObj may be nil.
func isSameObject(cachedObj, obj client.Object) bool {
	return cachedObj != nil && cachedObj.GetUID() == obj.GetUID()
}

// removedLastFinalizer reports whether a write deleted an object by removing its last finalizer. The response to such a write still has the
// old resourceVersion.
func removedLastFinalizer(response client.Object) bool {
	if response.GetDeletionTimestamp() == nil {
		return false
	}
	gracePeriodSeconds := ptr.Deref(response.GetDeletionGracePeriodSeconds(), 0)
	return len(response.GetFinalizers()) == 0 && gracePeriodSeconds == 0
}
