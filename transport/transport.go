// Package transport has the credentials for gRPC calls to and from Drover's autoscaler, for your own provider or client. They use mutual TLS 1.3.
// With Insecure, there is neither encryption nor authorization, so they refuse each connection but those over loopback or a Unix socket.
//
// The files of a configuration are read immediately, and again at each handshake, so a renewed certificate needs no restart. If they are not
// valid, the first read is an error. Later handshakes continue with the last valid files.
package transport

import (
	"net"

	"google.golang.org/grpc/credentials"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/protocol/mtls"
)

// ServerCredentials returns the credentials of a provider's server. Clients need a certificate of ClientCAFile. Register in package
// autoscaler/provider/grpc then accepts only the autoscaler's certificate.
func ServerCredentials(cfg configv1alpha1.ServerTLS) (credentials.TransportCredentials, error) {
	return mtls.ServerCredentials(cfg)
}

// Listen listens on a TCP address for a server with ServerCredentials. With Insecure, it must be a loopback address.
func Listen(address string, cfg configv1alpha1.ServerTLS) (net.Listener, error) {
	return mtls.Listen(address, cfg)
}

// ClientCredentials returns the credentials of a client, with mutual TLS if CertFile and KeyFile are set.
func ClientCredentials(cfg configv1alpha1.ClientTLS) (credentials.TransportCredentials, error) {
	return mtls.ClientCredentials(cfg)
}
