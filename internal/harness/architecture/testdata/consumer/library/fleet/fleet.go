// Package fleet is a user's client of the CRDs and of the autoscaler.
package fleet

import (
	"context"

	"google.golang.org/grpc"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	rpc "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/transport"
)

func Requests(ctx context.Context, c client.Client) ([]fleetv1alpha1.CapacityRequest, error) {
	if err := fleetv1alpha1.AddToScheme(c.Scheme()); err != nil {
		return nil, err
	}
	var list fleetv1alpha1.CapacityRequestList
	err := c.List(ctx, &list)
	return list.Items, err
}

func Ask(ctx context.Context, address string) (*rpc.FeedState, error) {
	credentials, err := transport.ClientCredentials(configv1alpha1.ClientTLS{CAFile: "ca.crt"})
	if err != nil {
		return nil, err
	}
	conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(credentials))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if _, err := rpc.NewInfrastructureAutoscalerClient(conn).UpdateClusterNeeds(ctx, &rpc.ClusterCapacityNeeds{ClusterId: "east"}); err != nil {
		return nil, err
	}
	feed, err := rpc.NewCapacityFeedClient(conn).Subscribe(ctx, &rpc.SubscribeRequest{ClusterId: "east"})
	if err != nil {
		return nil, err
	}
	return feed.Recv()
}
