package mtls

import (
	"context"
	"fmt"
	"net/url"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
)

// clusterPath is between the trust domain and the cluster's id in a SPIFFE ID.
const clusterPath = "/cluster/"

// AutoscalerURI returns the URI SAN of the autoscaler's certificate. It allows calls for any cluster, as replicas forward the calls of
// clusters to each other.
func AutoscalerURI(trustDomain string) *url.URL {
	return &url.URL{Scheme: "spiffe", Host: trustDomain, Path: "/autoscaler"}
}

// ClusterURI returns the URI SAN of a cluster's certificate.
func ClusterURI(trustDomain, clusterID string) *url.URL {
	return &url.URL{Scheme: "spiffe", Host: trustDomain, Path: clusterPath + clusterID}
}

// identity is the AuthInfo of a connection with mutual TLS.
type identity struct {
	credentials.TLSInfo
	// cluster is the id in the client certificate.
	cluster string
	// dispatcher is the name in the certificate of a dispatcher.
	dispatcher string
	// replica: the client is a replica of the autoscaler.
	replica bool
	// err is set if the certificate has none of these.
	err error
	// client has the open connections and calls of the cluster.
	client *client
}

// key names the client for the limits on connections and calls. A cluster's id has no slash.
func (id identity) key() string {
	if id.dispatcher != "" {
		return dispatcherPath + id.dispatcher
	}
	return id.cluster
}

// identityOf returns the identity in a verified client certificate.
func identityOf(info credentials.TLSInfo, trustDomain string) identity {
	out := identity{TLSInfo: info}
	leaf := info.State.VerifiedChains[0][0]
	var spiffe []string
	for _, uri := range leaf.URIs {
		if uri.Scheme != "spiffe" {
			continue
		}
		spiffe = append(spiffe, uri.String())
		switch name := uri.Path[strings.LastIndex(uri.Path, "/")+1:]; {
		case uri.String() == AutoscalerURI(trustDomain).String():
			out.replica = true
		case name != "" && uri.String() == ClusterURI(trustDomain, name).String():
			out.cluster = name
		case name != "" && uri.String() == DispatcherURI(trustDomain, name).String():
			out.dispatcher = name
		default:
			return identity{TLSInfo: info, err: fmt.Errorf("client certificate's URI SAN %q: must be spiffe://%s%s<cluster id> or spiffe://%[2]s%[4]s<name>; "+
				"the server's tls.trustDomain sets the trust domain", uri, trustDomain, clusterPath, dispatcherPath)}
		}
	}
	if len(spiffe) != 1 {
		return identity{TLSInfo: info, err: fmt.Errorf("client certificate %q has URI SANs %q: it must have exactly one spiffe://%s%s<cluster id>",
			leaf.Subject.CommonName, spiffe, trustDomain, clusterPath)}
	}
	return out
}

// identityIn returns the identity of a call's client. ok is false on a plain-text connection.
func identityIn(ctx context.Context) (id identity, ok bool) {
	if p, found := peer.FromContext(ctx); found {
		id, ok = p.AuthInfo.(identity)
	}
	return id, ok
}

// ClusterFromContext returns the cluster id in the client certificate. ok is false on a plain-text connection. It returns an error if the
// certificate does not have exactly one id of the trust domain, or is that of a dispatcher.
func ClusterFromContext(ctx context.Context) (cluster string, ok bool, err error) {
	id, ok := identityIn(ctx)
	if id.dispatcher != "" {
		return "", true, fmt.Errorf("the client certificate is that of dispatcher %q: it may call only Describe, Reserve and Release", id.dispatcher)
	}
	return id.cluster, ok, id.err
}

func isReplica(ctx context.Context) bool {
	id, _ := identityIn(ctx)
	return id.replica
}

// Authorize returns a PERMISSION_DENIED status unless the client may make calls for clusterID.
func Authorize(ctx context.Context, clusterID string) error {
	if isReplica(ctx) {
		return nil
	}
	own, ok, err := ClusterFromContext(ctx)
	if err != nil {
		return status.Error(codes.PermissionDenied, err.Error())
	}
	if ok && own != clusterID {
		return status.Errorf(codes.PermissionDenied,
			"cluster_id %q: the client certificate is that of cluster %q", clusterID, own)
	}
	return nil
}

// AuthorizeAutoscaler returns a PERMISSION_DENIED status unless the client is the autoscaler.
func AuthorizeAutoscaler(ctx context.Context) error {
	own, ok, err := ClusterFromContext(ctx)
	if err == nil && ok && !isReplica(ctx) {
		err = fmt.Errorf("the client certificate is that of cluster %q: only the autoscaler may call", own)
	}
	if err != nil {
		return status.Error(codes.PermissionDenied, err.Error())
	}
	return nil
}

// clusterMessage is a message with a cluster_id.
type clusterMessage interface{ GetClusterId() string }

// UnaryServerInterceptor rejects messages with another cluster_id than the client certificate, and the calls of a dispatcher from all other
// clients. Messages without a cluster_id, which are health checks, are allowed for all certificates.
func UnaryServerInterceptor(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (
	any, error) {
	if info != nil && dispatcherMethods[info.FullMethod] {
		if _, _, err := DispatcherFromContext(ctx); err != nil {
			return nil, err
		}
	} else if m, is := req.(clusterMessage); is {
		if err := Authorize(ctx, m.GetClusterId()); err != nil {
			return nil, err
		}
	}
	return next(ctx, req)
}

// StreamServerInterceptor does the same for each message that a client sends on a stream. Opening a stream also needs a valid identity.
func StreamServerInterceptor(srv any, stream grpc.ServerStream, _ *grpc.StreamServerInfo,
	next grpc.StreamHandler) error {
	if _, _, err := ClusterFromContext(stream.Context()); err != nil {
		return status.Error(codes.PermissionDenied, err.Error())
	}
	return next(srv, authorizedStream{ServerStream: stream})
}

type authorizedStream struct{ grpc.ServerStream }

func (s authorizedStream) RecvMsg(m any) error {
	if err := s.ServerStream.RecvMsg(m); err != nil {
		return err
	}
	if c, is := m.(clusterMessage); is {
		return Authorize(s.Context(), c.GetClusterId())
	}
	return nil
}
