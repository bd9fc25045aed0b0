package publisher

import (
	"context"
	"errors"
	"time"

	"google.golang.org/grpc"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/protocol/delta"
)

// errRecounted means that a roll-up was not sent, because it was counted for the other kind of autoscaler. The next one is counted correctly.
var errRecounted = errors.New("the demand was counted again, for another kind of autoscaler")

// newClient returns the client for roll-ups. Each of its calls has the timeout.
func newClient(conn grpc.ClientConnInterface, timeout time.Duration, feed *fleetclient.Feed, demand *Demand) *delta.Sender {
	client := delta.NewSender(timeoutConn{ClientConnInterface: conn, timeout: timeout})
	client.Complete = feedChecker{next: client.Complete, timeout: timeout, feed: feed, demand: demand}
	return client
}

// feedChecker sends a complete roll-up only if it was counted for the kind of autoscaler that is behind the address now.
//
// An autoscaler without a feed may not label its nodes. It would terminate them if their pods did not count. An autoscaler with a feed would
// launch nodes for the pods of static nodes if these did count. Changes need no check: only the autoscaler that has their base accepts them.
type feedChecker struct {
	next    fleetpb.InfrastructureAutoscalerClient
	timeout time.Duration
	feed    *fleetclient.Feed
	demand  *Demand
}

// UpdateClusterNeeds implements fleetpb.InfrastructureAutoscalerClient.
func (c feedChecker) UpdateClusterNeeds(ctx context.Context, msg *fleetpb.ClusterCapacityNeeds, opts ...grpc.CallOption) (*fleetpb.Acknowledgement, error) {
	hasFeed, err := c.feed.IsServed(ctx, c.timeout)
	if err != nil {
		return nil, err
	}
	var recounted bool
	c.demand.Use(func(r *podneeds.Rollup) { recounted = r.SetCountsOnAllNodes(!hasFeed) })
	if recounted {
		return nil, errRecounted
	}
	return c.next.UpdateClusterNeeds(ctx, msg, opts...)
}

// timeoutConn limits the duration of each unary call.
type timeoutConn struct {
	grpc.ClientConnInterface
	timeout time.Duration
}

// Invoke implements grpc.ClientConnInterface.
func (c timeoutConn) Invoke(ctx context.Context, method string, args, reply any, opts ...grpc.CallOption) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	return c.ClientConnInterface.Invoke(ctx, method, args, reply, opts...)
}
