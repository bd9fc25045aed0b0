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

// pollPeriod is how often the member checks its cache while it waits for a transfer to make progress.
const pollPeriod = 10 * time.Millisecond

var errTransferCancelled = fmt.Errorf("%w: its owner has cancelled the transfer, and has logged the reason", errNotTransferable)

// An adoptionResult says whether a child was transferred to the Virtual Node of the parent that adopts it. That decides in which Virtual
// Node the write of the child is sent.
type adoptionResult int

const (
	// notTransferred means that the object was not moved, so the write is sent like any other.
	notTransferred adoptionResult = iota
	// transferredEarlier means that the child is already in the Virtual Node of the reconcile.
	transferredEarlier
	// transferredNow means that the child has just been transferred to the Virtual Node of the reconcile.
	transferredNow
)

// prepareAdoption moves a child to its parent's Virtual Node before the child is written. It does so only if the written copy names the
// reconciled object as its controller owner. It requests the transfer and waits for it to finish.
func (t *transfers) prepareAdoption(ctx context.Context, j *job, k *kind, child client.Object, w write) (adoptionResult, error) {
	if !j.reconcilesParentOf(child) || t.caches.isSettledIn(k, storeKeyOf(child), j.Ticket.VN) {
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
	if !t.mayWriteWithoutTransfer(child, current, w) {
		return notTransferred, fmt.Errorf("%w: %w", ErrNotOwned, err)
	}
	if errors.Is(err, errTransferCancelled) {
		_ = t.rememberIfNotTransferable(current, err) // later writes then do not wait for another transfer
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

// mayWriteWithoutTransfer reports whether the member may write a child that could not be moved to its parent's Virtual Node. The parent's
// member would miss the events of such a child, so an adoption is refused. That does not apply if the member owns the child, or if the
// parent has the child already. An apply is always sent: its author does not know whether it adopts.
func (t *transfers) mayWriteWithoutTransfer(child client.Object, current *liveObject, w write) bool {
	controller := metav1.GetControllerOfNoCopy(current)
	isAdopted := controller != nil && controller.UID == metav1.GetControllerOfNoCopy(child).UID
	return isAdopted || w.isApply || t.caches.ownsOrIsDraining(current.vn)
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
		return t.rememberIfNotTransferable(child, err)
	}
	hasArrived := func(context.Context) (bool, error) {
		return t.caches.isSettledIn(child.kind, storeKeyOf(child), j.Ticket.VN), nil
	}
	if err := wait.PollUntilContextTimeout(ctx, pollPeriod, t.caches.Policy.RequestTimeout, false, hasArrived); err != nil {
		return t.explainTimeout(ctx, child, parent)
	}
	return nil
}

// explainTimeout returns an error that says why the transfer of a child did not finish in time. To find out, it reads the child again.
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

// checkAdoptable returns an error if the child is controlled by a different owner, or is already being transferred.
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
