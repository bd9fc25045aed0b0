// Package mtls secures the gRPC connections between clusters and the infrastructure autoscaler. It provides mutual TLS 1.3 with
// certificates that are reloaded when their files change, authorization of each message by the client certificate, and limits on the
// connections and calls of a cluster.
//
// The client certificate of a cluster has the URI SAN spiffe://<trust domain>/cluster/<cluster id>. The interceptors reject messages with
// another cluster_id. That of a MultiKueue dispatcher has spiffe://<trust domain>/dispatcher/<name>, and is valid only for the calls that
// ask about the fleet. With `insecure: true`, there is neither encryption nor authorization, so only loopback addresses and Unix
// sockets are allowed.
//
// Start reading at ServerCredentials and UnaryServerInterceptor.
package mtls
