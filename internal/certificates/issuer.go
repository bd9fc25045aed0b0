package certificates

import (
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	corev1client "k8s.io/client-go/kubernetes/typed/core/v1"
)

// +kubebuilder:rbac:groups="",namespace=fleet-system,resources=secrets,verbs=create
// +kubebuilder:rbac:groups="",namespace=fleet-system,resources=secrets,resourceNames=drover-ca;drover-autoscaler-tls;drover-coordinator-tls;drover-dispatcher-tls;drover-manager-tls;drover-scheduler-tls,verbs=get;update

// authoritySecret holds the authority.
const authoritySecret = "drover-ca"

// Issuer writes certificates to Secrets of a namespace, and renews them. Several may run at the same time.
type Issuer struct {
	Secrets   corev1client.SecretsGetter
	Namespace string
	Requests  []Request
}

// Sync creates missing Secrets and renews certificates that are due. It returns the names of the Secrets that it has written.
func (i *Issuer) Sync(ctx context.Context, now time.Time) (written []string, err error) {
	client := i.Secrets.Secrets(i.Namespace)
	// write fails with a conflict if another Issuer has written the Secret since it was read.
	write := func(old, s *corev1.Secret) error {
		var err error
		if old == nil {
			_, err = client.Create(ctx, s, metav1.CreateOptions{})
		} else {
			old = old.DeepCopy()
			old.Data = s.Data
			_, err = client.Update(ctx, old, metav1.UpdateOptions{})
		}
		if err != nil {
			return fmt.Errorf("writing Secret %s: %w", s.Name, err)
		}
		written = append(written, s.Name)
		return nil
	}
	read := func(name string) (*corev1.Secret, error) {
		s, err := client.Get(ctx, name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return nil, nil
		}
		if err != nil {
			return nil, fmt.Errorf("reading Secret %s: %w", name, err)
		}
		return s, nil
	}

	old, err := read(authoritySecret)
	if err != nil {
		return nil, err
	}
	ca, err := authorityOf(old, now)
	if err != nil {
		return nil, err
	}
	if old == nil || string(old.Data[corev1.TLSCertKey]) != string(ca.CertPEM) {
		data := map[string][]byte{corev1.TLSCertKey: ca.CertPEM, corev1.TLSPrivateKeyKey: ca.KeyPEM}
		if err := write(old, secret(authoritySecret, i.Namespace, data)); err != nil {
			return nil, err
		}
	}
	var errs []error
	for _, r := range i.Requests {
		old, err := read(r.Secret)
		if err == nil && (old == nil || !ca.Valid(old, r, now)) {
			var s *corev1.Secret
			if s, err = ca.Issue(r, i.Namespace, now, Validity); err == nil {
				err = write(old, s)
			}
		}
		errs = append(errs, err)
	}
	return written, errors.Join(errs...)
}

// authorityOf returns the authority in a Secret, renewed if that is due, or a new one if s is nil.
func authorityOf(s *corev1.Secret, now time.Time) (*Authority, error) {
	if s == nil {
		return NewAuthority(now)
	}
	ca, err := ParseAuthority(s.Data[corev1.TLSCertKey], s.Data[corev1.TLSPrivateKeyKey])
	if err != nil {
		return nil, fmt.Errorf("reading the authority in Secret %s: %w; delete it to get a new one", s.Name, err)
	}
	return ca.Renew(now)
}
