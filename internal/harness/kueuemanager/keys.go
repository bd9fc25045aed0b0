package kueuemanager

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"time"
)

// validity is long enough that Kueue's certificate rotation does not renew the certificates.
const validity = 365 * 24 * time.Hour

// servingKeys are the certificates and keys of the webhook server and its authority, in PEM.
type servingKeys struct {
	caCert, caKey, cert, key []byte
}

// newServingKeys creates keys for the Service's name, which Kueue verifies, and for the loopback address, which the API server calls. Kueue's
// certificate rotation requires RSA.
func newServingKeys(serviceName string) (*servingKeys, error) {
	now := time.Now()
	ca := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "kueue-ca"}, DNSNames: []string{"kueue-ca"},
		NotBefore: now.Add(-time.Hour), NotAfter: now.Add(10 * validity),
		KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageKeyEncipherment | x509.KeyUsageCertSign,
		IsCA:     true, BasicConstraintsValid: true,
	}
	server := &x509.Certificate{
		SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: serviceName}, DNSNames: []string{serviceName},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore:   now.Add(-time.Hour), NotAfter: now.Add(validity),
		KeyUsage:    x509.KeyUsageDigitalSignature | x509.KeyUsageKeyEncipherment,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}, BasicConstraintsValid: true,
	}
	caKey, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return nil, fmt.Errorf("making the webhook's authority: %w", err)
	}
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return nil, fmt.Errorf("making the webhook's key: %w", err)
	}
	caDER, err := x509.CreateCertificate(rand.Reader, ca, ca, caKey.Public(), caKey)
	if err != nil {
		return nil, fmt.Errorf("making the webhook's authority: %w", err)
	}
	der, err := x509.CreateCertificate(rand.Reader, server, ca, key.Public(), caKey)
	if err != nil {
		return nil, fmt.Errorf("making the webhook's certificate: %w", err)
	}
	return &servingKeys{
		caCert: encode("CERTIFICATE", caDER), caKey: encode("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(caKey)),
		cert: encode("CERTIFICATE", der), key: encode("RSA PRIVATE KEY", x509.MarshalPKCS1PrivateKey(key)),
	}, nil
}

func encode(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

// secret returns the data of the Secret that Kueue manages.
func (k *servingKeys) secret() map[string][]byte {
	return map[string][]byte{"ca.crt": k.caCert, "ca.key": k.caKey, "tls.crt": k.cert, "tls.key": k.key}
}

// write writes the Secret's data to files, as a kubelet does for a volume.
func (k *servingKeys) write(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("writing the webhook's certificate: %w", err)
	}
	for name, data := range k.secret() {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			return fmt.Errorf("writing the webhook's certificate: %w", err)
		}
	}
	return nil
}
