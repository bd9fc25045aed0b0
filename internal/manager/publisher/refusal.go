package publisher

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// unavailableAfter is how long the autoscaler may be unreachable before requests show that. Its restart should cause no writes.
const unavailableAfter = time.Minute

// showFailure gives the condition Accepted to the requests that the autoscaler has never had. A single refusal is part of a change of the sender.
func (s *sender) showFailure(err error, requests []*request) {
	now := s.env.Clock.Now()
	if s.failures == 0 {
		s.failingSince = now
	}
	s.failures++
	shown, refused := refusals[status.Code(err)]
	if s.failures == 1 || (!refused && now.Sub(s.failingSince) < unavailableAfter) {
		return
	}
	if now.Sub(s.failureLoggedAt) >= unavailableAfter { // the error may have changed since the outage began
		s.outage.Log.Error(err, "Demand reports still fail")
		s.failureLoggedAt = now
	}
	shown = cmp.Or(shown, unavailable)
	condition := &metav1.Condition{Type: fleetv1alpha1.ConditionAccepted, Status: metav1.ConditionFalse, LastTransitionTime: metav1.NewTime(now),
		Reason: shown.reason, Message: shown.message + seeLog}
	if s.lastSent != nil && len(s.failed.announced) == 0 { // it may have been acknowledged just before its launch could not be stored
		s.failed.announce([]omission{{object: s.lastSent.object, reason: condition.Message}})
	}
	for _, r := range requests {
		if last := r.refusal.Load(); !r.sent && (last == nil || last.Reason != condition.Reason) {
			r.refusal.Store(condition)
			s.acks.Add(r)
		}
	}
}

// failure is what tenants read about a failed roll-up. It never quotes the error, which may have an address, the name of another cluster, or
// the demand of another tenant.
type failure struct{ reason, message string }

const seeLog = "; an administrator finds the error in the log of Drover's manager"

var (
	unavailable = failure{reason: "AutoscalerUnavailable", message: "the autoscaler cannot be reached, or cannot read or store the cluster's state"}
	refusals    = map[codes.Code]failure{
		codes.FailedPrecondition: {reason: "DuplicateClusterID", message: "another manager with this cluster ID is served"},
		codes.InvalidArgument:    {reason: "InvalidDemand", message: "the autoscaler refuses the cluster's demand as invalid"},
		codes.PermissionDenied:   {reason: "PermissionDenied", message: "the autoscaler does not accept the manager's certificate for this cluster"},
	}
)

// refuse writes the condition, unless another manager has acknowledged the request.
func (r *request) refuse(ctx context.Context, c client.Client, condition metav1.Condition) error {
	err := r.changeStatus(ctx, c, func(status *fleetv1alpha1.CapacityRequestStatus) {
		conditions := ptr.Deref(status.Conditions, nil)
		meta.SetStatusCondition(&conditions, condition)
		status.Conditions = &conditions
	})
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("setting the condition of CapacityRequest %s: %w", client.ObjectKeyFromObject(r.object), err)
	}
	return nil
}
