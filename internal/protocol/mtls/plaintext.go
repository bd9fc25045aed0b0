package mtls

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

// Listen listens on a TCP address for a server with ServerCredentials. With Insecure, it must be a loopback address.
func Listen(address string, cfg configv1alpha1.ServerTLS) (net.Listener, error) {
	resolved, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("resolving %q: %w", address, err)
	}
	if cfg.Insecure && !resolved.IP.IsLoopback() {
		return nil, beyondLoopback(address)
	}
	return net.Listen("tcp", resolved.String())
}

// NewClient is grpc.NewClient with CredentialsFor. An error begins with the name of a field: address, or one in tls.
func NewClient(address string, cfg configv1alpha1.ClientTLS, options ...grpc.DialOption) (*grpc.ClientConn, error) {
	creds, err := CredentialsFor(address, cfg)
	if err != nil {
		return nil, err
	}
	own := []grpc.DialOption{grpc.WithTransportCredentials(creds)}
	if cfg.Insecure {
		own = append(own, grpc.WithNoProxy()) // a proxy on loopback would hide the real address from the handshake
	}
	conn, err := grpc.NewClient(address, slices.Concat(options, own)...)
	if err != nil {
		return nil, fmt.Errorf("address: %q: %w", address, err)
	}
	return conn, nil
}

// CredentialsFor is ClientCredentials for a known address. With Insecure, it refuses another host at once, even if that cannot be reached.
func CredentialsFor(address string, cfg configv1alpha1.ClientTLS) (credentials.TransportCredentials, error) {
	if cfg.Insecure && namesAnotherHost(address) {
		return nil, beyondLoopback(address)
	}
	return ClientCredentials(cfg)
}

// namesAnotherHost reports whether a target of gRPC is host:port, with a host that does not resolve to loopback. Only the handshake can judge
// other targets, such as unix:///run/provider.sock.
func namesAnotherHost(target string) bool {
	host, port, err := net.SplitHostPort(target)
	if err != nil || host == "" {
		return false
	}
	if _, err := strconv.Atoi(port); err != nil {
		return false
	}
	resolved, err := net.ResolveIPAddr("ip", host)
	return err != nil || !resolved.IP.IsLoopback()
}

func beyondLoopback(address string) error {
	return fmt.Errorf("tls.insecure: true is refused for the address %q, as plain text has no authentication: "+
		"use a loopback address such as 127.0.0.1, or certificates", address)
}

// plainText has the credentials for Insecure. It refuses each connection whose other end is not on this machine, before any byte is sent.
type plainText struct {
	credentials.TransportCredentials
}

func newPlainText() plainText { return plainText{TransportCredentials: insecure.NewCredentials()} }

// ClientHandshake implements credentials.TransportCredentials.
func (p plainText) ClientHandshake(ctx context.Context, authority string, conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	if err := requireLocal(conn.RemoteAddr()); err != nil {
		return nil, nil, err
	}
	return p.TransportCredentials.ClientHandshake(ctx, authority, conn)
}

// ServerHandshake implements credentials.TransportCredentials.
func (p plainText) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	if err := requireLocal(conn.RemoteAddr()); err != nil {
		return nil, nil, err
	}
	return p.TransportCredentials.ServerHandshake(conn)
}

// Clone implements credentials.TransportCredentials.
func (p plainText) Clone() credentials.TransportCredentials { return p }

// requireLocal refuses each IP address but loopback. Unix sockets and connections in memory have none.
func requireLocal(peer net.Addr) error {
	address, err := netip.ParseAddrPort(peer.String())
	if err == nil && !address.Addr().IsLoopback() {
		return beyondLoopback(peer.String())
	}
	return nil
}
