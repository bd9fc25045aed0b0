package server

import (
	"context"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/ownership"
	"github.com/drover-sh/drover/internal/autoscaler/runner"
	"github.com/drover-sh/drover/internal/protocol/mtls"
)

// dispatchService implements fleetpb.FleetDispatchServer.
type dispatchService struct {
	fleetpb.UnimplementedFleetDispatchServer

	local    runner.Dispatch
	replicas *ownership.Table
	others   *forwarder
	rights   []configv1alpha1.DispatcherRight
}

// authorize returns the name of the calling dispatcher, if it has the right for a cluster. Without TLS, all callers are one dispatcher without
// a name, which has every right.
func (s *dispatchService) authorize(ctx context.Context, cluster string) (string, error) {
	name, authenticated, err := mtls.DispatcherFromContext(ctx)
	if err != nil {
		return "", err
	}
	if err := rollups.CheckClusterID(cluster); err != nil {
		return "", invalid(err)
	}
	if authenticated && !slices.ContainsFunc(s.rights, func(r configv1alpha1.DispatcherRight) bool {
		return r.Name == name && (len(r.Clusters) == 0 || slices.Contains(r.Clusters, cluster))
	}) {
		return "", status.Errorf(codes.PermissionDenied,
			"cluster_id %q: dispatcher %q has no right for it; the field dispatchers of the autoscaler's configuration gives it", cluster, name)
	}
	return name, nil
}

func invalid(err error) error { return status.Error(codes.InvalidArgument, err.Error()) }

// atOwner answers a call with local if this replica owns its cluster. Otherwise it forwards the call to a method of the owner.
func atOwner[In interface{ GetClusterId() string }, Out any](ctx context.Context, s *dispatchService, dispatcher string, in In,
	method func(fleetpb.FleetDispatchClient, context.Context, In, ...grpc.CallOption) (*Out, error), local func() (*Out, error)) (out *Out, err error) {
	if s.replicas.Owns(ctx, in.GetClusterId()) {
		if out, err = local(); err != nil {
			return nil, statusOf(s.others.log, err)
		}
		return out, nil
	}
	err = s.others.forward(ctx, in.GetClusterId(), func(ctx context.Context, c *grpc.ClientConn) (err error) {
		out, err = method(fleetpb.NewFleetDispatchClient(c), metadata.AppendToOutgoingContext(ctx, mtls.DispatcherHeader, dispatcher), in)
		return err
	})
	return out, err
}

// ReportRoom implements fleetpb.FleetDispatchServer. The interceptor has checked that the caller is the cluster.
func (s *dispatchService) ReportRoom(ctx context.Context, in *fleetpb.RoomReport) (*fleetpb.RoomReportAck, error) {
	if err := rollups.CheckRoomReport(in); err != nil {
		return nil, invalid(err)
	}
	return atOwner(ctx, s, "", in, fleetpb.FleetDispatchClient.ReportRoom, func() (*fleetpb.RoomReportAck, error) {
		wanted, err := s.local.ReportRoom(in)
		return &fleetpb.RoomReportAck{Wanted: wanted}, err
	})
}

// Describe implements fleetpb.FleetDispatchServer.
func (s *dispatchService) Describe(ctx context.Context, in *fleetpb.DescribeRequest) (*fleetpb.ClusterView, error) {
	dispatcher, err := s.authorize(ctx, in.GetClusterId())
	if err != nil {
		return nil, err
	}
	return atOwner(ctx, s, dispatcher, in, fleetpb.FleetDispatchClient.Describe, func() (*fleetpb.ClusterView, error) {
		return s.local.Describe(dispatcher, in.GetClusterId())
	})
}

// Reserve implements fleetpb.FleetDispatchServer.
func (s *dispatchService) Reserve(ctx context.Context, in *fleetpb.ReserveRequest) (*fleetpb.ReserveResponse, error) {
	dispatcher, err := s.authorize(ctx, in.GetClusterId())
	if err != nil {
		return nil, err
	}
	r, err := rollups.ReservationFromProto(dispatcher, in)
	if err != nil {
		return nil, invalid(err)
	}
	return atOwner(ctx, s, dispatcher, in, fleetpb.FleetDispatchClient.Reserve, func() (*fleetpb.ReserveResponse, error) {
		return &fleetpb.ReserveResponse{}, s.local.Reserve(ctx, r)
	})
}

// Release implements fleetpb.FleetDispatchServer.
func (s *dispatchService) Release(ctx context.Context, in *fleetpb.ReleaseRequest) (*fleetpb.ReleaseResponse, error) {
	dispatcher, err := s.authorize(ctx, in.GetClusterId())
	if err != nil {
		return nil, err
	}
	if err := rollups.CheckReservationID("id", in.GetId()); err != nil {
		return nil, invalid(err)
	}
	return atOwner(ctx, s, dispatcher, in, fleetpb.FleetDispatchClient.Release, func() (*fleetpb.ReleaseResponse, error) {
		return &fleetpb.ReleaseResponse{}, s.local.Release(ctx, dispatcher, in.GetClusterId(), in.GetId())
	})
}
