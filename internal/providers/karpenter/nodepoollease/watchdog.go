package nodepoollease

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
)

// The Event on a NodePool that has fallen back. Its message ends with the reason.
const (
	EventReason = "FellBack"
	EventFormat = "Karpenter launches the NodePool's nodes for now: %s"
)

const (
	watchPeriod  = 5 * time.Second
	watchTimeout = 15 * time.Second
)

// Watchdog removes Drover's limit from all NodePools when the Lease expires. It runs in the manager, and needs no cache.
type Watchdog struct {
	Lease    *Lease
	Client   dynamic.Interface
	Recorder events.EventRecorder
	Clock    clock.Clock
	Log      logr.Logger
	// Status has the NodePools of the last check.
	Status Status
	// liftedWithoutLease: an autoscaler that keeps no Lease sets the limit again, and needs it to stay.
	liftedWithoutLease bool
	// installed: Lease.Reinstall has succeeded.
	installed bool
}

// Start runs until ctx ends.
func (w *Watchdog) Start(ctx context.Context) error {
	for {
		if err := w.check(ctx); err != nil && ctx.Err() == nil {
			w.Log.Error(err, "Checking whether Karpenter has to launch the nodes, will retry")
		}
		select {
		case <-ctx.Done():
			return nil
		case <-w.Clock.After(watchPeriod):
		}
	}
}

// NeedLeaderElection returns false: the patches of several replicas do not conflict in their effect.
func (w *Watchdog) NeedLeaderElection() bool { return false }

func (w *Watchdog) check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, watchTimeout)
	defer cancel()
	list, err := w.Client.Resource(NodePools).List(ctx, metav1.ListOptions{})
	if apierrors.IsNotFound(err) { // Karpenter is not installed
		w.Status.Set(nil)
		return nil
	}
	if err != nil {
		return fmt.Errorf("listing NodePools: %w", err)
	}
	var pools []*unstructured.Unstructured
	for i := range list.Items {
		pools = append(pools, &list.Items[i])
	}
	w.Status.Set(pools)
	now := w.Clock.Now()
	if err := w.Lease.Read(ctx, now); err != nil {
		return err
	}
	if !w.installed {
		err = w.Lease.Reinstall(ctx, now)
		w.installed = err == nil
	}
	return errors.Join(err, w.handleExpiry(ctx, now, pools))
}

func (w *Watchdog) handleExpiry(ctx context.Context, now time.Time, pools []*unstructured.Unstructured) (err error) {
	if !w.Lease.Expired(now) || (w.liftedWithoutLease && !w.Lease.exists()) {
		return nil
	}
	for _, pool := range pools {
		if Blocked(pool) {
			err = errors.Join(err, w.lift(ctx, pool))
		}
	}
	w.liftedWithoutLease = err == nil && !w.Lease.exists()
	return err
}

func (w *Watchdog) lift(ctx context.Context, pool *unstructured.Unstructured) error {
	if _, err := w.Client.Resource(NodePools).Patch(ctx, pool.GetName(), types.MergePatchType, []byte(LiftPatch), metav1.PatchOptions{}); err != nil {
		return fmt.Errorf("removing the limit %s from NodePool %s: %w", limit, pool.GetName(), err)
	}
	reason := cmp.Or(w.Lease.Unserved(), fmt.Sprintf("drover-autoscaler has not renewed the Lease %s for %s", LeaseName, w.Lease.duration()))
	w.Log.Info("Karpenter launches the nodes for now", "nodePool", pool.GetName(), "reason", reason)
	w.Recorder.Eventf(pool, nil, corev1.EventTypeWarning, EventReason, "RemoveLimit", EventFormat, reason)
	return nil
}
