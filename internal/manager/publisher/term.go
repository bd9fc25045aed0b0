package publisher

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/manager/operator"
)

// readTerm returns the term of the present leader. It returns nil without leader election, or if the Lease cannot be read.
func (s *sender) readTerm(ctx context.Context) *fleetpb.LeaderTerm {
	if !ptr.Deref(s.env.Config.LeaderElection.LeaderElect, false) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.env.Config.RollUp.Timeout.Duration)
	defer cancel()
	var lease coordinationv1.Lease
	if err := s.env.GetAPIReader().Get(ctx, types.NamespacedName{Namespace: s.env.Config.Namespace, Name: operator.LeaseName}, &lease); err != nil {
		s.outage.Log.Info("The Lease cannot be read, so demand reports do not say which manager leads", "reason", err.Error())
		return nil
	}
	return &fleetpb.LeaderTerm{LeaseUid: string(lease.UID), Transitions: ptr.Deref(lease.Spec.LeaseTransitions, 0)}
}

// isSuperseded reports whether a roll-up was refused because another manager has become the leader. A process that was suspended notices the
// loss of its Lease only after leaderElection.renewDeadline.
func (s *sender) isSuperseded(ctx context.Context, err error) bool {
	if s.term == nil || status.Code(err) != codes.FailedPrecondition {
		return false
	}
	present := s.readTerm(ctx)
	return present.GetLeaseUid() == s.term.GetLeaseUid() && present.GetTransitions() > s.term.GetTransitions()
}
