package mtls

import (
	"cmp"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/grpc/credentials"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

// ErrUnsuitable is in the error of ReplicaCredentials if the files are valid, but a call between replicas would fail.
var ErrUnsuitable = errors.New("the autoscaler's replicas cannot call each other with this certificate")

// ReplicaCredentials returns the credentials for calls between replicas of the autoscaler, which have the same certificate.
func ReplicaCredentials(cfg configv1alpha1.ServerTLS) (credentials.TransportCredentials, error) {
	if cfg.Insecure {
		return newPlainText(), nil
	}
	files, err := readAll(serverFiles(cfg))
	if err != nil {
		return nil, err
	}
	pair, err := keyPair(cfg.CertFile, cfg.KeyFile, files[0], files[1])
	if err != nil {
		return nil, err
	}
	chain, err := x509.ParseCertificates(slices.Concat(pair.Certificate...))
	if err != nil {
		return nil, fmt.Errorf("tls.certFile %s: %w", cfg.CertFile, err)
	}
	roots, err := pool("tls.clientCAFile", cfg.ClientCAFile, files[2])
	if err != nil {
		return nil, err
	}
	lacks := slices.Concat(missingNames(chain[0], cfg), missingTrust(chain, roots, cfg))
	if len(lacks) > 0 {
		return nil, fmt.Errorf("tls.certFile %s: %w: it lacks %s", cfg.CertFile, ErrUnsuitable, strings.Join(lacks, "; and "))
	}
	return ClientCredentials(configv1alpha1.ClientTLS{
		CAFile: cfg.ClientCAFile, CertFile: cfg.CertFile, KeyFile: cfg.KeyFile, ServerName: chain[0].DNSNames[0],
	})
}

// missingNames returns the names that a certificate lacks. The calling replica checks the DNS name, and the called one the URI.
func missingNames(leaf *x509.Certificate, cfg configv1alpha1.ServerTLS) (lacks []string) {
	if len(leaf.DNSNames) == 0 {
		lacks = append(lacks, "a DNS name")
	}
	own := AutoscalerURI(cmp.Or(cfg.TrustDomain, configv1alpha1.DefaultTrustDomain)).String()
	var has []string
	for _, uri := range leaf.URIs {
		if uri.Scheme == "spiffe" {
			has = append(has, uri.String())
		}
	}
	switch {
	case len(has) == 0:
		lacks = append(lacks, "the URI "+own)
	case !slices.Equal(has, []string{own}):
		lacks = append(lacks, fmt.Sprintf("the URI %s as its only SPIFFE ID (it has %q)", own, has))
	}
	return lacks
}

// missingTrust verifies a chain as both ends of a handshake do, and returns what it lacks.
func missingTrust(chain []*x509.Certificate, roots *x509.CertPool, cfg configv1alpha1.ServerTLS) (lacks []string) {
	intermediates := x509.NewCertPool()
	for _, certificate := range chain[1:] {
		intermediates.AddCert(certificate)
	}
	verify := func(usage x509.ExtKeyUsage) error {
		_, err := chain[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{usage}})
		return err
	}
	if err := verify(x509.ExtKeyUsageAny); err != nil {
		lacks = append(lacks, describeDistrust(err, cfg))
		// Trust the certificate itself from here on, so that one error also names the usages.
		roots = x509.NewCertPool()
		roots.AddCert(chain[0])
	}
	if lacksUsage(verify(x509.ExtKeyUsageServerAuth)) {
		lacks = append(lacks, `the usage "server auth"`)
	}
	if lacksUsage(verify(x509.ExtKeyUsageClientAuth)) {
		lacks = append(lacks, `the usage "client auth"`)
	}
	return lacks
}

func describeDistrust(err error, cfg configv1alpha1.ServerTLS) string {
	var invalid x509.CertificateInvalidError
	if errors.As(err, &invalid) && invalid.Reason == x509.Expired {
		return fmt.Sprintf("validity at this time (%v)", err)
	}
	return fmt.Sprintf("an issuer that tls.clientCAFile %s trusts (%v)", cfg.ClientCAFile, err)
}

func lacksUsage(err error) bool {
	var invalid x509.CertificateInvalidError
	return errors.As(err, &invalid) && invalid.Reason == x509.IncompatibleUsage
}
