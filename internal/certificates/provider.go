package certificates

import (
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
)

// Provider describes the server certificate of a gRPC provider. It has no URI, so it is no client of the autoscaler.
type Provider struct {
	Dir      string
	Hosts    []string
	Validity time.Duration
}

// Write writes tls.crt, tls.key and ca.crt, and returns their paths.
func (p Provider) Write(ca *Authority, namespace string, now time.Time) (written []string, err error) {
	for _, host := range p.Hosts {
		if net.ParseIP(host) == nil && len(validation.IsDNS1123Subdomain(host)) > 0 {
			return nil, fmt.Errorf("--host %q: must be a DNS name or an IP address, without a port", host)
		}
	}
	if p.Validity <= 0 {
		return nil, fmt.Errorf("--validity %s: must be positive", p.Validity)
	}
	s, err := ca.Issue(ForServer("drover-provider", namespace, p.Hosts...), namespace, now, p.Validity)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(p.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("--dir %q: %w", p.Dir, err)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Data)) {
		path := filepath.Join(p.Dir, name)
		if err := os.WriteFile(path, s.Data[name], 0o600); err != nil {
			return written, err
		}
		written = append(written, path)
	}
	return written, nil
}

// AuthorityInCluster reads the authority that an Issuer or cert-manager has created.
func AuthorityInCluster(ctx context.Context, secrets corev1client.SecretsGetter, namespace string) (*Authority, error) {
	s, err := secrets.Secrets(namespace).Get(ctx, authoritySecret, metav1.GetOptions{})
	if err != nil {
		return nil, fmt.Errorf("reading the authority in namespace %s: %w; install Drover first, or use --ca-dir", namespace, err)
	}
	return ParseAuthority(s.Data[corev1.TLSCertKey], s.Data[corev1.TLSPrivateKeyKey])
}

// AuthorityInDir reads the authority that WriteFiles has created.
func AuthorityInDir(dir string, now time.Time) (*Authority, error) {
	if _, err := os.Stat(filepath.Join(dir, "ca.crt")); err != nil {
		return nil, fmt.Errorf("--ca-dir %q: %w", dir, err)
	}
	return authorityIn(dir, now)
}
