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

// Each reconcile and each write holds its object. An object is not transferred while it is held, and an object in transit
// gets no new hold.

// holds counts holds.
type holds[K comparable] map[K]int

func (h holds[K]) add(key K) { h[key]++ }

func (h holds[K]) remove(key K) {
	h[key]--
	if h[key] == 0 {
		delete(h, key)
	}
}

// send sends a write while it holds the objects that it changes.
func (t *transfers) send(ctx context.Context, j *job, k *kind, obj client.Object, w write) error {
	var unhold func()
	var err error
	t.caches.DoWork(func(*sharding.Member) {
		if w.collection {
			unhold, err = k.holdAll(j.Ticket.VN)
		} else {
			unhold, err = k.hold(j, keyOf(obj))
		}
	})
	if err != nil {
		return err
	}
	release := func() { t.caches.DoWork(func(*sharding.Member) { unhold() }) }
	if !w.collection {
		err = t.checkLabel(ctx, j, k, obj)
	}
	if err != nil {
		release()
		return err
	}
	err = j.send(ctx, k, obj, w)
	if err == nil || refused(err) {
		release()
	} else {
		time.AfterFunc(t.caches.Policy.RequestTimeout, release) // the write may still succeed
	}
	return err
}

// hold holds an object for a write. A running reconcile may go on writing its own object, as it holds it already.
func (k *kind) hold(j *job, key string) (unhold func(), err error) {
	holdsAlready := j.isOf(k, key) && k.held[key] > 0
	if k.store.inTransit(key) && !holdsAlready {
		return nil, errInTransit
	}
	k.held.add(key)
	return func() { k.held.remove(key) }, nil
}

// holdAll holds the objects of a Virtual Node for DeleteAllOf.
func (k *kind) holdAll(vn sharding.VirtualNode) (unhold func(), err error) {
	for key := range k.store.transit {
		if k.store.byVN[vn][key] != nil {
			return nil, fmt.Errorf("%s: %w", key, errInTransit)
		}
	}
	k.allHeld.add(vn)
	return func() { k.allHeld.remove(vn) }, nil
}

// checkLabel returns an error if an object has been transferred since the caller read it.
func (t *transfers) checkLabel(ctx context.Context, j *job, k *kind, obj client.Object) error {
	if _, err := t.caches.mapping.of(obj); err != nil || t.caches.cachedIn(k, keyOf(obj), j.Ticket.VN) {
		return nil
	}
	current, err := t.read(ctx, k, client.ObjectKeyFromObject(obj))
	switch {
	case j.Session.Err() != nil:
		return ErrFenced
	case err != nil || current == nil:
		return err
	case current.vn != j.Ticket.VN:
		return fmt.Errorf("the object is in Virtual Node %d now: %w", current.vn, ErrNotOwned)
	case current.inTransit() && !j.isOf(k, keyOf(obj)):
		return errInTransit
	}
	return nil
}

// refused reports whether the error of a write means that the API server has not carried it out, and will not.
func refused(err error) bool {
	var status apierrors.APIStatus
	if errors.As(err, &status) {
		code := status.Status().Code
		return code >= http.StatusBadRequest && code < http.StatusInternalServerError && code != http.StatusRequestTimeout
	}
	return errors.Is(err, ErrFenced) || errors.Is(err, ErrNotOwned)
}
