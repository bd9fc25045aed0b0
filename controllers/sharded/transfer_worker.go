package sharded

import (
	"context"
	"errors"
	"fmt"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
)

// transferWorkers is how many objects a member transfers at the same time.
const transferWorkers = 4

var (
	// errBusy means that a transfer has to wait: a reconcile or a write is using the object, or one of its cached children is in transit.
	errBusy = errors.New("the object is busy")
	// errWaitingForChildren means that a transfer has to wait for the object's children. The API server lists children that have not left
	// the old Virtual Node yet, or that the new owner has not cached yet.
	errWaitingForChildren = errors.New("its children have not left, or are not cached yet")
)

// A transferCandidate is an object of this member that may have to be transferred.
type transferCandidate struct {
	kind *kind
	key  client.ObjectKey
}

// enqueueIfNeeded queues an object for the transfer workers if it is in transit, or if it may have to move to its parent's Virtual Node. t
// may be nil. The caller holds the member's lock.
func (t *transfers) enqueueIfNeeded(k *kind, obj client.Object, vn sharding.VirtualNode) {
	if t == nil {
		return
	}
	if k.store.inTransit(storeKeyOf(obj)) || t.mayHaveToFollowParent(obj, vn) {
		t.queue.Add(transferCandidate{kind: k, key: client.ObjectKeyFromObject(obj)})
	}
}

// mayHaveToFollowParent reports whether obj may have to be transferred from vn to its parent's Virtual Node. That is the case if the parent
// is not cached in vn, and nothing is known to prevent the transfer.
func (t *transfers) mayHaveToFollowParent(obj client.Object, vn sharding.VirtualNode) bool {
	parentKind, parentKey := t.caches.parentOf(obj)
	if parentKind == nil || parentKind.store.hasIn(vn, storeKey(parentKey)) {
		return false
	}
	if _, notTransferable := t.notTransferableReasons.Get(obj.GetUID()); notTransferable {
		return false
	}
	return !hasHashKey(obj) && obj.GetDeletionTimestamp() == nil
}

// enqueueChildren queues the cached children of an object that has moved to another Virtual Node. Children that were created during the
// move are still in the old Virtual Node, and have to be transferred too. t may be nil. The caller holds the member's lock.
func (t *transfers) enqueueChildren(k *kind, key string) {
	if t == nil {
		return
	}
	for childKind, child := range k.cachedChildren(key) {
		t.queue.Add(transferCandidate{kind: childKind, key: client.ObjectKeyFromObject(child)})
	}
}

// run runs the transfer workers until ctx ends.
func (t *transfers) run(ctx context.Context) {
	var workers sync.WaitGroup
	for range transferWorkers {
		workers.Go(func() {
			for t.processNext(ctx) {
			}
		})
	}
	<-ctx.Done()
	t.queue.ShutDown()
	workers.Wait()
}

// processNext processes one candidate from the queue, and requeues the candidate after an error. It returns false once the queue is
// shut down.
func (t *transfers) processNext(ctx context.Context) bool {
	candidate, shutdown := t.queue.Get()
	if shutdown {
		return false
	}
	defer t.queue.Done(candidate)
	err := t.process(ctx, candidate)
	switch {
	case err == nil:
		t.queue.Forget(candidate)
	case errors.Is(err, errBusy):
		t.queue.AddAfter(candidate, pollPeriod)
	case errors.Is(err, errNotTransferable):
		t.caches.Log.Info("object not transferred", "resource", candidate.kind.resource, "object", candidate.key, "reason", err.Error())
		t.queue.AddAfter(candidate, notTransferableTTL)
	default:
		t.caches.LogRetry(err, "object not transferred", "resource", candidate.kind.resource, "object", candidate.key)
		t.queue.AddRateLimited(candidate)
	}
	return true
}

// process takes the next step in the transfer of an object.
func (t *transfers) process(ctx context.Context, candidate transferCandidate) error {
	j, cached, err := t.beginJob(candidate)
	if j == nil {
		return err
	}
	defer j.end()
	obj, err := t.readLive(ctx, candidate.kind, candidate.key)
	if err != nil || obj == nil {
		return err
	}
	if obj.ResourceVersion != cached.GetResourceVersion() {
		// beginJob checked a different version of the object. The watch event for the new version will queue the object again.
		return nil
	}
	if !obj.inTransit() {
		return t.followParent(ctx, j, obj)
	}
	return t.continueTransfer(ctx, j, obj)
}

// continueTransfer takes the next step for an object in transit.
func (t *transfers) continueTransfer(ctx context.Context, j *job, obj *liveObject) error {
	destination, err := t.destinationOf(obj)
	if err != nil {
		return t.cancelTransfer(ctx, j, obj, err)
	}
	if destination == obj.vn {
		return t.completeTransfer(ctx, j, obj)
	}
	err = t.moveToDestination(ctx, j, obj, destination)
	if errors.Is(err, errNotTransferable) {
		return t.cancelTransfer(ctx, j, obj, err)
	}
	return err
}

// cancelTransfer removes the transfer request from an object that cannot be transferred. It returns the write's error if the write fails,
// and otherwise the given reason.
func (t *transfers) cancelTransfer(ctx context.Context, j *job, obj *liveObject, reason error) error {
	if err := t.removeRequest(ctx, j, obj); err != nil {
		return err
	}
	return reason
}

// beginJob begins a job in the Virtual Node of a candidate, and also returns the cached object. The job is nil if there is nothing to do now.
func (t *transfers) beginJob(candidate transferCandidate) (j *job, cached client.Object, err error) {
	k := candidate.kind
	key := storeKey(candidate.key)
	t.caches.DoWork(func(m *sharding.Member) {
		var vn sharding.VirtualNode
		cached, vn, _ = k.locate(candidate.key)
		if cached == nil || !m.Served().Has(vn) {
			return
		}
		if k.store.inTransit(key) && k.isBusy(key, vn) {
			err = errBusy
			return
		}
		j, err = t.caches.beginWriteJob(vn)
	})
	if errors.Is(err, ErrNotOwned) {
		return nil, nil, nil // the member is draining the Virtual Node, and the next owner will continue the transfer
	}
	return j, cached, err
}

// isBusy reports whether a reconcile or a write is using an object, or whether one of its cached children is in transit.
func (k *kind) isBusy(key string, vn sharding.VirtualNode) bool {
	for childKind, child := range k.cachedChildren(key) {
		if childKind.store.inTransit(storeKeyOf(child)) {
			return true
		}
	}
	return k.holdsByKey[key] > 0 || k.holdsByVN[vn] > 0
}

// readParent reads the controller owner of obj from the API server. It returns nil unless that owner is a labelled object of the group.
func (t *transfers) readParent(ctx context.Context, obj *liveObject) (*liveObject, error) {
	parentKind, parentKey := t.caches.parentOf(obj)
	if parentKind == nil {
		return nil, nil
	}
	parent, err := t.readLive(ctx, parentKind, parentKey)
	if parent == nil || !metav1.IsControlledBy(obj, parent) {
		return nil, err
	}
	return parent, nil
}

// followParent requests the transfer of obj if its parent is in another Virtual Node.
func (t *transfers) followParent(ctx context.Context, j *job, obj *liveObject) error {
	parent, err := t.readParent(ctx, obj)
	if err != nil || parent == nil {
		return err
	}
	if parent.vn == obj.vn || hasHashKey(obj) {
		return nil
	}
	if parent.inTransit() {
		return fmt.Errorf("its parent: %w", errInTransit)
	}
	return t.rememberIfNotTransferable(obj, t.requestIfTransferable(ctx, j, obj, parent.vn))
}

// requestIfTransferable checks that obj may be transferred, and then requests its transfer to destination.
func (t *transfers) requestIfTransferable(ctx context.Context, j *job, obj *liveObject, destination sharding.VirtualNode) error {
	if err := t.checkTransferable(ctx, obj); err != nil {
		return err
	}
	return t.requestTransfer(ctx, j, obj, destination)
}

// moveToDestination moves an object in transit to a new Virtual Node by changing its labels. The object's children have to move first. No
// reconcile or write may be using the object.
func (t *transfers) moveToDestination(ctx context.Context, j *job, obj *liveObject, destination sharding.VirtualNode) error {
	parent, err := t.readParent(ctx, obj)
	if err != nil {
		return err
	}
	if parent != nil {
		parentIsThere := parent.vn == destination
		parentMovesThere := transferRequestOf(parent) == transferRequestOf(obj)
		if !parentIsThere && !parentMovesThere {
			return fmt.Errorf("%w: the request names shard %d, and the parent is in %d", errNotTransferable, destination, parent.vn)
		}
	}
	if err := t.checkTransferable(ctx, obj); err != nil {
		return err
	}
	err = t.requestTransferOfChildren(ctx, j, obj, destination)
	if err == nil {
		err = t.relabel(ctx, j, obj, destination)
	}
	return t.rememberIfNotTransferable(obj, err)
}

// requestTransferOfChildren requests the transfer of the children that are still in the Virtual Node of obj. It returns
// errWaitingForChildren as long as there are such children.
func (t *transfers) requestTransferOfChildren(ctx context.Context, j *job, obj *liveObject, destination sharding.VirtualNode) error {
	children, err := t.readChildren(ctx, obj)
	if err != nil || len(children) == 0 {
		return err
	}
	for _, child := range children {
		if child.inTransit() {
			continue
		}
		err := t.requestIfTransferable(ctx, j, child, destination)
		childHasChanged := apierrors.IsConflict(err) || apierrors.IsNotFound(err) // the next attempt reads the children again
		if err != nil && !childHasChanged {
			return fmt.Errorf("child %s %s: %w", child.kind.resource, storeKeyOf(child), err)
		}
	}
	return errWaitingForChildren
}

// completeTransfer removes the transfer request from an object that has reached its destination. It returns errWaitingForChildren until
// the object's children are in the cache, because the next reconcile of the object has to find them.
func (t *transfers) completeTransfer(ctx context.Context, j *job, obj *liveObject) error {
	children, err := t.readChildren(ctx, obj)
	if err != nil {
		return err
	}
	for _, child := range children {
		if !t.caches.isSettledIn(child.kind, storeKeyOf(child), obj.vn) {
			return errWaitingForChildren
		}
	}
	return t.removeRequest(ctx, j, obj)
}

// readChildren asks the API server for the children of obj in the same Virtual Node. It skips children with a hash key annotation, because
// they are not transferred with their parent.
func (t *transfers) readChildren(ctx context.Context, obj *liveObject) ([]*liveObject, error) {
	inSameVN := labels.SelectorFromSet(labels.Set{sharding.LabelVirtualNode: obj.vn.LabelValue()})
	var children []*liveObject
	for _, k := range t.caches.kinds {
		if obj.kind.namespaced && !k.namespaced {
			continue // a namespaced object cannot own a cluster-scoped object
		}
		listed, err := k.listLive(ctx, t.apiReader, onlyMetadata, obj.Namespace, inSameVN)
		if err != nil {
			return nil, fmt.Errorf("list %s: %w", k.resource, err)
		}
		for _, item := range listed {
			child := &liveObject{PartialObjectMetadata: item.(*metav1.PartialObjectMetadata), kind: k, vn: obj.vn}
			if metav1.IsControlledBy(child, obj) && !hasHashKey(child) {
				children = append(children, child)
			}
		}
	}
	return children, nil
}
