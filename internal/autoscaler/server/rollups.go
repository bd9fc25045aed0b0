package server

import (
	"context"

	"google.golang.org/grpc"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/protocol/delta"
)

// UpdateClusterNeeds implements fleetpb.InfrastructureAutoscalerServer.
func (s *Server) UpdateClusterNeeds(ctx context.Context, in *fleetpb.ClusterCapacityNeeds) (*fleetpb.Acknowledgement, error) {
	local := func() error { return s.inbox.RollUp(ctx, in) }
	return s.rollUp(ctx, in.GetClusterId(), local, func(ctx context.Context, owner *grpc.ClientConn) (*fleetpb.Acknowledgement, error) {
		return fleetpb.NewInfrastructureAutoscalerClient(owner).UpdateClusterNeeds(ctx, in)
	})
}

// changeService implements fleetpb.RollUpChangesServer.
type changeService struct {
	fleetpb.UnimplementedRollUpChangesServer

	server *Server
}

// ApplyChange implements fleetpb.RollUpChangesServer.
func (s changeService) ApplyChange(ctx context.Context, in *fleetpb.RollUpChange) (*fleetpb.Acknowledgement, error) {
	local := func() error { return s.server.inbox.Change(ctx, in) }
	return s.server.rollUp(ctx, in.GetClusterId(), local, func(ctx context.Context, owner *grpc.ClientConn) (*fleetpb.Acknowledgement, error) {
		return delta.SendChange(ctx, fleetpb.NewRollUpChangesClient(owner), in)
	})
}

// ApplyDelta implements fleetpb.RollUpChangesServer. The method exists only so that a receiver without deltas refuses them.
func (s changeService) ApplyDelta(ctx context.Context, in *fleetpb.RollUpChange) (*fleetpb.Acknowledgement, error) {
	return s.ApplyChange(ctx, in)
}

// rollUp answers a roll-up with local if this replica owns its cluster, and otherwise with remote.
func (s *Server) rollUp(ctx context.Context, cluster string, local func() error,
	remote func(context.Context, *grpc.ClientConn) (*fleetpb.Acknowledgement, error)) (answer *fleetpb.Acknowledgement, err error) {
	err = rollups.CheckClusterID(cluster)
	if err != nil {
		s.inbox.Metrics.RollUps.WithLabelValues("invalid").Inc()
		return nil, invalid(err)
	}
	if !s.inbox.Replicas.Owns(ctx, cluster) {
		err = s.others.forward(ctx, cluster, func(ctx context.Context, owner *grpc.ClientConn) (err error) {
			answer, err = remote(ctx, owner)
			return err
		})
		return answer, err
	}
	err = local()
	if err != nil {
		return nil, statusOf(s.inbox.Log, err)
	}
	return &fleetpb.Acknowledgement{Acknowledged: true, AcceptsChanges: true, AcceptsDeltas: true}, nil
}
