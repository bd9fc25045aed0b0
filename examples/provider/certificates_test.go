package main

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// writeCertificates writes NAME.crt and NAME.key for the names ca, server, autoscaler and cluster.
func writeCertificates(t *testing.T, dir string) {
	t.Helper()
	_, caKey, err := ed25519.GenerateKey(rand.Reader)
	must(t, err)
	ca := &x509.Certificate{IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	write := func(name string, certificate *x509.Certificate, key ed25519.PrivateKey) {
		certificate.Subject = pkix.Name{CommonName: name}
		certificate.NotBefore = time.Now().Add(-time.Hour)
		certificate.NotAfter = time.Now().Add(time.Hour)
		signed, err := x509.CreateCertificate(rand.Reader, certificate, ca, key.Public(), caKey)
		must(t, err)
		writePEM(t, filepath.Join(dir, name+".crt"), "CERTIFICATE", signed)
		encoded, err := x509.MarshalPKCS8PrivateKey(key)
		must(t, err)
		writePEM(t, filepath.Join(dir, name+".key"), "PRIVATE KEY", encoded)
	}
	write("ca", ca, caKey)
	for name, certificate := range map[string]*x509.Certificate{
		"server":     {IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}},
		"autoscaler": clientCertificate("/autoscaler"),
		"cluster":    clientCertificate("/cluster/east"),
	} {
		_, key, err := ed25519.GenerateKey(rand.Reader)
		must(t, err)
		write(name, certificate, key)
	}
}

// clientCertificate returns a template with an identity in the default trust domain.
func clientCertificate(path string) *x509.Certificate {
	return &x509.Certificate{
		URIs:        []*url.URL{{Scheme: "spiffe", Host: "drover", Path: path}},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
}

func writePEM(t *testing.T, path, kind string, data []byte) {
	t.Helper()
	must(t, os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: data}), 0o600))
}
