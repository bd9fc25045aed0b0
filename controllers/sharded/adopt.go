package sharded

import (
	"context"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// pollPeriod is how often a waiting transfer checks the member's cache.
const pollPeriod = 10 * time.Millisecond

var errTransferCancelled = fmt.Errorf("%w: its owner has cancelled the transfer, and has logged the reason", errNotTransferable)

// An adoption is the result of prepareAdoption. It decides in which Virtual Node the write is sent.
type adoption int

const (
	// notTransferred means that the write is sent in the Virtual Node that the label of the written object names.
	notTransferred adoption = iota
	// transferredEarlier means that the child is already in the Virtual Node of the reconcile, even if the written copy has another label.
	transferredEarlier
	// transferredNow means that the child has just been transferred to the Virtual Node of the reconcile.
	transferredNow
)

// prepareAdoption is called before a write of child. If the write makes the reconciled object the controller of child, and child is in
// another Virtual Node, prepareAdoption requests the transfer of child and waits for it.
func (t *transfers) prepareAdoption(ctx context.Context, j *job, k *kind, child client.Object) (adoption, error) {
	if !j.reconcilesParentOf(child) || t.isInVirtualNodeOfJob(j, k, child) {
		return notTransferred, nil
	}
	current, err := t.readLive(ctx, k, client.ObjectKeyFromObject(child))
	if err != nil || current == nil {
		return notTransferred, err
	}
	if current.vn == j.Ticket.VN {
		return transferredEarlier, nil
	}
	err = t.requestAndWait(ctx, j, current, metav1.GetControllerOfNoCopy(child))
	if !errors.Is(err, errNotTransferable) {
		return transferredNow, err
	}
	if !t.mayWriteWithoutTransfer(child) {
		return notTransferred, fmt.Errorf("%w: %w", ErrNotOwned, err)
	}
	if errors.Is(err, errTransferCancelled) {
		_ = t.rememberRefusal(current, err) // so that later writes do not wait for a transfer again
	}
	return notTransferred, nil
}

// reconcilesParentOf reports whether the job reconciles the controller owner of obj.
func (j *job) reconcilesParentOf(obj client.Object) bool {
	if !j.reconcilesObject() {
		return false
	}
	parentKind, parentKey := j.caches.parentOf(obj)
	return j.isReconcileOf(parentKind, storeKey(parentKey))
}

// isInVirtualNodeOfJob reports whether obj is in the job's Virtual Node. It uses the label of obj, or the cache if obj has no label.
func (t *transfers) isInVirtualNodeOfJob(j *job, k *kind, obj client.Object) bool {
	if vn, err := t.caches.mapping.virtualNodeOf(obj); err == nil {
		return vn == j.Ticket.VN
	}
	return t.caches.isSettledIn(k, storeKeyOf(obj), j.Ticket.VN)
}

// mayWriteWithoutTransfer reports whether the guard accepts a write of a child that stays in another Virtual Node than its parent.
// The guard accepts the write if the written copy has no label, or if this member also holds the child's Virtual Node.
func (t *transfers) mayWriteWithoutTransfer(child client.Object) bool {
	vn, err := t.caches.mapping.virtualNodeOf(child)
	unlabelled := err != nil
	return unlabelled || t.caches.holdsVirtualNode(vn)
}

// requestAndWait requests the transfer of a child to the job's Virtual Node, and waits until the cache has the child there.
func (t *transfers) requestAndWait(ctx context.Context, j *job, child *liveObject, parent *metav1.OwnerReference) error {
	if err := checkAdoptable(child, parent); err != nil {
		return err
	}
	if err := t.checkTransferable(ctx, child); err != nil {
		return err
	}
	if err := t.requestTransfer(ctx, j, child, j.Ticket.VN); err != nil {
		return t.rememberRefusal(child, err)
	}
	hasArrived := func(context.Context) (bool, error) {
		return t.caches.isSettledIn(child.kind, storeKeyOf(child), j.Ticket.VN), nil
	}
	if err := wait.PollUntilContextTimeout(ctx, pollPeriod, t.caches.Policy.RequestTimeout, false, hasArrived); err != nil {
		return t.explainTimeout(ctx, child, parent)
	}
	return nil
}

// explainTimeout reads a child again whose transfer has not ended in time, and returns the reason as an error.
func (t *transfers) explainTimeout(ctx context.Context, child *liveObject, parent *metav1.OwnerReference) error {
	current, err := t.readLive(ctx, child.kind, client.ObjectKeyFromObject(child))
	if err != nil || current == nil {
		return errInTransit
	}
	if current.vn != child.vn {
		return errInTransit
	}
	if err := checkAdoptable(current, parent); err != nil {
		return err
	}
	return errTransferCancelled // the child has not moved, and its transfer request is gone
}

// checkAdoptable returns an error if child has another controller than parent, or if child is in transit.
func checkAdoptable(child *liveObject, parent *metav1.OwnerReference) error {
	controller := metav1.GetControllerOfNoCopy(child)
	if controller != nil && controller.UID != parent.UID {
		return fmt.Errorf("%w: its controller is %s %s", errNotTransferable, controller.Kind, controller.Name)
	}
	if child.inTransit() {
		return errInTransit
	}
	return nil
}
