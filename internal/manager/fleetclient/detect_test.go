package fleetclient

import (
	"context"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

// answers is an autoscaler that answers each method with a code.
type answers struct {
	fleetpb.CapacityFeedClient
	grpc.ClientStream
	report, subscribe codes.Code
}

func (a answers) ReportMachines(context.Context, *fleetpb.MachineReport, ...grpc.CallOption) (*fleetpb.MachineReportAck, error) {
	return &fleetpb.MachineReportAck{}, status.Error(a.report, "report")
}

func (a answers) Subscribe(context.Context, *fleetpb.SubscribeRequest, ...grpc.CallOption) (grpc.ServerStreamingClient[fleetpb.FeedState], error) {
	return a, nil
}

func (a answers) Recv() (*fleetpb.FeedState, error) {
	return &fleetpb.FeedState{}, status.Error(a.subscribe, "subscribe")
}

func TestAnUnrelatedErrorIsNotTakenForAMissingFeed(t *testing.T) {
	const (
		feed    = "a feed"
		noFeed  = "no feed"
		unknown = "unknown"
	)
	var f Feed
	for i, step := range []struct {
		report, subscribe codes.Code
		want              string
	}{
		{codes.Internal, codes.Unavailable, unknown},
		{codes.Unknown, codes.DeadlineExceeded, unknown},
		{codes.Unimplemented, codes.Unavailable, unknown},
		{codes.Unavailable, codes.Internal, unknown},
		{codes.PermissionDenied, codes.PermissionDenied, noFeed},
		{codes.Unavailable, codes.Unimplemented, noFeed},
		{codes.OK, codes.Unimplemented, feed},
		{codes.Internal, codes.Unimplemented, unknown},
		{codes.Internal, codes.Internal, unknown},
		{codes.PermissionDenied, codes.PermissionDenied, unknown},
		{codes.Unimplemented, codes.Unimplemented, noFeed},
		{codes.PermissionDenied, codes.PermissionDenied, noFeed},
		{codes.Unimplemented, codes.OK, feed},
		{codes.Unimplemented, codes.Internal, unknown},
	} {
		f.client = answers{report: step.report, subscribe: step.subscribe}
		got := noFeed
		if served, err := f.IsServed(t.Context(), time.Minute); err != nil {
			got = unknown
		} else if served {
			got = feed
		}
		if got != step.want {
			t.Errorf("step %d, %s and %s: got %s, want %s", i, step.report, step.subscribe, got, step.want)
		}
	}
}
