package sharded

import (
	"context"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/sharding"
)

// pollPeriod is how often a transfer looks into the member's cache while it waits.
const pollPeriod = 10 * time.Millisecond

// adopt prepares a write by which a reconcile makes its object the controller of child. If the child is in another Virtual
// Node, adopt requests its transfer, and waits for it. arrived reports that it has done so.
func (t *transfers) adopt(ctx context.Context, j *job, k *kind, child client.Object) (arrived bool, err error) {
	if !j.isParentOf(child) || t.isHere(j, k, child) {
		return false, nil
	}
	current, err := t.read(ctx, k, client.ObjectKeyFromObject(child))
	if err != nil || current == nil {
		return false, err
	}
	if current.vn == j.Ticket.VN {
		return true, nil
	}
	err = t.fetch(ctx, j, current, metav1.GetControllerOfNoCopy(child))
	if !errors.Is(err, errStays) {
		return err == nil, err
	}
	if t.mayWriteInPlace(child) {
		return false, nil
	}
	return false, fmt.Errorf("%w: %w", ErrNotOwned, err)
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
func (t *transfers) mayWriteInPlace(child client.Object) (may bool) {
	vn, err := t.caches.mapping.of(child)
	t.caches.Look(func(m *sharding.Member) { may = err != nil || m.Held().Has(vn) })
	return may
}

// fetch requests the transfer of a child to the Virtual Node of a job, and waits until it is in the cache.
func (t *transfers) fetch(ctx context.Context, j *job, child *located, parent *metav1.OwnerReference) error {
	if other := metav1.GetControllerOfNoCopy(child); other != nil && other.UID != parent.UID {
		return fmt.Errorf("%w: its controller is %s %s", errStays, other.Kind, other.Name)
	}
	if child.inTransit() {
		return errInTransit // do not wait again: its owner is slow, or does not know transfers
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
	if err != nil {
		return t.whyMissing(ctx, child)
	}
	t.caches.DoWork(func(*sharding.Member) { j.fetched = true })
	return nil
}

// whyMissing returns why a requested child has not arrived in time.
func (t *transfers) whyMissing(ctx context.Context, child *located) error {
	now, err := t.read(ctx, child.kind, client.ObjectKeyFromObject(child))
	if err != nil || now == nil || now.vn != child.vn || now.inTransit() {
		return errInTransit
	}
	why := fmt.Errorf("%w: the owner of Virtual Node %d has cancelled the transfer, and has logged the reason", errStays, child.vn)
	return t.noteRefusal(now, why)
}
