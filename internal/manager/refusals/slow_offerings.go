package refusals

import (
	"context"
	"fmt"

	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/manager/operator"
)

// +kubebuilder:rbac:groups=fleet.lucy.sh,resources=capacityrequests,verbs=get;update

// slowOfferingsRemover removes spec.slowOfferings from a request at the time spec.preemptAfter. A request outlasts the wait, and its pod may
// then move to any offering.
//
// It does not remove them when the pod is bound. The members of a gang would then be in two needs while some of them still wait.
type slowOfferingsRemover struct {
	// reader reads from the API server. An update of a cached request would drop the annotations that the cache leaves out.
	reader client.Reader
	writer client.Writer
	clock  clock.PassiveClock
}

func setupSlowOfferings(env operator.Env) error {
	filter := predicate.NewPredicateFuncs(func(obj client.Object) bool { return hasSlowOfferings(obj.(*fleetv1alpha1.CapacityRequest)) })
	return operator.NewKeys("slow-offerings").Controller(env, 1).
		For(&fleetv1alpha1.CapacityRequest{}, builder.WithPredicates(filter, predicate.GenerationChangedPredicate{})).
		Complete(&slowOfferingsRemover{reader: env.GetAPIReader(), writer: env.GetClient(), clock: env.Clock})
}

func hasSlowOfferings(request *fleetv1alpha1.CapacityRequest) bool {
	return request.Spec.PreemptAfter != nil && len(request.Spec.SlowOfferings) > 0
}

// Reconcile implements reconcile.Reconciler.
func (r *slowOfferingsRemover) Reconcile(ctx context.Context, key ctrl.Request) (ctrl.Result, error) {
	var request fleetv1alpha1.CapacityRequest
	if err := r.reader.Get(ctx, key.NamespacedName, &request); err != nil || !hasSlowOfferings(&request) {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if left := request.Spec.PreemptAfter.Sub(r.clock.Now()); left > 0 {
		return ctrl.Result{RequeueAfter: left}, nil
	}
	request.Spec.SlowOfferings = nil
	if err := r.writer.Update(ctx, &request); client.IgnoreNotFound(err) != nil {
		return ctrl.Result{}, fmt.Errorf("removing the slow offerings of CapacityRequest %s: %w", key.NamespacedName, err)
	}
	return ctrl.Result{}, nil
}
