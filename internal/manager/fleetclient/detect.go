package fleetclient

import (
	"context"
	"errors"
	"io"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

// IsServed asks the autoscaler whether it has the service CapacityFeed. It returns an error if the answers do not show that.
//
// The open subscription is no answer: it may lead to a process that is stopping, while new calls reach its replacement.
func (f *Feed) IsServed(ctx context.Context, timeout time.Duration) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_, reportErr := f.client.ReportMachines(ctx, &fleetpb.MachineReport{ClusterId: f.clusterID})
	// An autoscaler may have only Subscribe. That call comes second, as its answer is large, and may wait for the first roll-up.
	served := reportErr == nil
	if !served {
		subscribeErr := f.trySubscribe(ctx, status.Code(reportErr))
		served = subscribeErr == nil
		if err := inconclusive(reportErr, subscribeErr, f.seen.Load()); err != nil {
			return false, err
		}
	}
	f.seen.Store(served)
	return served, nil
}

// trySubscribe returns nil if a subscription gets a state. report is the answer to ReportMachines.
func (f *Feed) trySubscribe(ctx context.Context, report codes.Code) error {
	// Start subscribes without a timeout, so it also gets a slow answer.
	if f.unimplemented.Load() && (report == codes.Unimplemented || report == codes.DeadlineExceeded) {
		return status.Error(codes.Unimplemented, "the answer to the last subscription")
	}
	stream, err := f.client.Subscribe(ctx, &fleetpb.SubscribeRequest{ClusterId: f.clusterID})
	if err == nil {
		_, err = stream.Recv()
	}
	return err
}

// inconclusive returns the error that leaves open whether there is a feed, after ReportMachines has failed. seen: there was a feed before.
func inconclusive(reportErr, subscribeErr error, seen bool) error {
	noReports := status.Code(reportErr) == codes.Unimplemented
	noStates := status.Code(subscribeErr) == codes.Unimplemented
	switch {
	case subscribeErr == nil:
		return nil
	case seen && !noReports:
		return reportErr
	case noStates:
		return nil
	case isTemporary(reportErr):
		return reportErr
	case seen || isTemporary(subscribeErr):
		return subscribeErr
	default:
		return nil // a proxy may refuse unknown methods with any code
	}
}

func isTemporary(err error) bool {
	switch status.Code(err) {
	case codes.Unavailable, codes.DeadlineExceeded, codes.ResourceExhausted, codes.Canceled, codes.Aborted:
		return true
	default:
		return errors.Is(err, io.EOF) // the autoscaler has closed the stream
	}
}
