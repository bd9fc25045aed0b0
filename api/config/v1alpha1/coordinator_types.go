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
	// Register makes the coordinator write the MutatingWebhookConfiguration drover-watchgroup, and keep it current. The chart sets it, and
	// grants the right. Without it, an administrator applies the output of `drover-coordinator webhook`.
	Register bool `json:"register,omitempty"`
	// CAFile is the authority of the certificate, for Register. If the file is missing, or cert-manager injects an authority, the
	// registered one stays.
	CAFile string `json:"caFile,omitempty"`
	// Address is the host:port at which the API server reaches a coordinator outside of the cluster, for Register. By default, it calls
	// the Service drover-coordinator.
	Address string `json:"address,omitempty"`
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
