package sharded

import (
	"context"
	"errors"
	"fmt"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/sharding"
)

// transferWorkers is how many objects a member transfers at the same time.
const transferWorkers = 4

var (
	// errBusy means that an object in transit is held, or that the cache shows a child of it in transit.
	errBusy = errors.New("the object is busy")
	// errChildren means that an object in transit waits for children that the API server shows.
	errChildren = errors.New("its children have not left, or are not cached yet")
)

// A candidate is an object of this member that may have to be transferred.
type candidate struct {
	kind *kind
	key  client.ObjectKey
}

// consider queues a served object that is in transit, or whose parent is not cached in its Virtual Node. The caller
// holds the member's lock.
func (t *transfers) consider(k *kind, obj client.Object, vn sharding.VirtualNode) {
	if t == nil {
		return
	}
	if k.store.inTransit(keyOf(obj)) || t.mayBeMisplaced(obj, vn) {
		t.queue.Add(candidate{kind: k, key: client.ObjectKeyFromObject(obj)})
	}
}

// mayBeMisplaced reports whether an object may have to follow its parent.
func (t *transfers) mayBeMisplaced(obj client.Object, vn sharding.VirtualNode) bool {
	k, key := t.caches.parentOf(obj)
	if k == nil || k.store.byVN[vn][nameOf(key)] != nil {
		return false
	}
	_, stays := t.refused.Get(obj.GetUID())
	return !stays && !hasHashKey(obj) && obj.GetDeletionTimestamp() == nil
}

// considerChildren queues the children of an object that has left its Virtual Node: some may have been created during its
// transfer. The caller holds the member's lock.
func (t *transfers) considerChildren(k *kind, key string) {
	if t == nil {
		return
	}
	for childKind, child := range k.cachedChildren(key) {
		t.queue.Add(candidate{kind: childKind, key: client.ObjectKeyFromObject(child)})
	}
}

// run processes candidates until ctx ends.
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

func (t *transfers) processNext(ctx context.Context) bool {
	c, shutdown := t.queue.Get()
	if shutdown {
		return false
	}
	defer t.queue.Done(c)
	err := t.process(ctx, c)
	switch {
	case err == nil:
		t.queue.Forget(c)
	case errors.Is(err, errBusy):
		t.queue.AddAfter(c, pollPeriod)
	case errors.Is(err, errStays):
		t.caches.Log.Info("object not transferred", "resource", c.kind.resource, "object", c.key, "reason", err.Error())
		t.queue.AddAfter(c, refusedFor)
	default:
		t.caches.LogRetry(err, "object not transferred", "resource", c.kind.resource, "object", c.key)
		t.queue.AddRateLimited(c)
	}
	return true
}

// process takes the next step of an object's transfer.
func (t *transfers) process(ctx context.Context, c candidate) error {
	j, cached, err := t.begin(c)
	if j == nil {
		return err
	}
	defer j.end()
	o, err := t.read(ctx, c.kind, c.key)
	if err != nil || o == nil {
		return err
	}
	if o.ResourceVersion != cached.GetResourceVersion() {
		return nil // begin has checked another state; the event of this one queues the object again
	}
	if !o.inTransit() {
		return t.follow(ctx, j, o)
	}
	to, err := t.destination(o)
	if err == nil && to == o.vn {
		return t.arrive(ctx, j, o)
	}
	if err == nil {
		err = t.depart(ctx, j, o, to)
	}
	if !errors.Is(err, errStays) {
		return err
	}
	if failed := t.end(ctx, j, o); failed != nil {
		return failed
	}
	return err
}

// begin returns a job in the Virtual Node of an object, and the cached object. The job is nil if there is nothing to do now.
func (t *transfers) begin(c candidate) (j *job, cached client.Object, err error) {
	k := c.kind
	key := nameOf(c.key)
	t.caches.DoWork(func(m *sharding.Member) {
		var vn sharding.VirtualNode
		cached, vn, _ = k.locate(c.key)
		if cached == nil || !m.Served().Has(vn) {
			return
		}
		if k.store.inTransit(key) && k.busy(key, vn) {
			err = errBusy
			return
		}
		j, err = t.caches.beginSingle(vn)
	})
	if errors.Is(err, ErrNotOwned) {
		return nil, nil, nil // the Virtual Node is draining, and its next owner continues
	}
	return j, cached, err
}

// busy reports whether an object is held, or has a child in transit.
func (k *kind) busy(key string, vn sharding.VirtualNode) bool {
	for childKind, child := range k.cachedChildren(key) {
		if childKind.store.inTransit(keyOf(child)) {
			return true
		}
	}
	return k.held[key] > 0 || k.allHeld[vn] > 0
}

// readParent returns the controller of an object, nil unless it is a labelled object of the group.
func (t *transfers) readParent(ctx context.Context, o *located) (*located, error) {
	k, key := t.caches.parentOf(o)
	if k == nil {
		return nil, nil
	}
	parent, err := t.read(ctx, k, key)
	if parent == nil || !metav1.IsControlledBy(o, parent) {
		return nil, err
	}
	return parent, nil
}

// follow requests the transfer of an object whose parent is in another Virtual Node.
func (t *transfers) follow(ctx context.Context, j *job, o *located) error {
	parent, err := t.readParent(ctx, o)
	switch {
	case err != nil:
		return err
	case parent == nil || parent.vn == o.vn || hasHashKey(o):
		return nil
	case parent.inTransit():
		return fmt.Errorf("its parent: %w", errInTransit)
	}
	err = t.permitted(ctx, o)
	if err == nil {
		err = t.request(ctx, j, o, parent.vn)
	}
	return t.noteRefusal(o, err)
}

// depart changes the labels of an object in transit that is not held. Its children leave first.
func (t *transfers) depart(ctx context.Context, j *job, o *located, to sharding.VirtualNode) error {
	parent, err := t.readParent(ctx, o)
	if err != nil {
		return err
	}
	if parent != nil && parent.vn != to && requestOf(parent) != requestOf(o) {
		return fmt.Errorf("%w: the request names Virtual Node %d, and the parent is in %d", errStays, to, parent.vn)
	}
	if err := t.permitted(ctx, o); err != nil {
		return err
	}
	err = t.sendChildren(ctx, j, o, to)
	if err == nil {
		err = t.relabel(ctx, j, o, to)
	}
	return t.noteRefusal(o, err)
}

// sendChildren requests the transfer of the children in an object's Virtual Node. It returns errChildren if there are any.
func (t *transfers) sendChildren(ctx context.Context, j *job, o *located, to sharding.VirtualNode) error {
	children, err := t.readChildren(ctx, o)
	if err != nil || len(children) == 0 {
		return err
	}
	for _, child := range children {
		if child.inTransit() {
			continue
		}
		err := t.permitted(ctx, child)
		if err == nil {
			err = t.request(ctx, j, child, to)
		}
		if err != nil && !apierrors.IsConflict(err) && !apierrors.IsNotFound(err) {
			return fmt.Errorf("child %s %s: %w", child.kind.resource, keyOf(child), err)
		}
	}
	return errChildren
}

// arrive ends the transfer of an object once its children are in the cache: its next reconcile has to find them.
func (t *transfers) arrive(ctx context.Context, j *job, o *located) error {
	children, err := t.readChildren(ctx, o)
	if err != nil {
		return err
	}
	for _, child := range children {
		if !t.caches.cachedIn(child.kind, keyOf(child), o.vn) {
			return errChildren
		}
	}
	return t.end(ctx, j, o)
}

// readChildren returns the children that are transferred with an object, and are in its Virtual Node.
func (t *transfers) readChildren(ctx context.Context, o *located) ([]*located, error) {
	var children []*located
	for _, k := range t.caches.kinds {
		if o.kind.namespaced && !k.namespaced {
			continue
		}
		var list metav1.PartialObjectMetadataList
		list.SetGroupVersionKind(k.gvk.GroupVersion().WithKind(k.gvk.Kind + "List"))
		err := t.reader.List(ctx, &list, client.InNamespace(o.Namespace), client.MatchingLabels{sharding.LabelVirtualNode: o.vn.LabelValue()})
		if err != nil {
			return nil, fmt.Errorf("list %s: %w", k.resource, err)
		}
		for i := range list.Items {
			child := &located{PartialObjectMetadata: &list.Items[i], kind: k, vn: o.vn}
			if metav1.IsControlledBy(child, o) && !hasHashKey(child) {
				children = append(children, child)
			}
		}
	}
	return children, nil
}
