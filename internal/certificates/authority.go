// Package certificates issues the certificates of Drover's programs in clusters without cert-manager: server certificates for the autoscaler and
// the webhooks, and client certificates for managers and dispatchers. Issuer writes them to the cluster, and WriteFiles to files for
// kubectl apply. Start reading at Request.
package certificates

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	// Validity of a certificate. It is renewed when a third of this time is left.
	Validity = 90 * 24 * time.Hour
	// authorityValidity is the validity of the authority's own certificate, which is renewed in the same way.
	authorityValidity = 10 * 365 * 24 * time.Hour
	clockSkew         = time.Hour
)

// Request describes a certificate and the name of its Secret.
type Request struct {
	Secret    string
	Name      string // common name; not verified
	DNSNames  []string
	Addresses []net.IP
	URIs      []*url.URL
	Usages    []x509.ExtKeyUsage
}

// ForServer returns the request for a server certificate, with the name of the program's Service and further DNS names or IP addresses.
func ForServer(program, namespace string, hosts ...string) Request {
	service := program + "." + namespace + ".svc"
	r := Request{Secret: program + "-tls", Name: program, Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		DNSNames: []string{service, service + ".cluster.local"}}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			r.Addresses = append(r.Addresses, ip)
		} else {
			r.DNSNames = append(r.DNSNames, host)
		}
	}
	return r
}

// ForAutoscaler returns the request for the autoscaler. Its replicas are also clients of each other.
func ForAutoscaler(namespace string, hosts ...string) Request {
	r := ForServer("drover-autoscaler", namespace, hosts...)
	r.Usages = append(r.Usages, x509.ExtKeyUsageClientAuth)
	r.URIs = []*url.URL{{Scheme: "spiffe", Host: "drover", Path: "/autoscaler"}}
	return r
}

// The id of a cluster and the name of a dispatcher are path segments of a URI.
var clientName = regexp.MustCompile(`^[a-z0-9]([-.a-z0-9]{0,251}[a-z0-9])?$`)

// ForManager returns the request for a manager's client certificate, which contains the cluster's id.
func ForManager(cluster string) (Request, error) {
	return forClient("drover-manager-tls", "cluster", cluster)
}

// ForDispatcher returns the request for the client certificate of a MultiKueue dispatcher.
func ForDispatcher(name string) (Request, error) {
	return forClient("drover-dispatcher-tls", "dispatcher", name)
}

func forClient(secret, kind, name string) (Request, error) {
	if !clientName.MatchString(name) {
		return Request{}, fmt.Errorf("%s %q: must be lower case letters, digits, '-' and '.'", kind, name)
	}
	return Request{Secret: secret, Name: name, Usages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
		URIs: []*url.URL{{Scheme: "spiffe", Host: "drover", Path: "/" + kind + "/" + name}}}, nil
}

// Authority signs certificates.
type Authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	// CertPEM and KeyPEM are the arguments of ParseAuthority.
	CertPEM, KeyPEM []byte
}

// NewAuthority returns an authority with a new key.
func NewAuthority(now time.Time) (*Authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	return selfSigned(key, now)
}

func selfSigned(key *ecdsa.PrivateKey, now time.Time) (*Authority, error) {
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: "drover-ca"},
		NotBefore: now.Add(-clockSkew), NotAfter: now.Add(authorityValidity),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true,
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		return nil, err
	}
	keyPEM, err := encodeKey(key)
	if err != nil {
		return nil, err
	}
	return ParseAuthority(encodeCertificate(der), keyPEM)
}

// ParseAuthority reads a certificate and its key.
func ParseAuthority(certPEM, keyPEM []byte) (*Authority, error) {
	pair, err := tls.X509KeyPair(certPEM, keyPEM) // compares the two
	if err != nil {
		return nil, err
	}
	key, ok := pair.PrivateKey.(*ecdsa.PrivateKey)
	if !ok || !pair.Leaf.IsCA {
		return nil, errors.New("not an authority with an ECDSA key")
	}
	return &Authority{cert: pair.Leaf, key: key, CertPEM: certPEM, KeyPEM: keyPEM}, nil
}

// Renew returns a itself, or an authority with a new certificate if that is due. The key does not change, so existing certificates stay valid.
func (a *Authority) Renew(now time.Time) (*Authority, error) {
	if !due(a.cert, now) {
		return a, nil
	}
	return selfSigned(a.key, now)
}

// due reports whether less than a third of a certificate's validity is left.
func due(cert *x509.Certificate, now time.Time) bool {
	return now.After(cert.NotAfter.Add(-cert.NotAfter.Sub(cert.NotBefore) / 3))
}

// Issue signs a certificate and returns its Secret.
func (a *Authority) Issue(r Request, namespace string, now time.Time, validity time.Duration) (*corev1.Secret, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		Subject:  pkix.Name{CommonName: r.Name},
		DNSNames: r.DNSNames, IPAddresses: r.Addresses, URIs: r.URIs,
		NotBefore: now.Add(-clockSkew), NotAfter: now.Add(validity),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: r.Usages,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, &key.PublicKey, a.key)
	if err != nil {
		return nil, err
	}
	keyPEM, err := encodeKey(key)
	if err != nil {
		return nil, err
	}
	return secret(r.Secret, namespace, map[string][]byte{
		corev1.ServiceAccountRootCAKey: a.CertPEM, corev1.TLSCertKey: encodeCertificate(der), corev1.TLSPrivateKeyKey: keyPEM,
	}), nil
}

// Valid reports whether a Secret has the requested certificate, signed by this authority, and it is not due to be renewed.
func (a *Authority) Valid(s *corev1.Secret, r Request, now time.Time) bool {
	pair, err := tls.X509KeyPair(s.Data[corev1.TLSCertKey], s.Data[corev1.TLSPrivateKeyKey])
	if err != nil || due(pair.Leaf, now) || !bytes.Equal(s.Data[corev1.ServiceAccountRootCAKey], a.CertPEM) {
		return false
	}
	leaf := pair.Leaf
	sameURI := func(a, b *url.URL) bool { return a.String() == b.String() }
	return leaf.CheckSignatureFrom(a.cert) == nil && slices.Equal(leaf.DNSNames, r.DNSNames) &&
		slices.EqualFunc(leaf.URIs, r.URIs, sameURI) && slices.EqualFunc(leaf.IPAddresses, r.Addresses, net.IP.Equal) &&
		slices.Equal(leaf.ExtKeyUsage, r.Usages)
}

func secret(name, namespace string, data map[string][]byte) *corev1.Secret {
	return &corev1.Secret{
		TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"},
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: namespace,
			Labels: map[string]string{"app.kubernetes.io/part-of": "drover"}},
		Type: corev1.SecretTypeTLS,
		Data: data,
	}
}

func encodeCertificate(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

func encodeKey(key *ecdsa.PrivateKey) ([]byte, error) {
	der, err := x509.MarshalECPrivateKey(key)
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), nil
}
