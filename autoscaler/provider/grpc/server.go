package grpc

import (
	"context"
	"errors"
	"strings"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	pb "github.com/drover-sh/drover/api/rpc/provider/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/protocol/mtls"
)

// maxBehind is how many events a stream may be behind. After that it is closed, and the autoscaler opens another one.
const maxBehind = 10_000

// Register adds a provider to a gRPC server. The caller runs the provider with the returned sink. With mutual TLS
// (transport.ServerCredentials), only the autoscaler may call it.
func Register(server grpc.ServiceRegistrar, p provider.Interface) (sink func(provider.Event)) {
	s := &service{provider: p, streams: map[chan *pb.Event]bool{}}
	pb.RegisterProviderServer(server, s)
	if forgetter, is := p.(provider.ClusterForgetter); is {
		pb.RegisterClustersServer(server, clustersService{forgetter: forgetter})
	}
	return s.send
}

type service struct {
	pb.UnimplementedProviderServer
	provider provider.Interface

	mu      sync.Mutex
	streams map[chan *pb.Event]bool
}

// send does not block: it closes streams that are too far behind.
func (s *service) send(event provider.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for events := range s.streams {
		select {
		case events <- eventTo(event):
		default:
			delete(s.streams, events)
			close(events)
		}
	}
}

// Watch implements pb.ProviderServer.
func (s *service) Watch(_ *pb.WatchRequest, stream grpc.ServerStreamingServer[pb.Event]) error {
	if err := mtls.AuthorizeAutoscaler(stream.Context()); err != nil {
		return err
	}
	events := make(chan *pb.Event, maxBehind)
	events <- eventTo(provider.Event{Type: provider.InventoryChanged})
	s.mu.Lock()
	s.streams[events] = true
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.streams, events)
	}()
	for {
		select {
		case <-stream.Context().Done():
			return stream.Context().Err()
		case event, open := <-events:
			if !open {
				return status.Errorf(codes.ResourceExhausted, "the stream is more than %d events behind", maxBehind)
			}
			if err := stream.Send(event); err != nil {
				return err
			}
		}
	}
}

// call authorizes the caller, calls f, and converts its error to a status.
func call(ctx context.Context, f func() error) error {
	if err := mtls.AuthorizeAutoscaler(ctx); err != nil {
		return err
	}
	err := f()
	if errors.Is(err, provider.ErrUnknownCluster) {
		return status.Error(codes.FailedPrecondition, err.Error())
	}
	return err
}

// Launch implements pb.ProviderServer.
func (s *service) Launch(ctx context.Context, in *pb.LaunchRequest) (*pb.LaunchResponse, error) {
	return &pb.LaunchResponse{}, call(ctx, func() error {
		requests, err := requestsFrom(in.GetMachines())
		if err != nil {
			return status.Error(codes.InvalidArgument, err.Error())
		}
		return s.provider.Launch(ctx, requests...)
	})
}

// Terminate implements pb.ProviderServer.
func (s *service) Terminate(ctx context.Context, in *pb.TerminateRequest) (*pb.TerminateResponse, error) {
	return &pb.TerminateResponse{}, call(ctx, func() error {
		if err := checkID(in.GetId()); err != nil {
			return status.Error(codes.InvalidArgument, err.Error())
		}
		return s.provider.Terminate(ctx, provider.Ref{ID: in.GetId(), Cluster: in.GetCluster()})
	})
}

// List implements pb.ProviderServer.
func (s *service) List(ctx context.Context, in *pb.ListRequest) (*pb.ListResponse, error) {
	out := &pb.ListResponse{}
	return out, call(ctx, func() error {
		instances, err := s.provider.List(ctx, in.GetCluster())
		for _, i := range instances {
			out.Instances = append(out.Instances, &pb.Instance{Machine: machineTo(i.Request), Launched: i.Launched,
				ProviderId: i.ProviderID, NodeName: i.NodeName, Interrupted: i.Interrupted,
				Outdated: i.Outdated, Foreign: i.Foreign, TerminateError: i.TerminateError})
		}
		return err
	})
}

// Offerings implements pb.ProviderServer.
func (s *service) Offerings(ctx context.Context, _ *pb.OfferingsRequest) (*pb.OfferingsResponse, error) {
	out := &pb.OfferingsResponse{}
	return out, call(ctx, func() error {
		offerings, err := s.provider.Offerings(ctx)
		for _, o := range offerings {
			out.Offerings = append(out.Offerings, offeringTo(o))
		}
		if reader, is := s.provider.(provider.OfferingsFileReader); is {
			if ignored := reader.OfferingsFileError(); ignored != nil {
				out.OfferingsFileError = strings.ToValidUTF8(ignored.Error(), "")
			}
		}
		return err
	})
}

type clustersService struct {
	pb.UnimplementedClustersServer
	forgetter provider.ClusterForgetter
}

// Forget implements pb.ClustersServer.
func (s clustersService) Forget(ctx context.Context, in *pb.ForgetRequest) (*pb.ForgetResponse, error) {
	return &pb.ForgetResponse{}, call(ctx, func() error { return s.forgetter.ForgetCluster(ctx, in.GetCluster()) })
}
