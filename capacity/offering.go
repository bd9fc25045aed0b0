package capacity

import (
	"time"

	corev1 "k8s.io/api/core/v1"
)

// Offering is a kind of node that a provider can launch, such as an instance type.
type Offering struct {
	// Name is a DNS label, unique in the fleet.
	Name string
	// Labels of every node of the offering, including the instance type.
	Labels map[string]string
	// Allocatable resources of a node before DaemonSets are subtracted, including "pods" if their number is limited.
	Allocatable Resources
	Taints      []corev1.Taint
	// Cost of a node per hour.
	Cost float64
	// Domains in which nodes can be launched, each with its own stock.
	Domains []Domain
	// Atomic: several nodes are launched all together or not at all.
	Atomic bool
	// Spot: the provider may end a node at any time, and usually ends many nodes of a pool together. The price of running nodes changes.
	Spot bool
	// SkipsSoldOut: a domain has no stock only if the provider would not launch there anyway. So a launch may offer it among others.
	SkipsSoldOut bool
	// NeedsCheaperTypes: one spot node replaces another only if 15 Interchangeable offerings are cheaper. Without this field, the rule applies
	// only if so many hold the pods.
	NeedsCheaperTypes bool
	// ProvisioningTime is the usual time from launch to Ready.
	ProvisioningTime time.Duration

	// Weight: an offering is launched only for pods that get no node from an offering with a higher weight.
	Weight int32
	// Specialization is 0 for ordinary nodes, and higher for those with special hardware. Whatever it costs, an offering is launched only for
	// pods that get no node from a less specialized one of its weight. That does not apply to prepaid offerings.
	Specialization int32
	// Capacity has the resources of a node before the system's share is subtracted, for limits that count them. Default: Allocatable.
	Capacity Resources
	// Choices are labels whose value is chosen at the launch, for the pods that select it. A value has to meet all requirements with its key.
	// Labels has the value that a node gets if no pod asks for another one.
	Choices []Requirement
	// Interchangeable is the same for offerings that the provider can launch in place of each other. For spot offerings it can also
	// choose the domain. Empty: there are none.
	Interchangeable string
	// MinValues is how many different values of a label a launch and its alternatives should have, by key.
	MinValues map[string]int32
}

// Domain is where nodes of an offering can be launched: a zone, or a rack in a zone.
type Domain struct {
	// Name is unique within the offering.
	Name string
	// Labels of nodes in the domain besides those of the offering.
	Labels map[string]string
	// Available is how many more nodes can be launched, besides the existing machines and those on their way.
	Available int32
	// Cost of a node per hour in this domain. 0: that of the offering.
	Cost float64
}
