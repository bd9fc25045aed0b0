package sharded

import (
	"context"
	"errors"
	"fmt"
	"net"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/util/flowcontrol"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/hide"
	"github.com/drover-sh/drover/internal/sharding/membership"
)

// A guard rejects the writes of a reconcile once the member does not own the reconciled object any more. Until then, a reconcile may write
// any object, as it may with one replica that has several workers. The guard also tells the member the resourceVersions of all writes,
// for the next owner.
type guard struct {
	caches *caches
	// writer is not rate-limited. Instead, the guard waits for its own rate limiter before it checks a write.
	writer  client.Client
	limiter flowcontrol.RateLimiter
	// refusesUnowned makes a write of a kind of the group fail outside of a reconcile, unless the member owns the object. It is false with
	// NewManager, because an unchanged program does not mark the writes of its leader with Unguarded.
	refusesUnowned bool
}

type unguardedKey struct{}

// Unguarded returns a context in which the group's client skips the ownership check for writes. Use it for writes that do not belong to one
// member, such as the creation of a default object. Several members may send such a write at the same time.
func Unguarded(ctx context.Context) context.Context {
	return context.WithValue(ctx, unguardedKey{}, true)
}

func isUnguarded(ctx context.Context) bool { return ctx.Value(unguardedKey{}) != nil }

// onLeaderKey marks the context of a reconcile that is not sharded. It may write the objects of all members.
type onLeaderKey struct{}

// mayWriteUnowned reports whether a write without a job may change an object that the member does not own.
func (g *guard) mayWriteUnowned(ctx context.Context) bool {
	return !g.refusesUnowned || ctx.Value(onLeaderKey{}) != nil
}

// A write is one request to the API server that changes an object.
type write struct {
	// verb describes the request in error messages.
	verb string
	send func(context.Context) error
	// object returns the object being written. After the request, that object contains the API server's response.
	object objectGetter
	// namespace is that of the written objects. Only a DeleteAllOf has to set it.
	namespace string
	// noVersion is true if the resourceVersion after the write is treated as unknown, usually because the response does not contain it.
	noVersion bool
	// isCreate is true if the write creates an object.
	isCreate bool
	// isUpdate is true if the write replaces the object, including its labels.
	isUpdate bool
	// isApply is true for a server-side apply.
	isApply bool
	// isDelete is true if the write deletes a single object. The watch then reports the resourceVersion of the deletion.
	isDelete bool
	// isDeleteAllOf is true if the write deletes a collection of objects.
	isDeleteAllOf bool
	// hasVN is true if the field vn sets the Virtual Node of the write. Otherwise, the written object determines the Virtual Node.
	hasVN bool
	vn    sharding.VirtualNode
}

// An objectGetter returns the object of a write.
type objectGetter func() (client.Object, error)

// getterFor returns the objectGetter for a write that decodes its response into obj.
func getterFor(obj client.Object) objectGetter {
	return func() (client.Object, error) { return obj, nil }
}

// getterForApply returns the objectGetter for a server-side apply. The getter converts config to an unstructured object.
func getterForApply(config runtime.ApplyConfiguration) objectGetter {
	return func() (client.Object, error) {
		content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(config)
		return &unstructured.Unstructured{Object: content}, err
	}
}

// send checks that the member is allowed to make a write, sends it, and records the new resourceVersion. The next owner of the Virtual Node
// waits until its caches have that version.
func (g *guard) send(ctx context.Context, w write) error {
	obj, err := w.object()
	if err != nil {
		return fmt.Errorf("%s: %w", w.verb, err)
	}
	// Wait for the limiter first, because the permission to write is valid only briefly.
	if err := g.limiter.Wait(ctx); err != nil {
		return err
	}
	if !w.isDeleteAllOf {
		w.namespace = obj.GetNamespace()
	}
	k := g.kindOf(obj)
	if k != nil && !k.covers(w.namespace) {
		k = nil // no member caches or owns the object
	}
	defer hide.FromObject(obj)
	if k != nil && w.isUpdate {
		if err := g.restoreLabels(ctx, k, obj); err != nil {
			return err
		}
	}
	j := jobFrom(ctx)
	needsCheck := j != nil || k != nil
	if isUnguarded(ctx) || !needsCheck {
		return g.explainTimeout(ctx, w.send(ctx))
	}
	err = g.sendChecked(ctx, j, k, obj, w)
	if isOwnershipError(err) {
		return fmt.Errorf("%s %T %s: %w", w.verb, obj, client.ObjectKeyFromObject(obj), err)
	}
	return g.explainTimeout(ctx, err)
}

// restoreLabels gives an object its hidden labels back before an update. Before Kubernetes 1.36, the API server refuses an update that
// leaves them out.
func (g *guard) restoreLabels(ctx context.Context, k *kind, obj client.Object) error {
	t := g.caches.transfers
	if t == nil {
		return nil // the group has no labels
	}
	vn, known := g.cachedVirtualNodeOf(k, obj)
	if !known {
		// The object may be outside of the cache's selectors.
		current := k.newObjectOf(onlyMetadata)
		if err := t.apiReader.Get(ctx, client.ObjectKeyFromObject(obj), current); err != nil {
			return client.IgnoreNotFound(err)
		}
		vn = g.caches.virtualNodeOrNone(current)
	}
	if vn == noVirtualNode {
		return nil
	}
	obj.SetLabels(labels.Merge(obj.GetLabels(), t.labelsOf(vn)))
	return nil
}

// cachedVirtualNodeOf returns the Virtual Node of an object, if the member's cache has the object.
func (g *guard) cachedVirtualNodeOf(k *kind, obj client.Object) (vn sharding.VirtualNode, known bool) {
	g.caches.Look(func(*sharding.Member) {
		cached, wasCached := k.store.get(storeKeyOf(obj))
		known = wasCached && (obj.GetUID() == "" || isSameObject(cached, obj))
		vn = k.store.vnByKey[storeKeyOf(obj)]
	})
	return vn, known
}

// explainTimeout adds the cause and the remedy to the error of a write that has reached the group's time limit. It returns other errors
// unchanged.
func (g *guard) explainTimeout(ctx context.Context, err error) error {
	var netErr net.Error
	clientGaveUp := errors.As(err, &netErr) && netErr.Timeout()
	timedOut := clientGaveUp || apierrors.IsTimeout(err)
	if !timedOut || ctx.Err() != nil {
		return err
	}
	return fmt.Errorf("%w: a write may take at most spec.lease.requestTimeout (%s) of WatchGroup %s: if an admission webhook needs longer, "+
		"raise requestTimeout and leaseDuration (%s) by the same amount, and restart the members",
		err, g.caches.Policy.RequestTimeout, g.caches.Group(), g.caches.Policy.LeaseDuration)
}

// isOwnershipError reports whether err is one of the reasons why a member may not write now.
func isOwnershipError(err error) bool {
	return errors.Is(err, ErrFenced) || errors.Is(err, ErrNotOwned) || errors.Is(err, ErrBlocked)
}

// sendChecked sends a write if the member may write. j is nil outside of a reconcile. k is nil if the kind
// of obj is not in the group.
func (g *guard) sendChecked(ctx context.Context, j *job, k *kind, obj client.Object, w write) error {
	t := g.caches.transfers
	kindHasTransfers := t != nil && k != nil
	mayBeTransferred := kindHasTransfers && !w.isCreate
	adoption := notTransferred
	if mayBeTransferred && !w.isDeleteAllOf {
		var err error
		adoption, err = t.prepareAdoption(ctx, j, k, obj, w)
		if err != nil {
			return err
		}
	}
	if adoption != notTransferred {
		w.vn = j.Ticket.VN
		w.hasVN = true
	}
	writeJob, done, err := g.jobForWrite(ctx, j, k, obj, w)
	if isOwnershipError(err) && g.mayWriteUnowned(ctx) {
		return sendWithoutJob(ctx, k, obj, w)
	}
	if err != nil {
		return err
	}
	defer done()
	if !mayBeTransferred {
		return writeJob.send(ctx, k, obj, w)
	}
	err = t.sendWithHold(ctx, writeJob, k, obj, w)
	if adoption == transferredNow && apierrors.IsConflict(err) {
		writeJob.mustRepeat.Store(true)
	}
	return err
}

// sendWithoutJob sends a write outside of a reconcile, for an object that the member does not own.
func sendWithoutJob(ctx context.Context, k *kind, obj client.Object, w write) error {
	err := w.send(ctx)
	if err == nil && w.isCreate {
		k.expectCreated(obj, k.caches.virtualNodeOrNone(obj))
	}
	return err
}

// jobForWrite returns the job in which a write is sent, and a function to call after the write. Usually it returns j, the job of the
// current reconcile. If the member owns obj in a different Virtual Node, it starts a new job there, so that the next owner of obj sees
// the write. It fails only if there is no reconcile, and the member does not own obj.
func (g *guard) jobForWrite(ctx context.Context, j *job, k *kind, obj client.Object, w write) (writeJob *job, done func(), err error) {
	if k == nil {
		return j, func() {}, nil
	}
	vn, known := g.virtualNodeOfWrite(k, obj, w)
	if j != nil && (!known || vn == j.Ticket.VN) {
		return j, func() {}, nil
	}
	if !known {
		if vn, err = g.askForVirtualNode(ctx, k, obj, w); err != nil {
			return nil, nil, err
		}
	}
	g.caches.DoWork(func(*sharding.Member) { writeJob, err = g.caches.beginWriteJob(vn) })
	switch {
	case err == nil:
		return writeJob, writeJob.end, nil
	case j != nil:
		return j, func() {}, nil
	default:
		return nil, nil, err
	}
}

// virtualNodeOfWrite returns w.vn if it is set, and otherwise the Virtual Node of the written object, as far as the member knows it.
func (g *guard) virtualNodeOfWrite(k *kind, obj client.Object, w write) (vn sharding.VirtualNode, known bool) {
	if w.hasVN || w.isDeleteAllOf {
		return w.vn, w.hasVN
	}
	// The label in a copy of an existing object may be outdated.
	if usesLabels := g.caches.transfers != nil; usesLabels && !w.isCreate {
		return g.cachedVirtualNodeOf(k, obj)
	}
	if vn, err := g.caches.mapping.virtualNodeOf(obj); err == nil {
		return vn, true
	}
	if parentKind, parentKey := g.caches.parentOf(obj); parentKind != nil {
		g.caches.Look(func(*sharding.Member) { vn, known = parentKind.store.vnByKey[storeKey(parentKey)] })
	}
	return vn, known
}

// askForVirtualNode reads the Virtual Node of an object that is not cached from the API server, if the write depends on it.
func (g *guard) askForVirtualNode(ctx context.Context, k *kind, obj client.Object, w write) (sharding.VirtualNode, error) {
	writesExistingObject := !w.isCreate && !w.isDeleteAllOf
	if t := g.caches.transfers; t != nil && !g.mayWriteUnowned(ctx) && writesExistingObject {
		current, err := t.readLive(ctx, k, client.ObjectKeyFromObject(obj))
		if err != nil {
			return noVirtualNode, err
		}
		if current != nil {
			return current.vn, nil
		}
	}
	return noVirtualNode, fmt.Errorf("a write of a kind of the group needs the context of Reconcile, or an object of this member: %w", ErrNotOwned)
}

// kindOf returns the kind of an object. It returns nil if the kind is not in the group.
func (g *guard) kindOf(obj client.Object) *kind {
	gvk, err := g.writer.GroupVersionKindFor(obj)
	if err != nil {
		return nil
	}
	return g.caches.byGroupKind[gvk.GroupKind()]
}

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
