package v1alpha1

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// CapacityCheckMode selects the condition for admission.
//
// +kubebuilder:validation:Enum=Hint;Provision
type CapacityCheckMode string

const (
	// CapacityCheckHint admits a workload when Ready nodes have room for it, or AvailableCapacity has enough nodes. If that is not certain,
	// as with an unknown stock, it works like CapacityCheckProvision.
	CapacityCheckHint CapacityCheckMode = "Hint"
	// CapacityCheckProvision creates CapacityRequests, and admits the workload when the nodes are Ready.
	CapacityCheckProvision CapacityCheckMode = "Provision"
)

// AtomicProvisioningPolicy selects what happens to a gang if no offering supports atomic provisioning.
//
// +kubebuilder:validation:Enum=Wait;Reject;Waive
type AtomicProvisioningPolicy string

const (
	// AtomicWait launches the nodes first, and keeps the gang waiting until all are Ready.
	AtomicWait AtomicProvisioningPolicy = "Wait"
	// AtomicReject deactivates the workload.
	AtomicReject AtomicProvisioningPolicy = "Reject"
	// AtomicWaive treats a gang like any other workload.
	AtomicWaive AtomicProvisioningPolicy = "Waive"
)

// Defaults of CapacityCheckConfigSpec.
const (
	DefaultCheckStaleAfter     = 3 * time.Minute
	DefaultCheckPeriod         = 40 * time.Second
	DefaultCheckTimeout        = 10 * time.Minute
	DefaultCheckPromiseTimeout = 15 * time.Minute
	DefaultCheckLaunchTimeout  = 10 * time.Minute
	DefaultCheckCollectAfter   = 5 * time.Minute
	DefaultCheckBackoffBase    = time.Minute
	DefaultCheckBackoffMax     = 30 * time.Minute
)

// CapacityCheckConfigSpec holds the parameters of an AdmissionCheck of the controller fleet.lucy.sh/available-capacity.
//
// +kubebuilder:validation:XValidation:rule="!has(self.backoffBase) || !has(self.backoffMax) || duration(self.backoffMax) >= duration(self.backoffBase)",message="backoffMax must not be below backoffBase"
type CapacityCheckConfigSpec struct {
	// Mode is Hint, which admits a workload when free capacity or stock for it is certain, or Provision, which launches its nodes first.
	// +optional
	// +kubebuilder:default=Hint
	Mode CapacityCheckMode `json:"mode,omitempty"`

	// MinAvailability is the lowest spec.availability with which an AvailableCapacity is used. It cannot be None.
	// +optional
	// +kubebuilder:validation:XValidation:rule="self != 'None'",message="must be High, Medium or Low"
	// +kubebuilder:default=Medium
	MinAvailability Availability `json:"minAvailability,omitempty"`

	// AtomicProvisioning is the policy for gangs on offerings without supportsAtomicProvisioning.
	// +optional
	// +kubebuilder:default=Wait
	AtomicProvisioning AtomicProvisioningPolicy `json:"atomicProvisioning,omitempty"`

	// StaleAfter is the age at which an AvailableCapacity is stale, and its stock does not count. The manager updates its observedTime every 30 seconds.
	// +optional
	// +kubebuilder:default="3m"
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s')",message="must be at least 1s"
	StaleAfter *metav1.Duration `json:"staleAfter,omitempty"`

	// CheckPeriod is how often a waiting workload is checked without a change.
	// +optional
	// +kubebuilder:default="40s"
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s')",message="must be at least 1s"
	CheckPeriod *metav1.Duration `json:"checkPeriod,omitempty"`

	// Timeout is how long a waiting workload may hold quota. After it the quota is released, and the workload is requeued after a back-off.
	// 0s releases the quota at once.
	// +optional
	// +kubebuilder:default="10m"
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s')",message="must not be negative"
	Timeout *metav1.Duration `json:"timeout,omitempty"`

	// LaunchTimeout is how long a workload waits for nodes that are launched for it. After it the nodes are returned, and the workload releases
	// its quota.
	// +optional
	// +kubebuilder:default="10m"
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s')",message="must be at least 1s"
	LaunchTimeout *metav1.Duration `json:"launchTimeout,omitempty"`

	// CollectAfter is how long a gang waits before it keeps the machines that become free from later workloads.
	// +optional
	// +kubebuilder:default="5m"
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s')",message="must not be negative"
	CollectAfter *metav1.Duration `json:"collectAfter,omitempty"`

	// PromiseTimeout is how long capacity is reserved for an admitted workload whose nodes do not register.
	// +optional
	// +kubebuilder:default="15m"
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s')",message="must be at least 1s"
	PromiseTimeout *metav1.Duration `json:"promiseTimeout,omitempty"`

	// BackoffBase is the first back-off of a workload that has released its quota. It doubles with every retry, and has a jitter of up to 20%.
	// +optional
	// +kubebuilder:default="1m"
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s')",message="must be at least 1s"
	BackoffBase *metav1.Duration `json:"backoffBase,omitempty"`

	// BackoffMax is the longest back-off.
	// +optional
	// +kubebuilder:default="30m"
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s')",message="must be at least 1s"
	BackoffMax *metav1.Duration `json:"backoffMax,omitempty"`
}

// WithDefaults returns the spec with the same defaults as in the CustomResourceDefinition, for AdmissionChecks without parameters.
func (s CapacityCheckConfigSpec) WithDefaults() CapacityCheckConfigSpec {
	fill := func(d **metav1.Duration, fallback time.Duration) {
		if *d == nil {
			*d = &metav1.Duration{Duration: fallback}
		}
	}
	if s.Mode == "" {
		s.Mode = CapacityCheckHint
	}
	if s.MinAvailability == "" {
		s.MinAvailability = AvailabilityMedium
	}
	if s.AtomicProvisioning == "" {
		s.AtomicProvisioning = AtomicWait
	}
	fill(&s.StaleAfter, DefaultCheckStaleAfter)
	fill(&s.CheckPeriod, DefaultCheckPeriod)
	fill(&s.Timeout, DefaultCheckTimeout)
	fill(&s.PromiseTimeout, DefaultCheckPromiseTimeout)
	fill(&s.LaunchTimeout, DefaultCheckLaunchTimeout)
	fill(&s.CollectAfter, DefaultCheckCollectAfter)
	fill(&s.BackoffBase, DefaultCheckBackoffBase)
	fill(&s.BackoffMax, DefaultCheckBackoffMax)
	return s
}

// CapacityCheckConfig has the parameters of an AdmissionCheck of Kueue. It is cluster-scoped because the AdmissionCheck's reference to it has no
// namespace.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster,shortName=ccc,categories=fleet
// +kubebuilder:printcolumn:name="Mode",type=string,JSONPath=`.spec.mode`
// +kubebuilder:printcolumn:name="Min Availability",type=string,JSONPath=`.spec.minAvailability`
// +kubebuilder:printcolumn:name="Timeout",type=string,JSONPath=`.spec.timeout`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type CapacityCheckConfig struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// +optional
	// +kubebuilder:default={}
	Spec CapacityCheckConfigSpec `json:"spec,omitempty"`
}

// CapacityCheckConfigList is a list of CapacityCheckConfigs.
//
// +kubebuilder:object:root=true
type CapacityCheckConfigList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []CapacityCheckConfig `json:"items"`
}
