package feedsync

import (
	"cmp"
	"context"
	"time"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
)

// refreshHint is how often status.observedTime is updated.
const refreshHint = 30 * time.Second

// hintReconciler writes an AvailableCapacity for each offering of the feed. Its keys are the names of offerings.
type hintReconciler struct {
	state func() *fleetclient.State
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
	// This is the time of the last message: it does not advance while the autoscaler is unavailable. A reader that has not seen the
	// UpcomingNode of a new Node waits for a confirmation, so one follows at once.
	due := func() bool {
		last := hint.Status.ObservedTime
		return last == nil || state.ReceivedAt.Sub(last.Time) >= refreshHint || state.Arrivals[req.Name].After(last.Time)
	}
	wait, err := r.hints.sync(ctx, req.Name, hint, wanted{
		create: true,
		spec: func() {
			if !state.Summarized || due() || !differsOnlyInFigures(hint.Spec, spec) {
				hint.Spec = *spec.DeepCopy() // a copy, as the client decodes the response into the object
			}
		},
		status: func() {
			if due() {
				hint.Status.ObservedTime = &metav1.Time{Time: state.ReceivedAt.Truncate(time.Second)}
				hint.Status.Terminating = new(int32(len(state.Drains.Terminating)))
			}
		},
	})
	if err != nil {
		return ctrl.Result{}, err
	}
	return ctrl.Result{RequeueAfter: cmp.Or(wait, refreshHint)}, nil
}

// differsOnlyInFigures reports whether only the price has changed, or what is left of an unknown stock that has not run out. A launch tests
// such a stock anyway. In a large catalogue, these wait for the next refresh, as each launch changes all offerings under its limit.
func differsOnlyInFigures(written fleetv1alpha1.AvailableCapacitySpec, spec *fleetv1alpha1.AvailableCapacitySpec) bool {
	written.Cost = spec.Cost
	if spec.Stock == fleetv1alpha1.StockUnknown && min(written.AvailableCount, spec.AvailableCount) > 0 {
		written.Limits = spec.Limits
		written.AvailableCount = spec.AvailableCount
	}
	if written.Position == nil { // an earlier CRD drops both fields
		written.Position = spec.Position
		written.NamesHash = spec.NamesHash
	}
	return apiequality.Semantic.DeepEqual(&written, spec)
}
