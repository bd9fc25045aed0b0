package sharded

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
)

// A hold marks an object as in use, which delays its transfer to another Virtual Node. Each reconcile and each write puts a hold on its
// object. Once a transfer has been requested, the object is "in transit", and new reconciles and writes cannot get a hold.

// holdCounts maps a key to the number of holds on it.
type holdCounts[K comparable] map[K]int

func (h holdCounts[K]) add(key K) { h[key]++ }

func (h holdCounts[K]) remove(key K) {
	h[key]--
	if h[key] == 0 {
		delete(h, key)
	}
}

// sendWithHold sends a write, and prevents the affected objects from being transferred until the write has ended.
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
	err = j.send(ctx, k, obj, w)
	if err == nil || isDefiniteFailure(err) {
		release()
	} else {
		// The result of the write is unknown. It may still succeed, so keep the hold until the request has timed out.
		time.AfterFunc(t.caches.Policy.RequestTimeout, release)
	}
	return err
}

// holdObject prevents an object from being transferred during a write. It fails if the transfer has already been requested. The exception
// is a write from a running reconcile of the same object: that reconcile already has a hold, so it may keep writing. The caller holds the
// member's lock.
func (k *kind) holdObject(j *job, key string) (removeHold func(), err error) {
	heldByThisReconcile := j.isReconcileOf(k, key) && k.holdsByKey[key] > 0
	if k.store.inTransit(key) && !heldByThisReconcile {
		return nil, errInTransit
	}
	k.holdsByKey.add(key)
	return func() { k.holdsByKey.remove(key) }, nil
}

// holdVirtualNode prevents all objects of this kind in vn from being transferred during a DeleteAllOf. It fails if one of them is already
// in transit. The caller holds the member's lock.
func (k *kind) holdVirtualNode(vn sharding.VirtualNode) (removeHold func(), err error) {
	for key := range k.store.transferStages {
		if k.store.hasIn(vn, key) {
			return nil, fmt.Errorf("%s: %w", key, errInTransit)
		}
	}
	k.holdsByVN.add(vn)
	return func() { k.holdsByVN.remove(vn) }, nil
}

// isDefiniteFailure reports whether the error of a write proves that the API server has not carried out the write, and never will.
func isDefiniteFailure(err error) bool {
	var status apierrors.APIStatus
	if errors.As(err, &status) {
		code := status.Status().Code
		isClientError := code >= http.StatusBadRequest && code < http.StatusInternalServerError
		return isClientError && code != http.StatusRequestTimeout
	}
	return errors.Is(err, ErrFenced) || errors.Is(err, ErrNotOwned)
}
