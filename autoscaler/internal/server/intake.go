package server

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/model/bounds"
	"github.com/drover-sh/drover/internal/model/change"
	"github.com/drover-sh/drover/internal/model/intake"
	"github.com/drover-sh/drover/transport"
)

// bounded returns a gRPC server that refuses messages beyond the limits of package bounds.
func (s *Server) bounded(options ...grpc.ServerOption) *intake.Server {
	hooks := intake.Hooks{SenderOf: senderOf, Invalid: s.countInvalid, GivesWay: givesWay, Unmarshal: unmarshal}
	return intake.NewServer(hooks, append(options, grpc.MaxRecvMsgSize(bounds.MaxMessage))...)
}

// givesWay is true for a complete roll-up without pending pods.
func givesWay(data []byte, m proto.Message) bool {
	_, complete := m.(*fleetpb.ClusterCapacityNeeds)
	return complete && !change.HasPending(data)
}

func unmarshal(data []byte, m proto.Message) error {
	if rollUp, complete := m.(*fleetpb.ClusterCapacityNeeds); complete {
		return change.Unmarshal(data, rollUp)
	}
	return proto.Unmarshal(data, m)
}

// senderOf gives the same name to all clients without the certificate of a cluster.
func senderOf(ctx context.Context) intake.Sender {
	cluster, _, _ := transport.ClusterFromContext(ctx)
	hasHeader := len(metadata.ValueFromIncomingContext(ctx, headerForwarded)) > 0
	return intake.Sender{Name: cluster, Forwarded: hasHeader && transport.AuthorizeAutoscaler(ctx) == nil}
}

func (s *Server) countInvalid(m proto.Message) {
	switch m.(type) {
	case *fleetpb.ClusterCapacityNeeds, *fleetpb.RollUpChange:
		s.inbox.Metrics.RollUps.WithLabelValues("invalid").Inc()
	case *fleetpb.MachineReport:
		s.inbox.Metrics.Reports.WithLabelValues("invalid").Inc()
	}
}
