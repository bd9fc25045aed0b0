package fallback

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// The Event on a NodePool that has fallen back. Its message ends with the reason.
const (
	EventReason = "FellBack"
	EventFormat = "Karpenter launches the NodePool's nodes for now: %s"
)

const (
	watchPeriod  = 5 * time.Second
	watchTimeout = 15 * time.Second
	limit        = fleetv1alpha1.AnnotationTakenOver
)

// NodePools is their resource.
var NodePools = schema.GroupVersionResource{Group: "karpenter.sh", Version: "v1", Resource: "nodepools"}

// Blocked reports whether Karpenter is kept from launching nodes for a NodePool.
func Blocked(pool *unstructured.Unstructured) bool {
	_, found, _ := unstructured.NestedFieldNoCopy(pool.Object, "spec", "limits", limit)
	return found
}

// Watchdog removes Drover's limit from all NodePools when the Lease expires. It runs in the manager, and needs no cache.
type Watchdog struct {
	Lease    *Lease
	Client   dynamic.Interface
	Recorder events.EventRecorder
	Clock    clock.Clock
	Log      logr.Logger
	// handled is the renewal whose expiry has been handled. An autoscaler that keeps no Lease sets the limit again, and needs it to stay.
	handled time.Time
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
	now := w.Clock.Now()
	if err := w.Lease.Read(ctx, now); err != nil {
		return err
	}
	if !w.Lease.Expired(now) || w.handled.Equal(w.Lease.renewedAt) {
		return nil
	}
	pools, err := w.Client.Resource(NodePools).List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("listing NodePools: %w", err)
	}
	for i := range pools.Items {
		if pool := &pools.Items[i]; Blocked(pool) {
			err = errors.Join(err, w.lift(ctx, pool))
		}
	}
	if err == nil {
		w.handled = w.Lease.renewedAt
	}
	return err
}

func (w *Watchdog) lift(ctx context.Context, pool *unstructured.Unstructured) error {
	patch := fmt.Appendf(nil, `{"spec": {"limits": {%q: null}}}`, limit)
	if _, err := w.Client.Resource(NodePools).Patch(ctx, pool.GetName(), types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
		return fmt.Errorf("removing the limit %s from NodePool %s: %w", limit, pool.GetName(), err)
	}
	reason := fmt.Sprintf("drover-autoscaler has not renewed the Lease %s for %s", LeaseName, w.Lease.duration())
	w.Log.Info("Karpenter launches the nodes for now", "nodePool", pool.GetName(), "reason", reason)
	w.Recorder.Eventf(pool, nil, corev1.EventTypeWarning, EventReason, "RemoveLimit", EventFormat, reason)
	return nil
}
