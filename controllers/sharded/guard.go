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
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/hide"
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

// kindOf returns the kind of an object. It returns nil if the kind is not in the group.
func (g *guard) kindOf(obj client.Object) *kind {
	gvk, err := g.writer.GroupVersionKindFor(obj)
	if err != nil {
		return nil
	}
	return g.caches.byGroupKind[gvk.GroupKind()]
}
