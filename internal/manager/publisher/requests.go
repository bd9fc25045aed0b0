package publisher

import (
	"context"
	"fmt"
	"sync/atomic"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/manager/operator"
)

// +kubebuilder:rbac:groups=fleet.lucy.sh,resources=capacityrequests/status,verbs=patch

// request is a CapacityRequest that was not sent yet, or whose new phase is not in the cache yet.
type request struct {
	object *fleetv1alpha1.CapacityRequest // shared with the cache: read only
	// sent is set when the autoscaler has taken a roll-up with the request. Only the sender uses it.
	sent bool
	// done is set when the phase need not be written any more.
	done atomic.Bool
	// refusal is the condition to write in place of the phase; nil once it is sent.
	refusal atomic.Pointer[metav1.Condition]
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
	d.gangs.SetRequest(cr)
}

func (d *Demand) deleteRequest(key types.NamespacedName) {
	d.rollup.DeleteRequest(key)
	d.gangs.RequestsChanged(key.Namespace)
	d.forgetRequest(key)
}

func (d *Demand) forgetRequest(key types.NamespacedName) {
	if r := d.unacknowledged[key]; r != nil {
		r.done.Store(true)
		delete(d.unacknowledged, key)
	}
}

// acknowledge sets the phase of a request that was sent to Acknowledged. After a restart, the next send enqueues the remaining requests again.
func (r *request) acknowledge(ctx context.Context, c client.Client, m *operator.Metrics) error {
	if r.done.Load() {
		return nil
	}
	if condition := r.refusal.Load(); condition != nil {
		return r.refuse(ctx, c, *condition)
	}
	err := r.changeStatus(ctx, c, func(status *fleetv1alpha1.CapacityRequestStatus) {
		status.Phase = fleetv1alpha1.CapacityRequestAcknowledged
		if status.Conditions == nil {
			return
		}
		meta.RemoveStatusCondition(status.Conditions, fleetv1alpha1.ConditionAccepted)
		if len(*status.Conditions) == 0 {
			status.Conditions = nil
		}
	})
	if apierrors.IsNotFound(err) {
		return nil // the request was deleted
	}
	if err != nil {
		m.Acknowledgements.WithLabelValues(operator.Error).Inc()
		return fmt.Errorf("acknowledging CapacityRequest %s: %w", client.ObjectKeyFromObject(r.object), err)
	}
	r.done.Store(true)
	m.Acknowledgements.WithLabelValues(operator.Success).Inc()
	return nil
}

// changeStatus patches the status, unless the request is acknowledged or another object has its name.
//
// A patch replaces all conditions, and other controllers write some of them. So it fails if the cache is behind, and is then tried again.
func (r *request) changeStatus(ctx context.Context, c client.Client, change func(*fleetv1alpha1.CapacityRequestStatus)) error {
	return retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		var read fleetv1alpha1.CapacityRequest
		if err := c.Get(ctx, client.ObjectKeyFromObject(r.object), &read); err != nil {
			return err
		}
		if read.UID != r.object.UID || read.Status.Phase == fleetv1alpha1.CapacityRequestAcknowledged {
			return nil
		}
		changed := read.DeepCopy()
		change(&changed.Status)
		return c.Status().Patch(ctx, changed, client.MergeFromWithOptions(&read, client.MergeFromWithOptimisticLock{}))
	})
}
