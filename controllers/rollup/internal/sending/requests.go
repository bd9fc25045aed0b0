package sending

import (
	"context"
	"fmt"
	"sync/atomic"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/controllers/rollup/internal/metrics"
)

// +kubebuilder:rbac:groups=fleet.lucy.sh,resources=capacityrequests/status,verbs=patch

// request is a CapacityRequest that was not sent yet, or whose new phase is not in the cache yet.
type request struct {
	object *fleetv1alpha1.CapacityRequest // shared with the cache: read only
	// sent is set when the autoscaler has taken a roll-up with the request. Only the sender uses it.
	sent bool
	// done is set when the phase need not be written any more.
	done atomic.Bool
}

// upsertRequest counts a request, and keeps it until it is acknowledged. The caller holds the lock.
func (d *Demand) upsertRequest(cr *fleetv1alpha1.CapacityRequest) {
	key := client.ObjectKeyFromObject(cr)
	if cr.Status.Phase == fleetv1alpha1.CapacityRequestAcknowledged {
		d.forgetRequest(key)
	} else if d.unacknowledged[key] == nil {
		d.unacknowledged[key] = &request{object: cr}
		d.signal() // even if no row changes, as its pod was counted before: the request has to be acknowledged
	}
	d.recordInvalid(cr, d.rollup.UpsertRequest(cr))
}

func (d *Demand) deleteRequest(key types.NamespacedName) {
	d.rollup.DeleteRequest(key)
	d.forgetRequest(key)
}

func (d *Demand) forgetRequest(key types.NamespacedName) {
	if r := d.unacknowledged[key]; r != nil {
		r.done.Store(true)
		delete(d.unacknowledged, key)
	}
}

// acknowledger sets the phase of requests to Acknowledged after the sender has sent them. After a restart, the next send enqueues the remaining
// ones again.
type acknowledger struct {
	client  client.Client
	metrics *metrics.Metrics
}

// Reconcile implements reconcile.TypedReconciler.
func (a acknowledger) Reconcile(ctx context.Context, r *request) (reconcile.Result, error) {
	if r.done.Load() {
		return reconcile.Result{}, nil
	}
	cr := &fleetv1alpha1.CapacityRequest{}
	cr.Namespace, cr.Name = r.object.Namespace, r.object.Name
	// With the UID, the patch fails if another object has the name.
	patch := fmt.Sprintf(`{"metadata":{"uid":%q},"status":{"phase":%q}}`, r.object.UID, fleetv1alpha1.CapacityRequestAcknowledged)
	err := a.client.Status().Patch(ctx, cr, client.RawPatch(types.MergePatchType, []byte(patch)))
	if apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
		return reconcile.Result{}, nil // the request was deleted
	}
	if err != nil {
		a.metrics.Acknowledgements.WithLabelValues(metrics.Error).Inc()
		return reconcile.Result{}, fmt.Errorf("acknowledging CapacityRequest %s/%s: %w", cr.Namespace, cr.Name, err)
	}
	r.done.Store(true)
	a.metrics.Acknowledgements.WithLabelValues(metrics.Success).Inc()
	return reconcile.Result{}, nil
}
