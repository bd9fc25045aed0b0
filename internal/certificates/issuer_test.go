package certificates

import (
	"bytes"
	"crypto/x509"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
)

const day = 24 * time.Hour

func manager(t *testing.T, cluster string) Request {
	t.Helper()
	r, err := ForManager(cluster)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// Each step calls Sync some time after the previous one.
func TestSyncWritesMissingAndExpiringCertificates(t *testing.T) {
	all := []string{"drover-ca", "drover-autoscaler-tls", "drover-manager-tls"}
	client := fake.NewClientset()
	secrets := client.CoreV1().Secrets("fleet-system")
	issuer := &Issuer{Secrets: client.CoreV1(), Namespace: "fleet-system",
		Requests: []Request{ForAutoscaler("fleet-system"), manager(t, "cluster-1")}}
	remove := func(name string) func() {
		return func() {
			if err := secrets.Delete(t.Context(), name, metav1.DeleteOptions{}); err != nil {
				t.Fatal(err)
			}
		}
	}
	at := now
	for _, step := range []struct {
		what   string
		after  time.Duration
		change func()
		want   []string
	}{
		{"no Secret exists", 0, nil, all},
		{"all are valid", time.Minute, nil, nil},
		{"two thirds of the time are over", 60 * day, nil, all[1:]},
		{"a Secret is deleted", time.Minute, remove("drover-manager-tls"), []string{"drover-manager-tls"}},
		{"a Secret has invalid content", time.Minute, func() {
			s, err := secrets.Get(t.Context(), "drover-autoscaler-tls", metav1.GetOptions{})
			if err != nil {
				t.Fatal(err)
			}
			s.Data[corev1.TLSCertKey] = []byte("nonsense")
			if _, err := secrets.Update(t.Context(), s, metav1.UpdateOptions{}); err != nil {
				t.Fatal(err)
			}
		}, []string{"drover-autoscaler-tls"}},
		{"the cluster has another id", time.Minute, func() { issuer.Requests[1] = manager(t, "blue") }, []string{"drover-manager-tls"}},
		{"the authority is deleted", time.Minute, remove("drover-ca"), all},
		{"two thirds of the authority's time are over", 2500 * day, nil, all},
	} {
		at = at.Add(step.after)
		if step.change != nil {
			step.change()
		}
		written, err := issuer.Sync(t.Context(), at)
		if err != nil {
			t.Fatalf("%s: %v", step.what, err)
		}
		if !slices.Equal(written, step.want) {
			t.Errorf("%s: wrote %v, want %v", step.what, written, step.want)
		}
	}
}

// Until a program has reloaded its Secret, it verifies new certificates with the old authority.
func TestCertificatesAreValidWithTheOldAndTheRenewedAuthority(t *testing.T) {
	old, err := NewAuthority(now)
	if err != nil {
		t.Fatal(err)
	}
	later := now.Add(2500 * day)
	renewed, err := old.Renew(later)
	if err != nil {
		t.Fatal(err)
	}
	if bytes.Equal(old.CertPEM, renewed.CertPEM) {
		t.Fatal("the authority was not renewed")
	}
	for name, pair := range map[string][2]*Authority{"the old authority": {old, renewed}, "the new authority": {renewed, old}} {
		s, err := pair[1].Issue(manager(t, "cluster-1"), "fleet-system", later, Validity)
		if err != nil {
			t.Fatal(err)
		}
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(pair[0].CertPEM)
		options := x509.VerifyOptions{Roots: roots, CurrentTime: later, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
		if _, err := leaf(t, *s).Verify(options); err != nil {
			t.Errorf("%s does not trust what the other has signed: %v", name, err)
		}
	}
}

func TestErrorNamesTheSecretOfAnInvalidAuthority(t *testing.T) {
	client := fake.NewClientset(secret("drover-ca", "fleet-system", nil))
	_, err := (&Issuer{Secrets: client.CoreV1(), Namespace: "fleet-system"}).Sync(t.Context(), now)
	if err == nil || !bytes.Contains([]byte(err.Error()), []byte("Secret drover-ca")) {
		t.Errorf("got %v, want an error about Secret drover-ca", err)
	}
}
