package v1alpha1

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// HashFunction maps the hash key of an object to its shard.
//
// +kubebuilder:validation:Enum=CRC32
type HashFunction string

// HashCRC32 is CRC32 (IEEE) of the hash key modulo the number of shards.
const HashCRC32 HashFunction = "CRC32"

// AssignmentPolicy maps shards to members.
//
// +kubebuilder:validation:Enum=Balanced;ConsistentHash
type AssignmentPolicy string

const (
	// AssignmentBalanced gives each member an equal share, by weight, and moves as few shards as possible.
	AssignmentBalanced AssignmentPolicy = "Balanced"
	// AssignmentConsistentHash is the paper's ring.
	AssignmentConsistentHash AssignmentPolicy = "ConsistentHash"
)

// HandoffMode is how shards move to another member.
//
// +kubebuilder:validation:Enum=Exclusive;Eventual
type HandoffMode string

const (
	// HandoffExclusive: the new owner lists the objects, the old one finishes its reconciles, then the new one starts. So there is one
	// owner at any time.
	HandoffExclusive HandoffMode = "Exclusive"
	// HandoffEventual changes all slices at once. For a moment two members may reconcile the same object.
	HandoffEventual HandoffMode = "Eventual"
)

// OptInPolicy selects the objects of a resource that take part. Only these get a label, and are reconciled by the
// members.
type OptInPolicy string

const (
	// OptInAll selects every object.
	OptInAll OptInPolicy = "All"
	// OptInAnnotated selects objects with the annotation loadbalance.k8s.io/loadbalanced: "true" or a
	// loadbalance.k8s.io/hash-key, and objects whose controller owner takes part.
	OptInAnnotated OptInPolicy = "Annotated"
	// OptInOwned selects only objects whose controller owner takes part. The owner is an object of the group's resources,
	// and may itself be Owned.
	OptInOwned OptInPolicy = "Owned"
	// OptInNone selects no object. It is only valid in WatchGroupSpec.OptIn. In new groups, leave out the resources instead.
	OptInNone OptInPolicy = "None"
)

// SelectorMode is how members select the objects of their shards.
//
// +kubebuilder:validation:Enum=Labels;ShardRange
type SelectorMode string

const (
	// SelectorLabels selects by the label of the shard, which the coordinator puts on objects.
	SelectorLabels SelectorMode = "Labels"
	// SelectorShardRange selects by the API server's hash of the ShardKey. Objects are not labelled.
	SelectorShardRange SelectorMode = "ShardRange"
)

// ShardKey is the field that the API server hashes.
//
// +kubebuilder:validation:Enum=UID;Namespace
type ShardKey string

const (
	// ShardKeyUID is metadata.uid.
	ShardKeyUID ShardKey = "UID"
	// ShardKeyNamespace is metadata.namespace.
	ShardKeyNamespace ShardKey = "Namespace"
)

// Defaults of WatchGroupSpec.
const (
	DefaultVirtualNodes   = 1000
	DefaultLeaseDuration  = 15 * time.Second
	DefaultRenewDeadline  = 9 * time.Second
	DefaultRetryPeriod    = 2 * time.Second
	DefaultRequestTimeout = 5 * time.Second
	DefaultNewcomerGrace  = 10 * time.Second
)

// WatchGroupSpec has the resources of a controller, and how their objects are divided among the members.
//
// +kubebuilder:validation:XValidation:rule="self.virtualNodes == oldSelf.virtualNodes",message="virtualNodes is immutable: every labelled object carries a number that depends on it"
// +kubebuilder:validation:XValidation:rule="self.handoff != 'Eventual' || (has(self.resources) && size(self.resources) > 0)",message="handoff: Eventual is for groups with resources: members that divide keys rely on one owner at any time"
// +kubebuilder:validation:XValidation:rule="self.hash == oldSelf.hash",message="hash is immutable: every labelled object carries a number that depends on it"
// +kubebuilder:validation:XValidation:rule="self.selector == oldSelf.selector",fieldPath=".selector",message="selector is immutable: it decides in which Virtual Node an object is"
// +kubebuilder:validation:XValidation:rule="!has(self.shardKey) || !has(oldSelf.shardKey) || self.shardKey == oldSelf.shardKey",fieldPath=".shardKey",message="shardKey is immutable: it decides in which Virtual Node an object is"
// +kubebuilder:validation:XValidation:rule="has(self.shardKey) == (self.selector == 'ShardRange')",message="shardKey is required with selector ShardRange, and has no meaning without"
// +kubebuilder:validation:XValidation:rule="self.selector != 'ShardRange' || !has(self.resources) || self.resources.all(r, r.optIn == 'All')",fieldPath=".resources",message="optIn must be All for every resource with selector ShardRange, which selects by a hash and not by annotations or owners"
// +kubebuilder:validation:XValidation:rule="!has(self.resources) || size(self.resources) == 0 || self.resources.exists(r, r.optIn != 'Owned')",fieldPath=".resources",message="optIn must be All or Annotated for at least one resource: if every resource is Owned, no object takes part"
// +kubebuilder:validation:XValidation:rule="self.selector != 'ShardRange' || self.assignment == 'Balanced'",fieldPath=".assignment",message="assignment ConsistentHash does not go with selector ShardRange, as it scatters Virtual Nodes over more ranges than a selector may have: it must be Balanced"
// +kubebuilder:validation:XValidation:rule="self.selector != 'ShardRange' || (has(self.resources) && size(self.resources) > 0)",fieldPath=".resources",message="selector ShardRange is for groups with resources: members that divide keys need no selector"
// +kubebuilder:validation:XValidation:rule="!has(self.shardKey) || self.shardKey != 'UID' || (has(self.resources) && size(self.resources) == 1)",fieldPath=".resources",message="several resources do not go with shardKey UID, as an object and what it owns have different UIDs: there must be one"
// +kubebuilder:validation:XValidation:rule="!has(self.optIn) || self.optIn == 'All' || self.selector != 'ShardRange'",fieldPath=".optIn",messageExpression="self.optIn + ' does not go with selector ShardRange, which selects every object: leave it out'"
// +kubebuilder:validation:XValidation:rule="!has(self.optIn) || self.optIn == 'All' || !has(self.resources) || self.resources.all(r, r.optIn == 'All') || self.resources.all(r, r.optIn == self.optIn)",fieldPath=".optIn",messageExpression="self.optIn + ' applies to all resources, and does not go with another optIn of a resource: remove spec.optIn in the same change, or set it to All'"
// +kubebuilder:validation:XValidation:rule="!has(oldSelf.optIn) || oldSelf.optIn == 'All' || has(self.optIn) || !has(self.resources) || size(self.resources) == 0 || self.resources.exists(r, r.optIn != 'All')",fieldPath=".optIn",messageExpression="'without the stored value ' + oldSelf.optIn + ', every object would take part: keep it, or set it to All if you want that'"
type WatchGroupSpec struct {
	// VirtualNodes is the number of shards into which the objects are divided. It is immutable. With at least ten for each member, no member has
	// more than 1.1 times the mean.
	// +optional
	// +kubebuilder:default=1000
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=100000
	VirtualNodes int32 `json:"virtualNodes,omitempty"`

	// Selector is how members select the objects of their shards. It is immutable. With ShardRange, a shard is a range
	// of the API server's hash, all objects of the resources take part, and none is labelled. If the API server's feature gate
	// ShardedListAndWatch is off, each member receives all objects, and drops those that it does not own.
	// +optional
	// +kubebuilder:default=Labels
	Selector SelectorMode `json:"selector,omitempty"`

	// ShardKey is the field that selector ShardRange hashes. It is immutable. With Namespace, objects are in the same shard as
	// their owner; all resources have to be namespaced. UID is for a single resource whose objects own no objects of the group.
	// +optional
	ShardKey ShardKey `json:"shardKey,omitempty"`

	// Hash maps an object's hash key to its shard. It is immutable. Selector ShardRange ignores it.
	// +optional
	// +kubebuilder:default=CRC32
	Hash HashFunction `json:"hash,omitempty"`

	// Assignment maps shards to members.
	// +optional
	// +kubebuilder:default=Balanced
	Assignment AssignmentPolicy `json:"assignment,omitempty"`

	// Handoff is how shards move to another member.
	// +optional
	// +kubebuilder:default=Exclusive
	Handoff HandoffMode `json:"handoff,omitempty"`

	// Resources are those that the members reconcile, and those that they own. An object has one shard, so
	// groups with selector Labels that share a resource must have the same virtualNodes and hash. Without resources,
	// no object is labelled, and members divide keys that they compute.
	// +optional
	// +listType=map
	// +listMapKey=group
	// +listMapKey=resource
	// +kubebuilder:validation:MaxItems=64
	Resources []Resource `json:"resources,omitempty"`

	// Namespaces limits the group to the objects in these namespaces, and to cluster-scoped objects. No other object is labelled, or
	// sent to the webhook. The cache of each member has to be limited to them, too. If it is empty, the group covers all namespaces.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=256
	// +kubebuilder:validation:items:MaxLength=63
	// +kubebuilder:validation:items:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Namespaces []string `json:"namespaces,omitempty"`

	// OptIn is one policy for all resources, which stored groups may have. In new groups, set optIn of each resource instead.
	// Annotated and None override All, which is the default of the resources' optIn. With None, no object is labelled.
	// To select all objects, set this field to All. To give the resources different policies, remove it in the same change, or set it to All.
	// The API server refuses to remove Annotated or None if all objects would then take part.
	// +optional
	// +kubebuilder:validation:Enum=All;Annotated;None
	OptIn OptInPolicy `json:"optIn,omitempty"`

	// Lease has the durations of the members' Leases.
	// +optional
	// +kubebuilder:default={leaseDuration:"15s",renewDeadline:"9s",retryPeriod:"2s",requestTimeout:"5s"}
	Lease LeaseParameters `json:"lease,omitempty"`

	// NewcomerGrace is how long a new member gets only shards without an owner. So in a rolling update, each
	// shard moves once.
	// +optional
	// +kubebuilder:default="10s"
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s')",message="must not be negative"
	NewcomerGrace *metav1.Duration `json:"newcomerGrace,omitempty"`

	// ReturnGrace is how long a stopped member keeps its shards, as it may return with the same name, like in
	// a StatefulSet. Their objects are not reconciled meanwhile. With 0s, they move to other members at once.
	// +optional
	// +kubebuilder:default="0s"
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('0s')",message="must not be negative"
	ReturnGrace *metav1.Duration `json:"returnGrace,omitempty"`
}

// Resource is a resource of the API, with a policy which of its objects take part.
type Resource struct {
	// Group is the API group, "" for the core group.
	// +optional
	// +kubebuilder:default=""
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$`
	Group string `json:"group"`

	// Resource is the plural name.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z]([-a-z0-9]*[a-z0-9])?$`
	Resource string `json:"resource"`

	// OptIn selects the objects that take part. All: every object. Annotated: objects with the annotation
	// loadbalance.k8s.io/loadbalanced: "true" or a loadbalance.k8s.io/hash-key, and objects whose controller owner
	// takes part. Owned: only objects whose controller owner takes part. A labelled object keeps its label, and takes
	// part until it is deleted. With selector ShardRange, OptIn must be All.
	// +optional
	// +kubebuilder:default=All
	// +kubebuilder:validation:Enum=All;Annotated;Owned
	OptIn OptInPolicy `json:"optIn,omitempty"`
}

// GroupResource returns the name of the resource.
func (r Resource) GroupResource() schema.GroupResource {
	return schema.GroupResource{Group: r.Group, Resource: r.Resource}
}

// LeaseParameters are the durations of the members' Leases. The renewDeadline starts when a member sends a renewal,
// and the leaseDuration when the coordinator observes it, each on its own monotonic clock.
//
// +kubebuilder:validation:XValidation:rule="duration(self.renewDeadline) + duration(self.requestTimeout) < duration(self.leaseDuration)",message="renewDeadline plus requestTimeout must be shorter than leaseDuration: a write could land after another member took over"
// +kubebuilder:validation:XValidation:rule="duration(self.retryPeriod) < duration(self.renewDeadline)",message="retryPeriod must be shorter than renewDeadline"
type LeaseParameters struct {
	// LeaseDuration is how long after its last renewal a member counts as stopped. It must be whole seconds, as in a
	// Lease.
	// +optional
	// +kubebuilder:default="15s"
	// +kubebuilder:validation:XValidation:rule="duration(self) >= duration('1s') && duration(self) <= duration('1h') && duration(self).getMilliseconds() % 1000 == 0",message="must be whole seconds, at least 1s and at most 1h"
	LeaseDuration *metav1.Duration `json:"leaseDuration,omitempty"`

	// RenewDeadline is how long a member works after it has sent its last successful renewal.
	// +optional
	// +kubebuilder:default="9s"
	// +kubebuilder:validation:XValidation:rule="duration(self) > duration('0s')",message="must be positive"
	RenewDeadline *metav1.Duration `json:"renewDeadline,omitempty"`

	// RetryPeriod is the time between two renewals.
	// +optional
	// +kubebuilder:default="2s"
	// +kubebuilder:validation:XValidation:rule="duration(self) > duration('0s')",message="must be positive"
	RetryPeriod *metav1.Duration `json:"retryPeriod,omitempty"`

	// RequestTimeout is the longest time of a write by a member.
	// +optional
	// +kubebuilder:default="5s"
	// +kubebuilder:validation:XValidation:rule="duration(self) > duration('0s')",message="must be positive"
	RequestTimeout *metav1.Duration `json:"requestTimeout,omitempty"`
}

// WithDefaults returns the spec with every field filled, as the API server fills it. If the group's OptIn is Annotated, the resources
// get that policy.
func (s WatchGroupSpec) WithDefaults() WatchGroupSpec {
	fill := func(d **metav1.Duration, fallback time.Duration) {
		if *d == nil {
			*d = &metav1.Duration{Duration: fallback}
		}
	}
	if s.VirtualNodes == 0 {
		s.VirtualNodes = DefaultVirtualNodes
	}
	if s.Selector == "" {
		s.Selector = SelectorLabels
	}
	if s.Hash == "" {
		s.Hash = HashCRC32
	}
	if s.Assignment == "" {
		s.Assignment = AssignmentBalanced
	}
	if s.Handoff == "" {
		s.Handoff = HandoffExclusive
	}
	s.Resources = slices.Clone(s.Resources)
	for i := range s.Resources {
		if s.Resources[i].OptIn == "" {
			s.Resources[i].OptIn = OptInAll
		}
		// The API server fills in All when it reads a stored group that has only spec.optIn.
		if s.OptIn == OptInAnnotated && s.Resources[i].OptIn == OptInAll {
			s.Resources[i].OptIn = OptInAnnotated
		}
	}
	fill(&s.Lease.LeaseDuration, DefaultLeaseDuration)
	fill(&s.Lease.RenewDeadline, DefaultRenewDeadline)
	fill(&s.Lease.RetryPeriod, DefaultRetryPeriod)
	fill(&s.Lease.RequestTimeout, DefaultRequestTimeout)
	fill(&s.NewcomerGrace, DefaultNewcomerGrace)
	fill(&s.ReturnGrace, 0)
	return s
}

// Types of a WatchGroup's conditions. All but Accepted are True if something is moving or needs attention.
const (
	// ConditionAccepted is False if the spec cannot work. Then no slice is written.
	ConditionAccepted = "Accepted"
	// ConditionUnowned is True while some shard has no owner.
	ConditionUnowned = "Unowned"
	// ConditionMoving is True while some shard moves to another member.
	ConditionMoving = "Moving"
	// ConditionUnlabelled is True while objects that take part have no valid label, so that no member reconciles them. It is
	// Unknown while the group has no member, as no object is labelled then.
	ConditionUnlabelled = "Unlabelled"
	// ConditionEmpty is True while no object takes part, so that the members have nothing to reconcile. Groups without a member,
	// and groups whose objects carry no label, do not have it.
	ConditionEmpty = "Empty"
	// ConditionLabelledLate is True while the API server does not call the coordinator's webhook for all resources of the group, or its
	// calls fail, so that objects are labelled a moment after their creation. Groups whose objects carry no label do not have it.
	ConditionLabelledLate = "LabelledLate"
	// ConditionUnprotected is True while the admission policy that refuses changes of the labels is not installed. Groups whose objects
	// carry no label do not have it.
	ConditionUnprotected = "Unprotected"
	// ConditionUnfiltered is True while an API server sends members objects that they did not select. They drop them. Only groups with
	// selector ShardRange have it.
	ConditionUnfiltered = "Unfiltered"
)

// Reasons of a WatchGroup's conditions.
const (
	// ReasonAccepted: the spec is valid.
	ReasonAccepted = "Accepted"
	// ReasonInvalid: the spec is not valid, or a slice cannot be parsed; the message names the field.
	ReasonInvalid = "Invalid"
	// ReasonConflict: another group, which was accepted before or is older, has one of the resources with other virtualNodes.
	ReasonConflict = "ResourceConflict"
	// ReasonDeleting: the group is being deleted and waits for its members to stop.
	ReasonDeleting = "Deleting"
	// ReasonWaitingForFirstMember: the group has not had a member yet. That is no fault: the controller may still run without sharding.
	ReasonWaitingForFirstMember = "WaitingForFirstMember"
	// ReasonNoMembers: no member runs.
	ReasonNoMembers = "NoMembers"
	// ReasonHandoff: a handoff is under way.
	ReasonHandoff = "Handoff"
	// ReasonAllOwned, ReasonSettled and ReasonAllLabelled: the condition is False.
	ReasonAllOwned    = "AllOwned"
	ReasonSettled     = "Settled"
	ReasonAllLabelled = "AllLabelled"
	// ReasonObjectsTakePart: at least one object does.
	ReasonObjectsTakePart = "ObjectsTakePart"
	// ReasonNoObjects: the resources of which objects can take part without an owner have no objects.
	ReasonNoObjects = "NoObjects"
	// ReasonNotOptedIn: these resources have objects, and none of them takes part; the message says how to change that.
	ReasonNotOptedIn = "NotOptedIn"
	// ReasonWebhook: objects are labelled when they are created.
	ReasonWebhook = "Webhook"
	// ReasonNoWebhook: they are labelled later; the message says why, and what to do.
	ReasonNoWebhook = "NoWebhook"
	// ReasonNoLabels: the group has selector ShardRange, and its objects need no labels.
	ReasonNoLabels = "NoLabels"
	// ReasonFiltered: the API server sends members only what they select.
	ReasonFiltered = "Filtered"
	// ReasonNotFiltered: it sends all objects, mostly because its feature gate ShardedListAndWatch is off.
	ReasonNotFiltered = "ServerDoesNotFilter"
	// ReasonBackfill: the backfill is labelling the objects.
	ReasonBackfill = "Backfill"
	// ReasonBackfillFailed: the backfill cannot read or label the objects; the message says why.
	ReasonBackfillFailed = "BackfillFailed"
)

// WatchGroupStatus is the last state that the coordinator has observed. The coordinator decides nothing by it.
type WatchGroupStatus struct {
	// ObservedGeneration is the generation of the spec that the status describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// Epoch is the last change of any slice.
	// +optional
	Epoch int64 `json:"epoch,omitempty"`

	// Members is how many members hold their Lease.
	// +optional
	// +kubebuilder:default=0
	Members int32 `json:"members"`

	// Owned is how many shards have an owner, including those that are about to move.
	// +optional
	// +kubebuilder:default=0
	Owned int32 `json:"owned"`

	// Moving is how many shards are moving to another member.
	// +optional
	// +kubebuilder:default=0
	Moving int32 `json:"moving"`

	// Unowned is how many shards have no owner.
	// +optional
	// +kubebuilder:default=0
	Unowned int32 `json:"unowned"`

	// UnownedVirtualNodes are their numbers.
	// +optional
	UnownedVirtualNodes VirtualNodeSet `json:"unownedVirtualNodes,omitempty"`

	// UnownedObjects is how many objects are in shards without an owner. They are counted after the shards have had no owner
	// for ten seconds.
	// +optional
	// +kubebuilder:default=0
	UnownedObjects int32 `json:"unownedObjects"`

	// UnlabelledObjects is how many objects take part and have no valid label.
	// +optional
	// +kubebuilder:default=0
	UnlabelledObjects int32 `json:"unlabelledObjects"`

	// OldestUnlabelled is when the oldest of them was created.
	// +optional
	OldestUnlabelled *metav1.Time `json:"oldestUnlabelled,omitempty"`

	// TransferableResources are the resources whose objects members may transfer to the shard of their parent, such as
	// "replicasets.apps". These are the resources that no other group labels: its members could be working on the object.
	// +optional
	// +listType=set
	TransferableResources []string `json:"transferableResources,omitempty"`

	// Conditions are Accepted, Unowned, Moving, Unlabelled, Empty, LabelledLate and Unprotected, and Unfiltered with selector ShardRange.
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// WatchGroup is a set of members, the replicas of one controller, that share the objects of some resources. The members' Leases, Pods and
// VirtualNodeSlices are in its namespace. The objects may be in any namespace, unless spec.namespaces limits them.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:shortName=wg,categories=loadbalance
// +kubebuilder:metadata:annotations="api-approved.kubernetes.io=unapproved, the group is that of the paper's labels"
// +kubebuilder:validation:XValidation:rule="size(self.metadata.name) <= 63 && self.metadata.name.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')",message="metadata.name must be a DNS label: it is part of its members' names"
// +kubebuilder:printcolumn:name="VNs",type=integer,JSONPath=`.spec.virtualNodes`,description="How many Virtual Nodes there are"
// +kubebuilder:printcolumn:name="Members",type=integer,JSONPath=`.status.members`
// +kubebuilder:printcolumn:name="Owned",type=integer,JSONPath=`.status.owned`
// +kubebuilder:printcolumn:name="Moving",type=integer,JSONPath=`.status.moving`
// +kubebuilder:printcolumn:name="Unowned",type=integer,JSONPath=`.status.unowned`
// +kubebuilder:printcolumn:name="Unlabelled",type=integer,JSONPath=`.status.unlabelledObjects`,description="Objects that take part and have no label yet"
// +kubebuilder:printcolumn:name="Empty",type=string,JSONPath=`.status.conditions[?(@.type=="Empty")].status`,description="True if no object takes part: the condition Empty says why"
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Epoch",type=integer,priority=1,JSONPath=`.status.epoch`
// +kubebuilder:printcolumn:name="Selector",type=string,priority=1,JSONPath=`.spec.selector`
// +kubebuilder:printcolumn:name="Assignment",type=string,priority=1,JSONPath=`.spec.assignment`
// +kubebuilder:printcolumn:name="Handoff",type=string,priority=1,JSONPath=`.spec.handoff`
// +kubebuilder:printcolumn:name="Accepted",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Accepted")].status`
// +kubebuilder:printcolumn:name="Unowned Set",type=string,priority=1,JSONPath=`.status.unownedVirtualNodes`
type WatchGroup struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// +kubebuilder:validation:Required
	Spec   WatchGroupSpec   `json:"spec"`
	Status WatchGroupStatus `json:"status,omitempty"`
}

// WatchGroupList is a list of WatchGroups.
//
// +kubebuilder:object:root=true
type WatchGroupList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []WatchGroup `json:"items"`
}
