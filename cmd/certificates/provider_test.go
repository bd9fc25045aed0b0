package main

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"strings"
	"testing"
)

func TestAProviderGetsOnlyAServerCertificate(t *testing.T) {
	t.Chdir(t.TempDir())
	issue := func(host string) error {
		return execute(t.Context(), "provider", "--ca-dir", "out/certs", "--host", host)
	}
	if err := issue("192.0.2.1"); err == nil || !strings.Contains(err.Error(), `--ca-dir "out/certs"`) {
		t.Errorf("without an authority: %v", err)
	}
	if err := errors.Join(execute(t.Context(), "files"), issue("192.0.2.1")); err != nil {
		t.Fatal(err)
	}
	if err := issue("a:9444"); err == nil || !strings.Contains(err.Error(), `--host "a:9444"`) {
		t.Errorf("with a port: %v", err)
	}
	pair, err := tls.LoadX509KeyPair("out/provider/tls.crt", "out/provider/tls.key")
	if err != nil {
		t.Fatal(err)
	}
	ca, err := os.ReadFile("out/certs/ca.crt")
	if err != nil {
		t.Fatal(err)
	}
	options := x509.VerifyOptions{DNSName: "192.0.2.1", Roots: x509.NewCertPool()}
	options.Roots.AppendCertsFromPEM(ca)
	if _, err := pair.Leaf.Verify(options); err != nil {
		t.Error(err)
	}
	options.KeyUsages = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	if _, err := pair.Leaf.Verify(options); err == nil {
		t.Error("it is also valid for a client")
	}
}
