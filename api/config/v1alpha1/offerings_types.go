package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// OfferingList lists the kinds of nodes that the providers kwok, karpenter and clusterapi can launch.
//
// +kubebuilder:object:root=true
type OfferingList struct {
	metav1.TypeMeta `json:",inline"`

	Offerings []Offering `json:"offerings"`
}

// Offering is a kind of node.
type Offering struct {
	// Name is a DNS label.
	Name string `json:"name"`
	// InstanceType becomes the label node.kubernetes.io/instance-type. Default: Name.
	InstanceType string            `json:"instanceType,omitempty"`
	Labels       map[string]string `json:"labels,omitempty"`
	// Allocatable resources of one node. "pods" defaults to 110.
	Allocatable map[string]string `json:"allocatable"`
	Taints      []corev1.Taint    `json:"taints,omitempty"`
	// Cost of one node for one hour.
	Cost float64 `json:"cost"`
	// Prepaid machines are paid for whether they run or not, as in a reservation or a data centre. They are used before all others, and
	// count as free of charge. Their cost only chooses among them.
	Prepaid bool `json:"prepaid,omitempty"`
	// KeepIdleFor is how long a machine without pods stays, unless another cluster wants it. policy.consolidationDelay follows.
	// Default: without a limit if it is prepaid, and otherwise not at all.
	KeepIdleFor *metav1.Duration `json:"keepIdleFor,omitempty"`
	// EndsAt is when the provider ends all machines of the offering, such as 2027-03-01T11:00:00Z. They are drained before. Default: never.
	EndsAt *metav1.Time `json:"endsAt,omitempty"`
	// Atomic offerings can launch several nodes all together or not at all.
	Atomic bool `json:"atomic,omitempty"`
	// Availability is High (default), Medium, Low or None, as in AvailableCapacity.
	Availability string `json:"availability,omitempty"`
	// ProvisioningTime is how long a launch takes until the node is Ready. AvailableCapacity shows it.
	ProvisioningTime *metav1.Duration `json:"provisioningTime,omitempty"`
	// Template is the version of the nodes' image and configuration. Machines of another version are replaced, a few at a time.
	Template string `json:"template,omitempty"`
	// StockUnknown says that only a launch shows whether there are machines, as on a cloud. The stock of a domain is then a limit, if it has one.
	StockUnknown bool `json:"stockUnknown,omitempty"`
	// Clusters are the ids of the clusters that may use the offering, such as those of one region. Default: all.
	Clusters []string `json:"clusters,omitempty"`
	// Domains in which it can be launched.
	Domains []OfferingDomain `json:"domains"`
	// Devices that DRA drivers publish for one node. Default: they are learned from the first node.
	Devices []DevicePool `json:"devices,omitempty"`
}

// DevicePool is a template for the ResourceSlices of one pool.
type DevicePool struct {
	// Driver is the name of the DRA driver.
	Driver string `json:"driver"`
	// Count is how many such pools a node has, for example one for each GPU. Default: 1.
	Count int32 `json:"count,omitempty"`
	// Devices as in a ResourceSlice.
	Devices []resourcev1.Device `json:"devices"`
	// SharedCounters as in a ResourceSlice.
	SharedCounters []resourcev1.CounterSet `json:"sharedCounters,omitempty"`
}

// OfferingDomain is a zone, or a rack in a zone.
type OfferingDomain struct {
	// Name is unique within the offering.
	Name string `json:"name"`
	// Labels of the nodes in this domain. Default: the name is read as zone or zone/rack, and sets the labels of both.
	Labels map[string]string `json:"labels,omitempty"`
	// Stock is the total number of nodes in this domain, in use or not. With StockUnknown it is a limit, and the default is no limit.
	Stock int32 `json:"stock"`
	// HiddenStock simulates a cloud, in the provider kwok and in scenarios: launches fail while so many nodes exist in this domain, and the
	// autoscaler is not told the number. It requires StockUnknown. Default: launches do not fail.
	HiddenStock *int32 `json:"hiddenStock,omitempty"`
}
