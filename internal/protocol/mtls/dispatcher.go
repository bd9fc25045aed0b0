package mtls

import (
	"context"
	"net/url"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

// dispatcherPath is between the trust domain and the dispatcher's name in a SPIFFE ID.
const dispatcherPath = "/dispatcher/"

// DispatcherHeader has the name of the dispatcher in a call that a replica of the autoscaler forwards. It is ignored for all other clients.
const DispatcherHeader = "drover-dispatcher"

// dispatcherMethods are for dispatchers only, and dispatchers may call no others.
var dispatcherMethods = map[string]bool{
	fleetpb.FleetDispatch_Describe_FullMethodName: true,
	fleetpb.FleetDispatch_Reserve_FullMethodName:  true,
	fleetpb.FleetDispatch_Release_FullMethodName:  true,
}

// DispatcherURI returns the URI SAN of a MultiKueue dispatcher's certificate.
func DispatcherURI(trustDomain, name string) *url.URL {
	return &url.URL{Scheme: "spiffe", Host: trustDomain, Path: dispatcherPath + name}
}

// DispatcherFromContext returns the name of the dispatcher that makes a call, directly or through a replica of the autoscaler. ok is false on a
// plain-text connection. For all other clients it returns a PERMISSION_DENIED status. The server checks what the dispatcher has the right to.
func DispatcherFromContext(ctx context.Context) (name string, ok bool, err error) {
	id, ok := identityIn(ctx)
	switch {
	case !ok || id.dispatcher != "":
		return id.dispatcher, ok, nil
	case id.err != nil:
		return "", true, status.Error(codes.PermissionDenied, id.err.Error())
	case !id.replica:
		return "", true, status.Errorf(codes.PermissionDenied, "the client certificate is that of cluster %q: only a dispatcher may call", id.cluster)
	}
	if names := metadata.ValueFromIncomingContext(ctx, DispatcherHeader); len(names) == 1 {
		return names[0], true, nil
	}
	return "", true, status.Error(codes.PermissionDenied, "the client certificate is that of the autoscaler: only a dispatcher may call")
}
