package server

import (
	"context"
	"runtime"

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
	return []grpc.ServerOption{grpc.MaxRecvMsgSize(bounds.MaxMessage), grpc.ForceServerCodecV2(newBoundedCodec()),
		grpc.ChainUnaryInterceptor(s.refuseUndecoded)}
}

// refusalField is the number of an unknown field, in which the codec tells the interceptor why it has not decoded a message. gRPC would
// answer an error of the codec with INTERNAL, which a manager takes for an outage.
const refusalField = protowire.MaxValidNumber

const (
	// largeMessage is the size from which decoding takes tens of milliseconds, and tens of megabytes.
	largeMessage = 1 << 20
	// waitingPerCore is how many large messages wait for each that is decoded. After a restart, all clusters send one at once. If all were
	// accepted, all would time out, and be sent again.
	waitingPerCore = 8
	// busy is the refusal of a further one.
	busy = "the autoscaler is decoding other large messages"
)

// boundedCodec does not decode messages with too many elements, or too many large messages at once. They have only refusalField.
type boundedCodec struct {
	encoding.CodecV2
	// admitted has an element for each large message that waits or is decoded, and decoding for each of the latter.
	admitted, decoding chan struct{}
}

func newBoundedCodec() boundedCodec {
	cores := runtime.GOMAXPROCS(0)
	return boundedCodec{encoding.GetCodecV2("proto"), make(chan struct{}, (1+waitingPerCore)*cores), make(chan struct{}, cores)}
}

// awaitTurn waits until a large message may be decoded. It returns nil if too many wait.
func (c boundedCodec) awaitTurn() (done func()) {
	select {
	case c.admitted <- struct{}{}:
	default:
		return nil
	}
	c.decoding <- struct{}{}
	return func() {
		<-c.decoding
		<-c.admitted
	}
}

func refuse(m proto.Message, why string) {
	m.ProtoReflect().SetUnknown(protowire.AppendString(protowire.AppendTag(nil, refusalField, protowire.BytesType), why))
}

// Unmarshal implements encoding.CodecV2.
func (c boundedCodec) Unmarshal(data mem.BufferSlice, v any) error {
	m, is := v.(proto.Message)
	if !is || data.Len() <= bounds.MaxUnchecked {
		return c.CodecV2.Unmarshal(data, v)
	}
	if data.Len() >= largeMessage {
		done := c.awaitTurn()
		if done == nil {
			refuse(m, busy)
			return nil
		}
		defer done()
	}
	raw := data.MaterializeToBuffer(mem.DefaultBufferPool())
	defer raw.Free()
	err := bounds.CheckEncoded(m.ProtoReflect().Descriptor(), raw.ReadOnlyData())
	if err != nil {
		refuse(m, err.Error())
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
	if why == busy {
		return nil, status.Error(codes.Unavailable, busy)
	}
	switch in.(type) {
	case *fleetpb.ClusterCapacityNeeds, *fleetpb.RollUpChange:
		s.inbox.Metrics.RollUps.WithLabelValues("invalid").Inc()
	case *fleetpb.MachineReport:
		s.inbox.Metrics.Reports.WithLabelValues("invalid").Inc()
	}
	return nil, status.Errorf(codes.InvalidArgument, "%.300s", why)
}
