package sharded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// pollPeriod is how often a transfer looks into the member's cache while it waits.
const pollPeriod = 10 * time.Millisecond

var errCancelled = fmt.Errorf("%w: its owner has cancelled the transfer, and has logged the reason", errStays)

// An adoption is what adopt has found or done.
type adoption int

const (
	inPlace adoption = iota // the write goes by the label of its object
	arrived                 // the child is in the Virtual Node of the reconcile, whichever label the write has
	fetched                 // also, it has just been transferred there
)

// adopt prepares a write by which a reconcile makes its object the controller of child. If the child is in another Virtual
// Node, adopt requests its transfer, and waits for it.
func (t *transfers) adopt(ctx context.Context, j *job, k *kind, child client.Object) (adoption, error) {
	if !j.isParentOf(child) || t.isHere(j, k, child) {
		return inPlace, nil
	}
	current, err := t.read(ctx, k, client.ObjectKeyFromObject(child))
	if err != nil || current == nil {
		return inPlace, err
	}
	if current.vn == j.Ticket.VN {
		return arrived, nil
	}
	err = t.fetch(ctx, j, current, metav1.GetControllerOfNoCopy(child))
	switch {
	case !errors.Is(err, errStays):
		return fetched, err
	case !t.mayWriteInPlace(child):
		return inPlace, fmt.Errorf("%w: %w", ErrNotOwned, err)
	case errors.Is(err, errCancelled):
		_ = t.noteRefusal(current, err) // later writes do not wait again
	}
	return inPlace, nil
}

// isParentOf reports whether the job reconciles the controller of an object.
func (j *job) isParentOf(obj client.Object) bool {
	if !j.reconciles() {
		return false
	}
	k, key := j.caches.parentOf(obj)
	return j.isOf(k, nameOf(key))
}

// isHere reports whether an object is in the Virtual Node of a job: by its label, or by the cache if it has none.
func (t *transfers) isHere(j *job, k *kind, obj client.Object) bool {
	if vn, err := t.caches.mapping.of(obj); err == nil {
		return vn == j.Ticket.VN
	}
	return t.caches.cachedIn(k, keyOf(obj), j.Ticket.VN)
}

// mayWriteInPlace reports whether the guard accepts a write of a child that stays in another Virtual Node.
func (t *transfers) mayWriteInPlace(child client.Object) bool {
	vn, err := t.caches.mapping.of(child)
	return err != nil || t.caches.holdsVN(vn)
}

// fetch requests the transfer of a child to the Virtual Node of a job, and waits until it is in the cache.
func (t *transfers) fetch(ctx context.Context, j *job, child *located, parent *metav1.OwnerReference) error {
	if err := available(child, parent); err != nil {
		return err
	}
	if err := t.permitted(ctx, child); err != nil {
		return err
	}
	if err := t.request(ctx, j, child, j.Ticket.VN); err != nil {
		return t.noteRefusal(child, err)
	}
	err := wait.PollUntilContextTimeout(ctx, pollPeriod, t.caches.Policy.RequestTimeout, false, func(context.Context) (bool, error) {
		return t.caches.cachedIn(child.kind, keyOf(child), j.Ticket.VN), nil
	})
	if err == nil {
		return nil
	}
	now, err := t.read(ctx, child.kind, client.ObjectKeyFromObject(child))
	if err != nil || now == nil || now.vn != child.vn {
		return errInTransit
	}
	return cmp.Or(available(now, parent), errCancelled)
}

// available returns why a parent cannot request a child now, nil if it can.
func available(child *located, parent *metav1.OwnerReference) error {
	if other := metav1.GetControllerOfNoCopy(child); other != nil && other.UID != parent.UID {
		return fmt.Errorf("%w: its controller is %s %s", errStays, other.Kind, other.Name)
	}
	if child.inTransit() {
		return errInTransit
	}
	return nil
}
