package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// CoordinatorConfiguration configures cmd/coordinator.
//
// +kubebuilder:object:root=true
type CoordinatorConfiguration struct {
	metav1.TypeMeta `json:",inline"`
	ComponentConfig `json:",inline"`

	Webhook  LabelWebhookConfig `json:"webhook,omitempty"`
	Backfill BackfillConfig     `json:"backfill,omitempty"`
}

// LabelWebhookConfig configures the webhook that labels new objects. All replicas serve it.
type LabelWebhookConfig struct {
	// Enabled turns it on. Without it, the backfill labels new objects shortly after their creation. Default true.
	Enabled *bool `json:"enabled,omitempty"`
	// BindAddress is host:port. Default :9443.
	BindAddress string `json:"bindAddress,omitempty"`
	// CertFile and KeyFile are in the same directory, and reloaded when they change. Defaults /etc/drover-tls/tls.crt and
	// /etc/drover-tls/tls.key.
	CertFile string `json:"certFile,omitempty"`
	KeyFile  string `json:"keyFile,omitempty"`
	// CAFile is the authority of the certificate, which stored files may name. The coordinator does not write it into the
	// MutatingWebhookConfiguration: it logs the command that does, and the condition LabelledLate of a WatchGroup says when that is needed.
	CAFile string `json:"caFile,omitempty"`
}

// BackfillConfig configures the backfill, which labels objects that the webhook has not labelled.
type BackfillConfig struct {
	// Enabled turns it on. Default true.
	Enabled *bool `json:"enabled,omitempty"`
	// QPS and Burst limit its writes. Defaults 100 and 200.
	QPS   float64 `json:"qps,omitempty"`
	Burst int32   `json:"burst,omitempty"`
	// AuditPeriod is how often the labels of all objects are checked. Default 1h.
	AuditPeriod *metav1.Duration `json:"auditPeriod,omitempty"`
}
