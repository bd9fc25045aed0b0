// Package server is the gRPC interface of the autoscaler, and the process around it. It validates calls, and gives them to the runner or
// forwards them to the replica that owns the cluster. It keeps no state of clusters.
//
// Start reading at Serve, then Server.
package server

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/timestamppb"
	"k8s.io/utils/clock"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/runner"
	"github.com/drover-sh/drover/internal/protocol"
	"github.com/drover-sh/drover/internal/protocol/delta"
)

// Server is the gRPC server of a Runner. The interceptors of package mtls check for which clusters a caller may make calls.
type Server struct {
	fleetpb.UnimplementedInfrastructureAutoscalerServer
	fleetpb.UnimplementedCapacityFeedServer

	inbox            *runner.Inbox
	others           *forwarder
	dispatch         *dispatchService
	clock            clock.Clock
	debounce, period time.Duration
	session          string
	// started: sequences are the time since then, as a counter would reveal how many messages other clusters get.
	started time.Time
}

// New returns a server that delays changes of a feed by debounce, and repeats feeds every period. It connects to other replicas with creds.
func New(r *runner.Runner, c clock.Clock, debounce, period time.Duration, creds credentials.TransportCredentials) *Server {
	others := &forwarder{replicas: r.Replicas, log: r.Inbox.Log, credentials: creds, conns: map[string]*grpc.ClientConn{}}
	return &Server{inbox: r.Inbox, others: others, dispatch: &dispatchService{local: r.Dispatch(), replicas: r.Replicas, others: others},
		clock: c, debounce: debounce, period: period, session: RandomID(), started: c.Now()}
}

// RandomID returns ten random lower-case letters and digits.
func RandomID() string { return strings.ToLower(rand.Text()[:10]) }

// Register adds the services to r.
func (s *Server) Register(r grpc.ServiceRegistrar) {
	fleetpb.RegisterInfrastructureAutoscalerServer(r, s)
	fleetpb.RegisterRollUpChangesServer(r, changeService{server: s})
	fleetpb.RegisterCapacityFeedServer(r, s)
	fleetpb.RegisterFleetDispatchServer(r, s.dispatch)
}

// ReportMachines implements fleetpb.CapacityFeedServer. It returns once the effect of the report is stored. A report without
// machines only asks whether the service exists, so any replica answers it at once.
func (s *Server) ReportMachines(ctx context.Context, in *fleetpb.MachineReport) (answer *fleetpb.MachineReportAck, err error) {
	observations, err := rollups.ObservationsFromProto(in)
	if err != nil {
		s.inbox.Metrics.Reports.WithLabelValues("invalid").Inc()
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	if len(in.GetMachines()) == 0 {
		return &fleetpb.MachineReportAck{Acknowledged: true}, nil
	}
	if !s.inbox.Replicas.Owns(ctx, in.GetClusterId()) {
		err = s.others.forward(ctx, in.GetClusterId(), func(ctx context.Context, c *grpc.ClientConn) (err error) {
			answer, err = fleetpb.NewCapacityFeedClient(c).ReportMachines(ctx, in)
			return err
		})
	} else if err = statusOf(s.inbox.Log, s.inbox.Report(ctx, in.GetClusterId(), observations)); err == nil {
		answer = &fleetpb.MachineReportAck{Acknowledged: true}
	}
	return answer, err
}

// Subscribe implements fleetpb.CapacityFeedServer. It sends the feed after a change, delayed by debounce unless it is the first, and
// after each period without one. That is only a heartbeat if the subscriber accepts deltas.
func (s *Server) Subscribe(in *fleetpb.SubscribeRequest, stream grpc.ServerStreamingServer[fleetpb.FeedState]) error {
	ctx := stream.Context()
	cluster := in.GetClusterId()
	if err := rollups.CheckClusterID(cluster); err != nil {
		return status.Error(codes.InvalidArgument, err.Error())
	}
	_ = grpc.SetSendCompressor(ctx, protocol.Zstd) // it fails for a subscriber without zstd, which gets plain messages
	if !s.inbox.Replicas.Owns(ctx, cluster) {
		return s.others.forward(ctx, cluster, func(ctx context.Context, c *grpc.ClientConn) error { return relay(ctx, c, in, stream) })
	}
	sub, err := s.inbox.Subscribe(cluster)
	if err != nil {
		return statusOf(s.inbox.Log, err)
	}
	defer s.inbox.Hub.Unsubscribe(sub)
	s.inbox.Log.Info("Subscribed", "cluster", cluster)
	changed := sub.Changed
	due := s.clock.After(s.period)
	debounce := time.Duration(0)
	send := s.sendsTo(stream, in.GetAcceptsDeltas())
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-sub.Done():
			if errors.Is(context.Cause(sub), runner.ErrTooManySubscribers) {
				return status.Errorf(codes.ResourceExhausted, "cluster_id %q: %d newer subscriptions are open", cluster, runner.MaxSubscribers)
			}
			return statusOf(s.inbox.Log, context.Cause(sub))
		case <-changed:
			if debounce > 0 {
				changed = nil
				due = s.clock.After(debounce)
				continue
			}
		case <-due:
		}
		if !s.inbox.Replicas.Owns(ctx, cluster) { // it may have lost its connection
			return statusOf(s.inbox.Log, engine.ErrNotOwned)
		}
		if state := s.inbox.Hub.Take(sub); state != nil {
			if err := send(state); err != nil {
				return err
			}
		}
		changed = sub.Changed
		due = s.clock.After(s.period)
		debounce = s.debounce
	}
}

// sendsTo returns the function that sends the states of a stream.
func (s *Server) sendsTo(stream grpc.ServerStreamingServer[fleetpb.FeedState], acceptsDeltas bool) func(*fleetpb.FeedState) error {
	var encoder delta.FeedEncoder
	return func(state *fleetpb.FeedState) error {
		m := s.message(state)
		if acceptsDeltas {
			m = encoder.Encode(m)
		}
		return stream.Send(m)
	}
}

// message returns a shallow copy of the state to send now.
func (s *Server) message(state *fleetpb.FeedState) *fleetpb.FeedState {
	m := delta.ShallowCopy(state)
	m.Session = s.session
	m.Sequence = uint64(s.clock.Since(s.started))
	m.Timestamp = timestamppb.New(s.clock.Now())
	return m
}
