package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// CapacityRequestArgs are the args of the scheduler plugin CapacityRequest, in pluginConfig of a KubeSchedulerConfiguration.
//
// +kubebuilder:object:root=true
type CapacityRequestArgs struct {
	metav1.TypeMeta `json:",inline"`

	// Namespaces of the pods for which requests are written. Default: all.
	Namespaces []string `json:"namespaces,omitempty"`
	// QPS and Burst limit writes of CapacityRequests. Defaults 200 and 400. While scheduling attempts fail, the limit is a quarter of QPS, so
	// that writes do not slow the scheduler down.
	QPS   float64 `json:"qps,omitempty"`
	Burst int32   `json:"burst,omitempty"`
	// Demand has no effect. Files of earlier releases have it.
	Demand string `json:"demand,omitempty"`
	// CapacityNamespace holds AvailableCapacity and UpcomingNode. Default fleet-system.
	CapacityNamespace string `json:"capacityNamespace,omitempty"`
	// TemplateFreshness is the age of status.observedTime at which an AvailableCapacity is stale. While one of them is stale, a request is
	// written even if none of them fits the pod. Without an observedTime it is never stale. Default 10m.
	TemplateFreshness *metav1.Duration `json:"templateFreshness,omitempty"`
	// PreferNewNodeFor is how long a pod waits for a new node instead of preempting a running Job or a member of a gang. It waits only if an
	// offering in stock starts within this time. With 0, no pod waits. Default 2m.
	PreferNewNodeFor *metav1.Duration `json:"preferNewNodeFor,omitempty"`
	// RewritePeriod is how often the plugin checks that the request of a pending pod exists, and writes it again if it was deleted. Default 10m.
	RewritePeriod *metav1.Duration `json:"rewritePeriod,omitempty"`
	// Events turns on the events of pods that no new node can help. Default true.
	Events *bool `json:"events,omitempty"`
	// ShutdownGracePeriod is how long queued requests are still written when the scheduler stops. Default 5s.
	ShutdownGracePeriod *metav1.Duration `json:"shutdownGracePeriod,omitempty"`
	// Tracing records traces of pods, from the failed scheduling attempt to the binding. Default: off.
	Tracing *TracingConfig `json:"tracing,omitempty"`
}
