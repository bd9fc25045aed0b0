package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ComponentConfig has the fields that the manager and the coordinator share.
type ComponentConfig struct {
	// Namespace of the Lease for leader election, and of the AvailableCapacity and UpcomingNodes that the manager writes. Default fleet-system.
	Namespace      string               `json:"namespace,omitempty"`
	LeaderElection LeaderElectionConfig `json:"leaderElection,omitempty"`

	// MetricsBindAddress and HealthProbeBindAddress are host:port; "0" turns a server off. Defaults :8443 and :8081. Metrics are served with
	// TLS, to clients that the API server authorizes.
	MetricsBindAddress     string `json:"metricsBindAddress,omitempty"`
	HealthProbeBindAddress string `json:"healthProbeBindAddress,omitempty"`
	// MetricsInsecure serves metrics without TLS and without authentication.
	MetricsInsecure bool `json:"metricsInsecure,omitempty"`
	// EnableProfiling serves Go's profiles under /debug/pprof/, at the address of the metrics and with the same protection.
	EnableProfiling bool `json:"enableProfiling,omitempty"`
}

// LeaderElectionConfig configures leader election by a Lease.
type LeaderElectionConfig struct {
	// LeaderElect turns it on. Default true.
	LeaderElect   *bool            `json:"leaderElect,omitempty"`
	LeaseDuration *metav1.Duration `json:"leaseDuration,omitempty"` // default 15s
	RenewDeadline *metav1.Duration `json:"renewDeadline,omitempty"` // default 10s
	RetryPeriod   *metav1.Duration `json:"retryPeriod,omitempty"`   // default 2s
}

// TracingConfig configures OpenTelemetry traces. It has the fields of `tracing` in the configurations of kube-apiserver and kubelet.
type TracingConfig struct {
	// Endpoint is the host:port of a collector that takes OTLP over gRPC without TLS. Default localhost:4317.
	Endpoint *string `json:"endpoint,omitempty"`
	// SamplingRatePerMillion is how many of a million new traces are recorded. Default 0. Traces that another program has started are always
	// continued.
	SamplingRatePerMillion *int32 `json:"samplingRatePerMillion,omitempty"`
}

// ClientTLS secures the connection to a gRPC server. The files are reloaded when they change.
type ClientTLS struct {
	// Insecure sends plain text, and only to a loopback address or a Unix socket. Excludes every other field.
	Insecure bool `json:"insecure,omitempty"`
	// CAFile has the authorities of the server's certificate. Default: those of the system.
	CAFile string `json:"caFile,omitempty"`
	// CertFile and KeyFile have the client's certificate, for mutual TLS. Set both or neither.
	CertFile string `json:"certFile,omitempty"`
	KeyFile  string `json:"keyFile,omitempty"`
	// ServerName is the name in the server's certificate. Default: the host of the address.
	ServerName string `json:"serverName,omitempty"`
}

// ServerTLS secures a gRPC server by mutual TLS. The files are reloaded when they change.
type ServerTLS struct {
	// Insecure serves plain text and lets any caller act as any cluster. The server must listen on a loopback address. Excludes every other field.
	Insecure bool `json:"insecure,omitempty"`
	// CertFile and KeyFile have the server's certificate. Required.
	CertFile string `json:"certFile,omitempty"`
	KeyFile  string `json:"keyFile,omitempty"`
	// ClientCAFile has the authority of the clients' certificates. A client can only act as the cluster in its certificate's URI
	// SAN spiffe://<trustDomain>/cluster/<cluster id>. Required.
	ClientCAFile string `json:"clientCAFile,omitempty"`
	// TrustDomain of the clients' certificates. Default drover.
	TrustDomain string `json:"trustDomain,omitempty"`
}
