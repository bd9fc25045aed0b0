package v1alpha1

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// CapacityRequestPhase is Pending, then Acknowledged.
//
// +kubebuilder:validation:Enum=Pending;Acknowledged
type CapacityRequestPhase string

const (
	// CapacityRequestPending: the autoscaler has received no demand report with the request yet. An empty phase means the same.
	CapacityRequestPending CapacityRequestPhase = "Pending"
	// CapacityRequestAcknowledged: the autoscaler has received a demand report with the request.
	CapacityRequestAcknowledged CapacityRequestPhase = "Acknowledged"
)

// CapacityRequestSpec describes the resources that one pod needs of a node.
type CapacityRequestSpec struct {
	// Requirements are ANDed requirements on node labels.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Requirements []NodeSelectorRequirement `json:"requirements,omitempty"`

	// Alternatives are more sets of ANDed requirements. A node has to meet Requirements or one of them. Their order does not matter.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Alternatives []RequirementSet `json:"alternatives,omitempty"`

	// OrderedTerms are the terms of the pod's required node affinity in their order, if it has several. A new node meets the first one that
	// is in stock, at any price.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	OrderedTerms []RequirementSet `json:"orderedTerms,omitempty"`

	// Preferences are sets of ANDed requirements: the terms of the pod's preferred node affinity with the highest weight. A node that meets one
	// of them is preferred if it costs little more. A preference for on-demand nodes counts at any price.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Preferences []RequirementSet `json:"preferences,omitempty"`

	// LighterPreferences are the other terms of the pod's preferred node affinity. A term counts more than all lighter ones together.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	LighterPreferences []Preference `json:"lighterPreferences,omitempty"`

	// Resources that the pod requests.
	// +optional
	Resources ResourceRequests `json:"resources,omitempty"`

	// Priority is the value of the pod's PriorityClass.
	// +optional
	Priority int32 `json:"priority,omitempty"`

	// TopologySpread has the pod's topologySpreadConstraints, and its preferred anti-affinity to pods like itself.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	TopologySpread []TopologySpread `json:"topologySpread,omitempty"`

	// Tolerations are the pod's tolerations. Nodes with taints are launched only for pods that tolerate them.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	// +kubebuilder:validation:XValidation:rule="self.all(t, !has(t.operator) || t.operator in ['', 'Exists', 'Equal', 'Lt', 'Gt'])",message="operator must be Exists, Equal, Lt or Gt"
	// +kubebuilder:validation:XValidation:rule="self.all(t, !has(t.effect) || t.effect in ['', 'NoSchedule', 'PreferNoSchedule', 'NoExecute'])",message="effect must be NoSchedule, PreferNoSchedule, NoExecute or empty"
	// +kubebuilder:validation:XValidation:rule="self.all(t, has(t.key) && size(t.key) > 0 ? size(t.key) <= 317 : has(t.operator) && t.operator == 'Exists')",message="key must have 1 to 317 characters, or operator must be Exists"
	// +kubebuilder:validation:XValidation:rule="self.all(t, !has(t.value) || size(t.value) <= 63)",message="value must not be longer than 63 characters"
	Tolerations []corev1.Toleration `json:"tolerations,omitempty"`

	// AntiAffinity is the pod's required anti-affinity to pods like itself.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=8
	AntiAffinity []AntiAffinity `json:"antiAffinity,omitempty"`

	// Group is set for pods that have to start together, or to share a topology domain.
	// +optional
	Group *Group `json:"group,omitempty"`

	// Joins is the pod's required affinity to other pods: the domain of each term has to have a pod of its set.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Joins []PodTerm `json:"joins,omitempty"`

	// Avoids is the pod's required anti-affinity to other pods: the domain of each term must have no pod of its set.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Avoids []PodTerm `json:"avoids,omitempty"`

	// Exclusions are the new nodes that the scheduler rejects for a constraint that the other fields do not express. They are not launched for the pod.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Exclusions []Exclusion `json:"exclusions,omitempty"`

	// Devices are the pod's ResourceClaims.
	// +optional
	Devices *DeviceClaims `json:"devices,omitempty"`

	// PreemptAfter is set by drover-scheduler if the pod waits for a new node instead of preempting pods that would lose work. The pod
	// preempts them after this time, or as soon as the request has the condition LaunchRefused.
	// +optional
	PreemptAfter *metav1.Time `json:"preemptAfter,omitempty"`

	// SlowOfferings are the names of offerings that start too slowly for a pod that waits for a new node. They count as one more exclusion,
	// as far as the limits on a request's size allow. The manager removes them at the time preemptAfter, and ignores them without it.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=1024
	// +kubebuilder:validation:items:MaxLength=63
	SlowOfferings []string `json:"slowOfferings,omitempty"`
}

// DeviceClaims describes the ResourceClaims of a pod.
type DeviceClaims struct {
	// Claims is a JSON list with spec.devices of each claim, without the configuration. It is text, so that no client parses its
	// quantities when it lists requests. It is empty if the claims are too large.
	// +optional
	// +kubebuilder:validation:MaxLength=32768
	Claims string `json:"claims,omitempty"`

	// Counts is the part of resources.requests that counts the claims' devices by class. It is used for nodes whose devices are unknown.
	// +optional
	// +kubebuilder:validation:MaxProperties=15
	Counts map[corev1.ResourceName]int64 `json:"counts,omitempty"`

	// Selective is true if the claims have selectors or request a capacity. Counts then does not show whether a node serves them.
	// +optional
	Selective bool `json:"selective,omitempty"`
}

// Exclusion describes new nodes that the scheduler's filters reject.
type Exclusion struct {
	// Offerings are the names of the nodes' offerings. Without any, it applies to all offerings.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=1024
	// +kubebuilder:validation:items:MaxLength=63
	Offerings []string `json:"offerings,omitempty"`

	// Requirements are ANDed. They select the nodes by their labels, such as the zone.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Requirements []NodeSelectorRequirement `json:"requirements,omitempty"`
}

// NodeSelectorRequirement is a requirement on a node label.
//
// +kubebuilder:validation:XValidation:rule="self.operator in ['In','NotIn'] ? has(self.values) && size(self.values) > 0 : true",message="values must not be empty when operator is In or NotIn"
// +kubebuilder:validation:XValidation:rule="self.operator in ['Exists','DoesNotExist'] ? !has(self.values) || size(self.values) == 0 : true",message="values must be empty when operator is Exists or DoesNotExist"
// +kubebuilder:validation:XValidation:rule="self.operator in ['Gt','Lt'] ? has(self.values) && size(self.values) == 1 && self.values[0].matches('^-?[0-9]+$') : true",message="values must hold exactly one integer when operator is Gt or Lt"
type NodeSelectorRequirement struct {
	// Key is the label key.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	Key string `json:"key"`

	// Operator is one of In, NotIn, Exists, DoesNotExist, Gt, Lt.
	// +kubebuilder:validation:Enum=In;NotIn;Exists;DoesNotExist;Gt;Lt
	Operator corev1.NodeSelectorOperator `json:"operator"`

	// Values that the operator compares with the label's value.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=256
	// +kubebuilder:validation:items:MaxLength=63
	Values []string `json:"values,omitempty"`
}

// RequirementSet is a set of ANDed requirements.
type RequirementSet struct {
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Requirements []NodeSelectorRequirement `json:"requirements"`
}

// Preference is a term of a preferred node affinity.
type Preference struct {
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100
	Weight int32 `json:"weight"`

	// Requirements are ANDed.
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=64
	Requirements []NodeSelectorRequirement `json:"requirements"`
}

// ResourceRequests holds the requests of a pod.
type ResourceRequests struct {
	// Requests maps a resource name to a positive quantity.
	// +optional
	Requests ResourceList `json:"requests,omitempty"`
}

// TopologySpread spreads a set of pods over the domains of a topology key.
type TopologySpread struct {
	// TopologyKey is the node label whose values are the domains.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	TopologyKey string `json:"topologyKey"`

	// MaxSkew is the largest allowed difference between the numbers of pods in two domains.
	// +kubebuilder:validation:Minimum=1
	MaxSkew int32 `json:"maxSkew"`

	// WhenUnsatisfiable is DoNotSchedule or ScheduleAnyway.
	// +kubebuilder:validation:Enum=DoNotSchedule;ScheduleAnyway
	WhenUnsatisfiable corev1.UnsatisfiableConstraintAction `json:"whenUnsatisfiable"`

	// MinDomains is the pod's minDomains: with fewer domains, the smallest number of pods in a domain counts as 0.
	// +optional
	// +kubebuilder:validation:Minimum=1
	MinDomains *int32 `json:"minDomains,omitempty"`

	// HonorTaints is true for nodeTaintsPolicy Honor: nodes whose taints the pod does not tolerate do not count.
	// +optional
	HonorTaints bool `json:"honorTaints,omitempty"`

	// IgnoreAffinity is true if nodes count even if they do not meet the requirements, as for nodeAffinityPolicy Ignore.
	// +optional
	IgnoreAffinity bool `json:"ignoreAffinity,omitempty"`

	// Set identifies the pods that are counted: a hash of namespace and selector. Without it, these are the pods with the same request.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Set string `json:"set,omitempty"`
}

// AntiAffinity allows one pod of a set in each domain.
type AntiAffinity struct {
	// TopologyKey is the node label whose values are the domains.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	TopologyKey string `json:"topologyKey"`

	// Set identifies the pods that exclude each other: a hash of namespace and selector, or a host port.
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Set string `json:"set,omitempty"`
}

// PodTerm is a term of affinity or anti-affinity to a set of other pods.
type PodTerm struct {
	// TopologyKey is the node label whose values are the domains.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	TopologyKey string `json:"topologyKey"`

	// Set identifies the pods that the term selects: a hash of namespaces and selector.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Set string `json:"set"`
}

// Group is a set of pods that have to start together, to share a topology domain, or both.
type Group struct {
	// Name is <namespace>/<name> with the request's namespace. Other names get this namespace as a prefix.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	Name string `json:"name"`

	// MinCount is how many pods have to start together. 0 means that any number may start.
	// +optional
	// +kubebuilder:validation:Minimum=0
	MinCount int32 `json:"minCount,omitempty"`

	// TopologyKey is a node label. If it is set, all pods have to run in one of its domains.
	// +optional
	// +kubebuilder:validation:MaxLength=317
	TopologyKey string `json:"topologyKey,omitempty"`
}

// CapacityRequestStatus is set by the manager.
//
// +kubebuilder:validation:XValidation:rule="!has(oldSelf.phase) || has(self.phase)",message="phase only moves forward: it cannot be removed"
type CapacityRequestStatus struct {
	// Phase is Pending or Acknowledged.
	// +optional
	// +kubebuilder:validation:XValidation:rule="!(oldSelf == 'Acknowledged' && self == 'Pending')",message="phase only moves forward: Acknowledged cannot become Pending"
	Phase CapacityRequestPhase `json:"phase,omitempty"`

	// The pointer keeps the status comparable in Go.

	// Conditions has the condition Accepted, with the status False, while the autoscaler does not accept the cluster's demand.
	// A request with spec.preemptAfter gets the condition LaunchRefused if the autoscaler launches no node for it.
	// +optional
	// +listType=map
	// +listMapKey=type
	// +kubebuilder:validation:MaxItems=8
	Conditions *[]metav1.Condition `json:"conditions,omitempty"`
}

// Types of a CapacityRequest's conditions.
const (
	ConditionAccepted      = "Accepted"
	ConditionLaunchRefused = "LaunchRefused"
)

// CapacityRequest requests resources for one pod, which owns it: the request is deleted with the pod. A request without a pod keeps its capacity
// until it is deleted.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:shortName=cr,categories=fleet
// +kubebuilder:selectablefield:JSONPath=`.spec.preemptAfter`
// +kubebuilder:printcolumn:name="Phase",type=string,JSONPath=`.status.phase`
// +kubebuilder:printcolumn:name="GPU",type=string,JSONPath=`.spec.resources.requests.nvidia\.com/gpu`
// +kubebuilder:printcolumn:name="Priority",type=integer,JSONPath=`.spec.priority`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="CPU",type=string,priority=1,JSONPath=`.spec.resources.requests.cpu`
// +kubebuilder:printcolumn:name="Memory",type=string,priority=1,JSONPath=`.spec.resources.requests.memory`
// +kubebuilder:printcolumn:name="Group",type=string,priority=1,JSONPath=`.spec.group.name`
// +kubebuilder:printcolumn:name="Pod",type=string,priority=1,JSONPath=`.metadata.ownerReferences[?(@.kind=="Pod")].name`
type CapacityRequest struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// +kubebuilder:validation:Required
	Spec   CapacityRequestSpec   `json:"spec"`
	Status CapacityRequestStatus `json:"status,omitempty"`
}

// CapacityRequestList is a list of CapacityRequests.
//
// +kubebuilder:object:root=true
type CapacityRequestList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []CapacityRequest `json:"items"`
}
