package sharded

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/sharding"
)

// Each reconcile and each write puts a hold on its object. An object is not transferred while it has a hold, and an object in transit
// gets no new hold.

// holdCounts maps a key to the number of holds on it.
type holdCounts[K comparable] map[K]int

func (h holdCounts[K]) add(key K) { h[key]++ }

func (h holdCounts[K]) remove(key K) {
	h[key]--
	if h[key] == 0 {
		delete(h, key)
	}
}

// sendWithHold sends a write. Until the write has ended, it holds the objects that the write changes, so that they are not transferred.
func (t *transfers) sendWithHold(ctx context.Context, j *job, k *kind, obj client.Object, w write) error {
	var removeHold func()
	var err error
	t.caches.DoWork(func(*sharding.Member) {
		if w.isDeleteAllOf {
			removeHold, err = k.holdVirtualNode(j.Ticket.VN)
		} else {
			removeHold, err = k.holdObject(j, storeKeyOf(obj))
		}
	})
	if err != nil {
		return err
	}
	release := func() { t.caches.DoWork(func(*sharding.Member) { removeHold() }) }
	if !w.isDeleteAllOf {
		if err := t.checkNotTransferred(ctx, j, k, obj); err != nil {
			release()
			return err
		}
	}
	err = j.send(ctx, k, obj, w)
	if err == nil || wasRefused(err) {
		release()
	} else {
		// The result of the write is unknown. It may still succeed, so keep the hold until the request has timed out.
		time.AfterFunc(t.caches.Policy.RequestTimeout, release)
	}
	return err
}

// holdObject puts a hold on an object for a write. It fails if the object is in transit, unless j is a running reconcile of this object.
// Such a reconcile already has a hold, so it may go on writing. The caller holds the member's lock.
func (k *kind) holdObject(j *job, key string) (removeHold func(), err error) {
	heldByThisReconcile := j.isReconcileOf(k, key) && k.holdsByKey[key] > 0
	if k.store.inTransit(key) && !heldByThisReconcile {
		return nil, errInTransit
	}
	k.holdsByKey.add(key)
	return func() { k.holdsByKey.remove(key) }, nil
}

// holdVirtualNode puts a hold on all objects of the kind in vn, for DeleteAllOf. It fails if any of these objects is in transit.
// The caller holds the member's lock.
func (k *kind) holdVirtualNode(vn sharding.VirtualNode) (removeHold func(), err error) {
	for key := range k.store.transferStages {
		if k.store.hasIn(vn, key) {
			return nil, fmt.Errorf("%s: %w", key, errInTransit)
		}
	}
	k.holdsByVN.add(vn)
	return func() { k.holdsByVN.remove(vn) }, nil
}

// checkNotTransferred returns an error if obj has been transferred since the caller read it, or is being transferred.
func (t *transfers) checkNotTransferred(ctx context.Context, j *job, k *kind, obj client.Object) error {
	if _, err := t.caches.mapping.virtualNodeOf(obj); err != nil {
		return nil // obj has no label that could be outdated
	}
	if t.caches.isSettledIn(k, storeKeyOf(obj), j.Ticket.VN) {
		return nil
	}
	current, err := t.readLive(ctx, k, client.ObjectKeyFromObject(obj))
	switch {
	case j.sessionEnded():
		return ErrFenced
	case err != nil || current == nil:
		return err
	case current.vn != j.Ticket.VN:
		return fmt.Errorf("the object is in Virtual Node %d now: %w", current.vn, ErrNotOwned)
	case current.inTransit() && !j.isReconcileOf(k, storeKeyOf(obj)):
		return errInTransit
	}
	return nil
}

// wasRefused reports whether the error of a write proves that the API server has not carried out the write, and never will.
func wasRefused(err error) bool {
	var status apierrors.APIStatus
	if errors.As(err, &status) {
		code := status.Status().Code
		isClientError := code >= http.StatusBadRequest && code < http.StatusInternalServerError
		return isClientError && code != http.StatusRequestTimeout
	}
	return errors.Is(err, ErrFenced) || errors.Is(err, ErrNotOwned)
}
