package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Availability is the confidence that AvailableCount nodes can be provisioned.
//
// +kubebuilder:validation:Enum=High;Medium;Low;None
type Availability string

// Confidence levels, best first.
const (
	AvailabilityHigh   Availability = "High"
	AvailabilityMedium Availability = "Medium"
	AvailabilityLow    Availability = "Low"
	AvailabilityNone   Availability = "None"
)

// Stock says what AvailableCount means.
//
// +kubebuilder:validation:Enum=Exact;Rounded;Unknown
type Stock string

const (
	// StockExact is the number of machines that are left.
	StockExact Stock = "Exact"
	// StockRounded may be rounded down, so that it tells little about other clusters.
	StockRounded Stock = "Rounded"
	// StockUnknown is only a limit: a launch shows whether there are machines.
	StockUnknown Stock = "Unknown"
)

// AvailableCapacitySpec describes nodes that could be provisioned. It is an estimate, not a reservation.
type AvailableCapacitySpec struct {
	// Requirements that the nodes' labels will meet.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Requirements []NodeSelectorRequirement `json:"requirements,omitempty"`

	// OptionalLabels are labels that a node may lack. Their Requirements apply to the nodes that have them.
	// +optional
	// +listType=atomic
	OptionalLabels []string `json:"optionalLabels,omitempty"`

	// Summarizes is set if the object is a summary of so many offerings of a large catalogue. It then has the most of each resource, the lowest
	// cost, and the taints that all have. So a pod that does not fit the summary fits none of them, but one that fits it may fit none either.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Summarizes int32 `json:"summarizes,omitempty"`

	// Resources are the allocatable resources of one node, including those that DaemonSets will use.
	Resources ResourceList `json:"resources"`

	// AvailableCount is the number of nodes that the stock and the limits of the cluster leave.
	// +kubebuilder:validation:Minimum=0
	AvailableCount int32 `json:"availableCount"`

	// Limits are the limits of the cluster that count any of these nodes, the tightest first.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Limits []OfferingLimit `json:"limits,omitempty"`

	// Stock says what AvailableCount means. Default: Exact.
	// +optional
	Stock Stock `json:"stock,omitempty"`

	// Availability is the confidence in AvailableCount.
	Availability Availability `json:"availability"`

	// Cost of one node for one hour, in the fleet's currency.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Cost float64 `json:"cost,omitempty"`

	// SupportsAtomicProvisioning is true if several nodes can be provisioned all together or not at all.
	// +optional
	SupportsAtomicProvisioning bool `json:"supportsAtomicProvisioning,omitempty"`

	// DryRun is true if the autoscaler launches no nodes, whatever the stock: it has policy.dryRun, or no provider.
	// +optional
	DryRun bool `json:"dryRun,omitempty"`

	// EstimatedProvisioningTime is the time from the launch of a node until it is Ready.
	// +optional
	EstimatedProvisioningTime *metav1.Duration `json:"estimatedProvisioningTime,omitempty"`

	// NodeTemplate has labels and taints of the nodes that Requirements do not contain.
	// +optional
	NodeTemplate NodeTemplate `json:"nodeTemplate,omitempty"`
	// Position says which launches have lowered AvailableCount: the launches of all UpcomingNodes up to this position. It advances with each launch
	// of the offering in this cluster, and not with every message. Without it, a count is taken to include a launch after five seconds.
	// +optional
	Position *FeedPosition `json:"position,omitempty"`
	// NamesHash identifies the list of offerings at Position, so that a reader can see whether it has all of their objects. It has the first
	// 16 hexadecimal digits of the SHA-256 of their sorted names, joined by commas.
	// +optional
	// +kubebuilder:validation:MaxLength=64
	NamesHash string `json:"namesHash,omitempty"`
}

// MaxOfferingLimits is the most Limits that an AvailableCapacity has.
const MaxOfferingLimits = 16

// OfferingLimit is a limit of the autoscaler's policy, of a NodePool or of a CapacityQuota.
type OfferingLimit struct {
	// Name describes the limit. All AvailableCapacity with this name share what is left.
	Name string `json:"name"`
	// Resource is the resource that the limit counts, with CPUs in thousandths. It is empty if the limit counts machines or cost.
	// +optional
	Resource corev1.ResourceName `json:"resource,omitempty"`
	// Left is how much more may be launched.
	// +kubebuilder:validation:Minimum=0
	Left float64 `json:"left"`
	// PerNode is how much of it one node uses at least, unless the node is exempt.
	// +kubebuilder:validation:Minimum=0
	PerNode float64 `json:"perNode"`
	// Exempt is how many nodes at most can be launched where the limit does not apply, for example in another zone.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Exempt int32 `json:"exempt,omitempty"`
	// Varies is true if the nodes do not all use the same amount. Then only a launch shows how much they use.
	// +optional
	Varies bool `json:"varies,omitempty"`
}

// NodeTemplate has the fields of a node that the scheduler evaluates.
type NodeTemplate struct {
	// Labels are labels that each new node has.
	// +optional
	Labels map[string]string `json:"labels,omitempty"`
	// Taints are the taints of each new node.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Taints []corev1.Taint `json:"taints,omitempty"`
	// Devices is the list `devices` of an offerings file, as JSON, compressed with gzip. It is not set if the devices are unknown.
	// A summary has the largest list of its offerings.
	// +optional
	Devices []byte `json:"devices,omitempty"`
}

// AvailableCapacityStatus has the age of the estimate.
type AvailableCapacityStatus struct {
	// ObservedTime is when the autoscaler last confirmed the estimate.
	// +optional
	ObservedTime *metav1.Time `json:"observedTime,omitempty"`
	// Terminating is how many machines of this cluster were on their way back to the stock at ObservedTime, in all offerings.
	// +optional
	// +kubebuilder:validation:Minimum=0
	Terminating *int32 `json:"terminating,omitempty"`
}

// AvailableCapacity is an eventually consistent estimate of the nodes that could be provisioned. The admission check for Kueue uses it.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:path=availablecapacities,singular=availablecapacity,shortName=ac,categories=fleet
// +kubebuilder:printcolumn:name="Instance Type",type=string,JSONPath=`.spec.requirements[?(@.key=="node.kubernetes.io/instance-type")].values[0]`
// +kubebuilder:printcolumn:name="Available",type=integer,JSONPath=`.spec.availableCount`
// +kubebuilder:printcolumn:name="Cost",type=number,JSONPath=`.spec.cost`
// +kubebuilder:printcolumn:name="Availability",type=string,JSONPath=`.spec.availability`
// +kubebuilder:printcolumn:name="Stock",type=string,JSONPath=`.spec.stock`
// +kubebuilder:printcolumn:name="Atomic",type=boolean,priority=1,JSONPath=`.spec.supportsAtomicProvisioning`
// +kubebuilder:printcolumn:name="ETA",type=string,priority=1,JSONPath=`.spec.estimatedProvisioningTime`
type AvailableCapacity struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// +kubebuilder:validation:Required
	Spec   AvailableCapacitySpec   `json:"spec"`
	Status AvailableCapacityStatus `json:"status,omitempty"`
}

// AvailableCapacityList is a list of AvailableCapacity objects.
//
// +kubebuilder:object:root=true
type AvailableCapacityList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []AvailableCapacity `json:"items"`
}
