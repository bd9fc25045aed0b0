package mirrors

import (
	"cmp"
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/controllers/rollup/internal/connection"
)

// refreshHint is how often status.observedTime is updated.
const refreshHint = 30 * time.Second

// hintReconciler writes an AvailableCapacity for each offering of the feed. Its keys are the names of offerings.
type hintReconciler struct {
	state func() *connection.State
	hints mirror
}

// Reconcile implements reconcile.Reconciler.
func (r *hintReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	state := r.state()
	if state == nil {
		return ctrl.Result{}, nil
	}
	hint := &fleetv1alpha1.AvailableCapacity{}
	spec := state.Offerings[req.Name]
	if spec == nil {
		wait, err := r.hints.sync(ctx, req.Name, hint, wanted{remove: true})
		return ctrl.Result{RequeueAfter: wait}, err
	}
	wait, err := r.hints.sync(ctx, req.Name, hint, wanted{
		create: true,
		spec:   func() { hint.Spec = *spec.DeepCopy() }, // a copy, as the client decodes the response into the object
		status: func() {
			// This is the time of the last message: it does not advance while the autoscaler is unavailable.
			if last := hint.Status.ObservedTime; last == nil || state.ReceivedAt.Sub(last.Time) >= refreshHint {
				hint.Status.ObservedTime = &metav1.Time{Time: state.ReceivedAt.Truncate(time.Second)}
			}
		},
	})
	return ctrl.Result{RequeueAfter: cmp.Or(wait, refreshHint)}, err
}
