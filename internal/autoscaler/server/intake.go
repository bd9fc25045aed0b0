package server

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/protocol"
	"github.com/drover-sh/drover/internal/protocol/delta"
	"github.com/drover-sh/drover/internal/protocol/grpcserver"
	"github.com/drover-sh/drover/internal/protocol/mtls"
)

// bounded returns a gRPC server that refuses messages beyond the limits of package protocol.
func (s *Server) bounded(options ...grpc.ServerOption) *grpcserver.Server {
	hooks := grpcserver.Hooks{SenderOf: senderOf, Invalid: s.countInvalid, GivesWay: givesWay, Unmarshal: unmarshal}
	return grpcserver.NewServer(hooks, append(options, grpc.MaxRecvMsgSize(protocol.MaxMessage))...)
}

// givesWay is true for a complete roll-up without pending pods.
func givesWay(data []byte, m proto.Message) bool {
	_, complete := m.(*fleetpb.ClusterCapacityNeeds)
	return complete && !delta.HasPending(data)
}

func unmarshal(data []byte, m proto.Message) error {
	if rollUp, complete := m.(*fleetpb.ClusterCapacityNeeds); complete {
		return delta.Unmarshal(data, rollUp)
	}
	return proto.Unmarshal(data, m)
}

// senderOf gives the same name to all clients without the certificate of a cluster.
func senderOf(ctx context.Context) grpcserver.Sender {
	cluster, _, _ := mtls.ClusterFromContext(ctx)
	hasHeader := len(metadata.ValueFromIncomingContext(ctx, headerForwarded)) > 0
	return grpcserver.Sender{Name: cluster, Forwarded: hasHeader && mtls.AuthorizeAutoscaler(ctx) == nil}
}

func (s *Server) countInvalid(m proto.Message) {
	switch m.(type) {
	case *fleetpb.ClusterCapacityNeeds, *fleetpb.RollUpChange:
		s.inbox.Metrics.RollUps.WithLabelValues("invalid").Inc()
	case *fleetpb.MachineReport:
		s.inbox.Metrics.Reports.WithLabelValues("invalid").Inc()
	}
}
