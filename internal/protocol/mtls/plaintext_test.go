package mtls_test

import (
	"net"
	"net/netip"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"google.golang.org/grpc"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/protocol/mtls"
)

var (
	plainServer = configv1alpha1.ServerTLS{Insecure: true}
	plainClient = configv1alpha1.ClientTLS{Insecure: true}
)

func wantRefusal(t *testing.T, err error, address string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), "tls.insecure: true") || !strings.Contains(err.Error(), strconv.Quote(address)) {
		t.Errorf("got the error %v, want one that names tls.insecure and %q", err, address)
	}
}

func TestPlainTextIsRefusedBeyondLoopbackBeforeASocketIsOpened(t *testing.T) {
	for _, address := range []string{":9443", "0.0.0.0:9443", "[::]:9443", "192.0.2.1:9443"} {
		_, err := mtls.Listen(address, plainServer)
		wantRefusal(t, err, address)
	}
	for _, address := range []string{"192.0.2.1:9443", "[2001:db8::1]:9443"} {
		_, err := mtls.NewClient(address, plainClient)
		wantRefusal(t, err, address)
	}
}

func TestPlainTextWorksOnLoopbackAndUnixSockets(t *testing.T) {
	tcp, err := mtls.Listen("localhost:0", plainServer)
	if err != nil {
		t.Fatal(err)
	}
	socket := filepath.Join(t.TempDir(), "s")
	unix, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	creds, err := mtls.ServerCredentials(plainServer)
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer(grpc.Creds(creds))
	healthpb.RegisterHealthServer(server, echo{})
	go func() { _ = server.Serve(tcp) }()
	go func() { _ = server.Serve(unix) }()
	defer server.Stop()

	port := strconv.Itoa(tcp.Addr().(*net.TCPAddr).Port)
	for _, target := range []string{tcp.Addr().String(), "passthrough:///localhost:" + port, "localhost:" + port, "unix://" + socket, "unix:" + socket} {
		conn, err := mtls.NewClient(target, plainClient, grpc.WithDisableServiceConfig())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := healthpb.NewHealthClient(conn).Check(t.Context(), &healthpb.HealthCheckRequest{}); err != nil {
			t.Errorf("%s: %v", target, err)
		}
		_ = conn.Close()
	}
}

// connectionTo has only the address of its other end. Reading or writing it panics.
type connectionTo struct {
	net.Conn
	peer string
}

func (c connectionTo) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(c.peer))
}

// A program may use the credentials with its own listener or dialer.
func TestPlainTextCredentialsJudgeEachConnection(t *testing.T) {
	server, err := mtls.ServerCredentials(plainServer)
	if err != nil {
		t.Fatal(err)
	}
	client, err := mtls.ClientCredentials(plainClient)
	if err != nil {
		t.Fatal(err)
	}
	replica, err := mtls.ReplicaCredentials(plainServer)
	if err != nil {
		t.Fatal(err)
	}
	for peer, allowed := range map[string]bool{"127.0.0.6:1": true, "[::1]:1": true, "192.0.2.1:1": false, "[fe80::1%eth0]:1": false} {
		conn := connectionTo{peer: peer}
		_, _, accepting := server.Clone().ServerHandshake(conn)
		_, _, connecting := client.Clone().ClientHandshake(t.Context(), "localhost:1", conn)
		_, _, forwarding := replica.ClientHandshake(t.Context(), "localhost:1", conn)
		for _, err := range []error{accepting, connecting, forwarding} {
			if !allowed {
				wantRefusal(t, err, peer)
			} else if err != nil {
				t.Errorf("%s: %v", peer, err)
			}
		}
	}
}
