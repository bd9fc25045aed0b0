package mtls

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"sync"

	"google.golang.org/grpc/credentials"
	"k8s.io/klog/v2"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/base/limited"
)

// ServerCredentials returns the credentials of a gRPC server. Clients need a certificate of ClientCAFile. If a cluster opens more than
// MaxConnections, its oldest connection is closed. The files are read immediately, and again at each handshake. If they are not valid, the
// first read is an error; later ones continue with the last valid files.
func ServerCredentials(cfg configv1alpha1.ServerTLS) (credentials.TransportCredentials, error) {
	if cfg.Insecure {
		return newPlainText(), nil
	}
	creds, err := newReloading(serverFiles(cfg), func(files [][]byte) (*tls.Config, error) {
		if cfg.CertFile == "" || cfg.KeyFile == "" {
			return nil, fmt.Errorf("tls.certFile %q and tls.keyFile %q: a server needs both", cfg.CertFile, cfg.KeyFile)
		}
		pair, err := keyPair(cfg.CertFile, cfg.KeyFile, files[0], files[1])
		if err != nil {
			return nil, err
		}
		if cfg.ClientCAFile == "" {
			return nil, errors.New(`tls.clientCAFile "": required, as any client could act as any cluster without it`)
		}
		clients, err := pool("tls.clientCAFile", cfg.ClientCAFile, files[2])
		if err != nil {
			return nil, err
		}
		return &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{pair}, ClientCAs: clients,
			ClientAuth: tls.RequireAndVerifyClientCert}, nil
	})
	if err != nil {
		return nil, err
	}
	return &serverCredentials{TransportCredentials: creds, clients: clients{clusters: map[string]*client{}},
		trustDomain: cmp.Or(cfg.TrustDomain, configv1alpha1.DefaultTrustDomain)}, nil
}

func serverFiles(cfg configv1alpha1.ServerTLS) []tlsFile {
	return []tlsFile{
		{field: "tls.certFile", path: cfg.CertFile},
		{field: "tls.keyFile", path: cfg.KeyFile},
		{field: "tls.clientCAFile", path: cfg.ClientCAFile},
	}
}

// serverCredentials adds the client's identity to the connection, and limits the connections of each cluster.
type serverCredentials struct {
	credentials.TransportCredentials
	clients     clients
	trustDomain string
}

// Clone implements credentials.TransportCredentials. Clones share the limits.
func (s *serverCredentials) Clone() credentials.TransportCredentials { return s }

// ServerHandshake implements credentials.TransportCredentials.
func (s *serverCredentials) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := s.TransportCredentials.ServerHandshake(raw)
	if err != nil {
		return nil, nil, err
	}
	id := identityOf(info.(credentials.TLSInfo), s.trustDomain)
	if id.replica { // it forwards the calls of many clusters, and has limited them
		return conn, id, nil
	}
	id.client, conn = s.clients.add(id.key(), conn, raw)
	return conn, id, nil
}

// ClientCredentials returns the credentials of a gRPC client, with mutual TLS if CertFile and KeyFile are set. It reads files like
// ServerCredentials.
func ClientCredentials(cfg configv1alpha1.ClientTLS) (credentials.TransportCredentials, error) {
	if cfg.Insecure {
		return newPlainText(), nil
	}
	return newReloading([]tlsFile{{field: "tls.certFile", path: cfg.CertFile}, {field: "tls.keyFile", path: cfg.KeyFile},
		{field: "tls.caFile", path: cfg.CAFile}}, func(files [][]byte) (*tls.Config, error) {
		out := &tls.Config{MinVersion: tls.VersionTLS13, ServerName: cfg.ServerName}
		if cfg.CAFile != "" {
			roots, err := pool("tls.caFile", cfg.CAFile, files[2])
			if err != nil {
				return nil, err
			}
			out.RootCAs = roots
		}
		switch {
		case cfg.CertFile != "" && cfg.KeyFile != "":
			pair, err := keyPair(cfg.CertFile, cfg.KeyFile, files[0], files[1])
			if err != nil {
				return nil, err
			}
			out.Certificates = []tls.Certificate{pair}
		case cfg.CertFile != cfg.KeyFile:
			return nil, fmt.Errorf("tls.certFile %q and tls.keyFile %q: mutual TLS needs both", cfg.CertFile, cfg.KeyFile)
		}
		return out, nil
	})
}

func keyPair(certFile, keyFile string, cert, key []byte) (tls.Certificate, error) {
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return pair, fmt.Errorf("tls.certFile %s with tls.keyFile %s: %w", certFile, keyFile, err)
	}
	return pair, nil
}

func pool(field, file string, pem []byte) (*x509.CertPool, error) {
	out := x509.NewCertPool()
	if !out.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%s %s: no PEM certificate in it", field, file)
	}
	return out, nil
}

// reloading has TLS credentials whose files are read at each handshake. It compares their contents, which is cheap and, unlike timestamps,
// reliable.
type reloading struct {
	paths []tlsFile
	build func(files [][]byte) (*tls.Config, error)

	// state is shared by clones; gRPC creates one per channel.
	state *reloadState

	serverName string
}

// tlsFile is the path of a file, which may be empty, and its field in the configuration.
type tlsFile struct{ field, path string }

type reloadState struct {
	mu      sync.Mutex
	files   [][]byte
	current *tls.Config
}

func newReloading(paths []tlsFile, build func([][]byte) (*tls.Config, error)) (credentials.TransportCredentials, error) {
	r := &reloading{paths: paths, build: build, state: &reloadState{}}
	if _, err := r.config(); err != nil {
		return nil, err
	}
	return r, nil
}

// config returns the TLS configuration with the current files, or the last valid ones.
func (r *reloading) config() (*tls.Config, error) {
	r.state.mu.Lock()
	defer r.state.mu.Unlock()
	files, err := readAll(r.paths)
	if err == nil && r.state.current != nil && equal(files, r.state.files) {
		return r.state.current, nil
	}
	var cfg *tls.Config
	if err == nil {
		cfg, err = r.build(files)
	}
	if err == nil {
		r.state.files = files
		r.state.current = cfg
		return cfg, nil
	}
	if r.state.current == nil {
		return nil, err
	}
	klog.Background().WithName("transport").Error(err, "The TLS files are not valid; continuing with the previous ones", "files", fmt.Sprint(r.paths))
	return r.state.current, nil
}

func readAll(files []tlsFile) ([][]byte, error) {
	out := make([][]byte, len(files))
	for i, f := range files {
		if f.path == "" {
			continue
		}
		data, err := limited.ReadFile(f.path, limited.File)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.field, err)
		}
		out[i] = data
	}
	return out, nil
}

func equal(a, b [][]byte) bool {
	for i := range a {
		if string(a[i]) != string(b[i]) {
			return false
		}
	}
	return true
}

// current returns gRPC's TLS credentials with the current files.
func (r *reloading) current() (credentials.TransportCredentials, error) {
	cfg, err := r.config()
	if err != nil {
		return nil, err
	}
	if r.serverName != "" {
		cfg = cfg.Clone()
		cfg.ServerName = r.serverName
	}
	return credentials.NewTLS(cfg), nil
}

// ClientHandshake implements credentials.TransportCredentials.
func (r *reloading) ClientHandshake(ctx context.Context, authority string, conn net.Conn) (
	net.Conn, credentials.AuthInfo, error) {
	creds, err := r.current()
	if err != nil {
		return nil, nil, err
	}
	return creds.ClientHandshake(ctx, authority, conn)
}

// ServerHandshake implements credentials.TransportCredentials.
func (r *reloading) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	creds, err := r.current()
	if err != nil {
		return nil, nil, err
	}
	return creds.ServerHandshake(conn)
}

// Info implements credentials.TransportCredentials.
func (r *reloading) Info() credentials.ProtocolInfo {
	r.state.mu.Lock()
	defer r.state.mu.Unlock()
	name := r.state.current.ServerName
	if r.serverName != "" {
		name = r.serverName
	}
	//nolint:staticcheck,nolintlint // SA1019, in newer linters: gRPC still takes the name to verify from here when no authority is given.
	return credentials.ProtocolInfo{SecurityProtocol: "tls", ServerName: name}
}

// Clone implements credentials.TransportCredentials.
func (r *reloading) Clone() credentials.TransportCredentials {
	clone := *r
	return &clone
}

// OverrideServerName implements credentials.TransportCredentials.
func (r *reloading) OverrideServerName(name string) error {
	r.serverName = name
	return nil
}
