package server

import (
	"context"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/model/bounds"
)

// bounded returns the options that refuse messages beyond the limits of package bounds. They have to come before other interceptors.
func (s *Server) bounded() []grpc.ServerOption {
	return []grpc.ServerOption{grpc.MaxRecvMsgSize(bounds.MaxMessage), grpc.ForceServerCodecV2(boundedCodec{encoding.GetCodecV2("proto")}),
		grpc.ChainUnaryInterceptor(s.refuseUndecoded)}
}

// refusalField is the number of an unknown field, in which the codec tells the interceptor why it has not decoded a message. gRPC would
// answer an error of the codec with INTERNAL, which a manager takes for an outage.
const refusalField = protowire.MaxValidNumber

// boundedCodec does not decode messages with too many elements. They have only refusalField.
type boundedCodec struct{ encoding.CodecV2 }

// Unmarshal implements encoding.CodecV2.
func (c boundedCodec) Unmarshal(data mem.BufferSlice, v any) error {
	m, is := v.(proto.Message)
	if !is || data.Len() <= bounds.MaxUnchecked {
		return c.CodecV2.Unmarshal(data, v)
	}
	raw := data.MaterializeToBuffer(mem.DefaultBufferPool())
	defer raw.Free()
	err := bounds.CheckEncoded(m.ProtoReflect().Descriptor(), raw.ReadOnlyData())
	if err != nil {
		m.ProtoReflect().SetUnknown(protowire.AppendString(protowire.AppendTag(nil, refusalField, protowire.BytesType), err.Error()))
		return nil
	}
	return c.CodecV2.Unmarshal(mem.BufferSlice{raw}, v)
}

// refusalOf returns why the codec has not decoded a message; empty if it has.
func refusalOf(v any) string {
	m, is := v.(proto.Message)
	if !is {
		return ""
	}
	unknown := m.ProtoReflect().GetUnknown()
	number, _, tag := protowire.ConsumeTag(unknown)
	if number != refusalField {
		return ""
	}
	why, _ := protowire.ConsumeString(unknown[tag:])
	return why
}

// refuseUndecoded is a grpc.UnaryServerInterceptor. The requests of streams have no lists or maps.
func (s *Server) refuseUndecoded(ctx context.Context, in any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	why := refusalOf(in)
	if why == "" {
		return next(ctx, in)
	}
	switch in.(type) {
	case *fleetpb.ClusterCapacityNeeds, *fleetpb.RollUpChange:
		s.inbox.Metrics.RollUps.WithLabelValues("invalid").Inc()
	case *fleetpb.MachineReport:
		s.inbox.Metrics.Reports.WithLabelValues("invalid").Inc()
	}
	return nil, status.Errorf(codes.InvalidArgument, "%.300s", why)
}
