package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/ownership"
)

// headerForwarded marks a call that was forwarded by a replica. It is not forwarded again.
const headerForwarded = "drover-forwarded"

// traceHeaders are copied to a forwarded call.
var traceHeaders = []string{"traceparent", "tracestate"}

// forwarder forwards calls to other replicas. It has their connections by address.
type forwarder struct {
	replicas    ownership.Replicas
	credentials credentials.TransportCredentials
	log         logr.Logger

	mu    sync.Mutex
	conns map[string]*grpc.ClientConn
}

func (p *forwarder) to(address string) (*grpc.ClientConn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c := p.conns[address]; c != nil {
		return c, nil
	}
	for other, c := range p.conns {
		if state := c.GetState(); state == connectivity.TransientFailure || state == connectivity.Idle {
			_ = c.Close() // the replica has ended, or the connection is unused
			delete(p.conns, other)
		}
	}
	c, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(p.credentials),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)))
	if err != nil {
		return nil, fmt.Errorf("replica %s: %w", address, err)
	}
	p.conns[address] = c
	return c, nil
}

func (p *forwarder) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.conns {
		_ = c.Close()
	}
}

// forward calls the replica that owns the cluster.
func (p *forwarder) forward(ctx context.Context, cluster string, call func(context.Context, *grpc.ClientConn) error) error {
	in, _ := metadata.FromIncomingContext(ctx)
	address := p.replicas.Owner(cluster)
	if address == "" || len(in.Get(headerForwarded)) > 0 {
		return errMoving
	}
	conn, err := p.to(address)
	if err != nil {
		return withhold(p.log, err, errOtherReplica)
	}
	out := metadata.Pairs(headerForwarded, "true")
	for _, name := range traceHeaders {
		out.Append(name, in.Get(name)...)
	}
	ctx, cancel := context.WithCancelCause(metadata.NewOutgoingContext(ctx, out))
	defer cancel(nil)
	go p.whileOwned(ctx, cluster, address, cancel)
	err = call(ctx, conn)
	if errors.Is(context.Cause(ctx), engine.ErrNotOwned) || (status.Code(err) == codes.Canceled && ctx.Err() == nil) { // the connection was closed
		return errMoving
	}
	// The error of a connection has the replica's address.
	if code := status.Code(err); code == codes.PermissionDenied || (code == codes.Unavailable && !isFixed(err)) {
		return withhold(p.log, fmt.Errorf("replica %s: %w", address, err), errOtherReplica)
	}
	return err
}

func relay(ctx context.Context, owner *grpc.ClientConn, in *fleetpb.SubscribeRequest, out grpc.ServerStreamingServer[fleetpb.FeedState]) error {
	stream, err := fleetpb.NewCapacityFeedClient(owner).Subscribe(ctx, in)
	for err == nil {
		var state *fleetpb.FeedState
		if state, err = stream.Recv(); err == nil {
			err = out.Send(state)
		}
	}
	if errors.Is(err, io.EOF) {
		return errMoving
	}
	return err
}

// whileOwned cancels a forwarded call when the replica at address no longer owns the cluster. A replica without a network
// connection cannot end the call itself.
func (p *forwarder) whileOwned(ctx context.Context, cluster, address string, cancel context.CancelCauseFunc) {
	for {
		_, changed := p.replicas.Owned()
		if p.replicas.Owner(cluster) != address {
			cancel(engine.ErrNotOwned)
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}
