package mtls_test

import (
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"math/big"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/certificates"
	"github.com/drover-sh/drover/internal/protocol/mtls"
)

// sign returns a new certificate with its key.
func (a *authority) sign(t *testing.T, template *x509.Certificate) *authority {
	t.Helper()
	key := newKey(t)
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, &key.PublicKey, a.key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return &authority{cert, key}
}

// replicaFiles writes the files of a replica that trusts ca. The first certificate of the chain is its own.
func replicaFiles(t *testing.T, ca *authority, chain ...*authority) configv1alpha1.ServerTLS {
	t.Helper()
	dir := t.TempDir()
	key, err := x509.MarshalPKCS8PrivateKey(chain[0].key)
	if err != nil {
		t.Fatal(err)
	}
	cfg := configv1alpha1.ServerTLS{
		CertFile:     filepath.Join(dir, "tls.crt"),
		KeyFile:      write(t, filepath.Join(dir, "tls.key"), "PRIVATE KEY", key),
		ClientCAFile: ca.write(t, filepath.Join(dir, "ca.crt")),
	}
	var text []byte
	for _, link := range chain {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: link.cert.Raw})...)
	}
	if err := os.WriteFile(cfg.CertFile, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return cfg
}

func TestAReplicasCertificateWorksOrItsErrorNamesWhatItLacks(t *testing.T) {
	const (
		name       = "a DNS name"
		uri        = "the URI spiffe://drover/autoscaler"
		serverAuth = `"server auth"`
		clientAuth = `"client auth"`
		issuer     = "an issuer that tls.clientCAFile"
		validity   = "validity at this time"
	)
	ca := newAuthority(t)
	stranger := newAuthority(t)
	onlyServer := []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	intermediate := func(usages []x509.ExtKeyUsage) *authority {
		return ca.sign(t, &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "intermediate"}, NotAfter: ca.cert.NotAfter,
			IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign, ExtKeyUsage: usages})
	}
	unchanged := func(*x509.Certificate) {}
	for _, test := range []struct {
		name   string
		issuer *authority
		change func(*x509.Certificate)
		lacks  []string
	}{
		{"as cert-manager issues it", ca, unchanged, nil},
		{"of an intermediate CA", intermediate(nil), unchanged, nil},
		{"for all usages", ca, func(c *x509.Certificate) { c.ExtKeyUsage = nil }, nil},
		{"with a wildcard", ca, func(c *x509.Certificate) { c.DNSNames = []string{"*.example.com"} }, nil},
		{"only for a server", ca, func(c *x509.Certificate) { c.ExtKeyUsage = onlyServer }, []string{clientAuth}},
		{"only for a client", ca, func(c *x509.Certificate) { c.ExtKeyUsage = c.ExtKeyUsage[1:] }, []string{serverAuth}},
		{"of a CA for servers", intermediate(onlyServer), unchanged, []string{clientAuth}},
		{"without a name", ca, func(c *x509.Certificate) { c.DNSNames = nil }, []string{name}},
		{"without the URI", ca, func(c *x509.Certificate) { c.URIs = nil }, []string{uri}},
		{"also for a cluster", ca, func(c *x509.Certificate) { c.URIs = append(c.URIs, mtls.ClusterURI("drover", "east")) }, []string{uri}},
		{"expired", ca, func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) }, []string{validity}},
		{"of another CA", stranger, unchanged, []string{issuer}},
		{"of a web server", stranger, func(c *x509.Certificate) {
			c.URIs = nil
			c.ExtKeyUsage = onlyServer
		}, []string{uri, issuer, clientAuth}},
	} {
		t.Run(test.name, func(t *testing.T) {
			template := &x509.Certificate{SerialNumber: big.NewInt(2), NotBefore: ca.cert.NotBefore, NotAfter: ca.cert.NotAfter,
				DNSNames: []string{"drover-autoscaler.fleet-system.svc"}, URIs: []*url.URL{mtls.AutoscalerURI("drover")},
				KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
			test.change(template)
			cfg := replicaFiles(t, ca, test.issuer.sign(t, template), test.issuer)
			if test.lacks == nil {
				callAReplica(t, cfg)
				return
			}
			_, err := mtls.ReplicaCredentials(cfg)
			if !errors.Is(err, mtls.ErrUnsuitable) || !strings.Contains(err.Error(), cfg.CertFile) {
				t.Fatalf("got the error %v, want ErrUnsuitable with the file's name", err)
			}
			for _, part := range []string{name, uri, serverAuth, clientAuth, issuer, validity} {
				if want := slices.Contains(test.lacks, part); strings.Contains(err.Error(), part) != want {
					t.Errorf("error %q: want it to name %s: %t", err, part, want)
				}
			}
		})
	}
}

func callAReplica(t *testing.T, cfg configv1alpha1.ServerTLS) {
	t.Helper()
	creds, err := mtls.ReplicaCredentials(cfg)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := grpc.NewClient(serve(t, cfg), grpc.WithTransportCredentials(creds))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	if _, err := fleetpb.NewInfrastructureAutoscalerClient(conn).UpdateClusterNeeds(t.Context(), &fleetpb.ClusterCapacityNeeds{ClusterId: "east"}); err != nil {
		t.Error(err)
	}
}

func TestReplicasWorkWithTheCertificateThatDroverIssues(t *testing.T) {
	ca, err := certificates.NewAuthority(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	secret, err := ca.Issue(certificates.ForAutoscaler("fleet-system", "192.0.2.1"), "fleet-system", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	file := func(key string) string {
		path := filepath.Join(dir, key)
		if err := os.WriteFile(path, secret.Data[key], 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	callAReplica(t, configv1alpha1.ServerTLS{CertFile: file("tls.crt"), KeyFile: file("tls.key"), ClientCAFile: file("ca.crt")})
}
