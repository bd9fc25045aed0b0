package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// VirtualNodeSet is a set of shards as ascending ranges, for example "0-4,7". With Balanced assignment it takes a few bytes, and at
// most 300 kB: for every second one of 100,000 shards.
//
// +kubebuilder:validation:MaxLength=600000
// +kubebuilder:validation:Pattern=`^([0-9]+(-[0-9]+)?(,[0-9]+(-[0-9]+)?)*)?$`
type VirtualNodeSet string

// VirtualNodeSliceSpec has the shards of one session of a member. The coordinator writes it.
//
// +kubebuilder:validation:XValidation:rule="self.watchGroup == oldSelf.watchGroup",message="watchGroup is immutable"
// +kubebuilder:validation:XValidation:rule="self.member == oldSelf.member",message="member is immutable"
type VirtualNodeSliceSpec struct {
	// WatchGroup is the name of the group, in the same namespace.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	WatchGroup string `json:"watchGroup"`

	// Member is the member's name in the group: the name of its Pod, if it runs in one.
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=189
	Member string `json:"member"`

	// Session is the holder of the member's Lease to which the spec applies. Other sessions ignore it.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Session string `json:"session,omitempty"`

	// Claim identifies the coordinator that has written the slice.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Claim string `json:"claim,omitempty"`

	// Epoch is the number of the last change of the slice.
	// +kubebuilder:validation:Minimum=0
	Epoch int64 `json:"epoch"`

	// Owned has the shards whose objects the member reconciles.
	// +optional
	Owned VirtualNodeSet `json:"owned,omitempty"`

	// Grants have the versions that must be in the member's cache before it starts to reconcile new shards of Owned.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=4096
	Grants []Grant `json:"grants,omitempty"`

	// Incoming has the shards that the member will own soon. It lists and watches their objects already.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=4096
	Incoming []Order `json:"incoming,omitempty"`

	// Draining has the shards that the member has to release. It starts no new reconcile there, and finishes the running ones.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=4096
	Draining []Order `json:"draining,omitempty"`

	// Counts are the sizes of the sets, for kubectl get.
	// +optional
	Counts SpecCounts `json:"counts,omitempty"`
}

// SpecCounts are numbers of shards.
type SpecCounts struct {
	// Owned is the number of shards in spec.owned.
	Owned int32 `json:"owned"`
	// Incoming is the number of shards in spec.incoming.
	Incoming int32 `json:"incoming"`
	// Draining is the number of shards in spec.draining.
	Draining int32 `json:"draining"`
}

// Order has shards that the member has to list, or to drain. The epoch identifies it.
type Order struct {
	// Epoch is the epoch in which the coordinator gave the order.
	Epoch        int64          `json:"epoch"`
	VirtualNodes VirtualNodeSet `json:"virtualNodes"`
}

// Grant makes a member the owner of some shards.
type Grant struct {
	// Epoch is the epoch in which the member became the owner.
	Epoch        int64          `json:"epoch"`
	VirtualNodes VirtualNodeSet `json:"virtualNodes"`

	// Known has the resourceVersions that must be in the member's caches before it may start. If it is missing, they are unknown, and the
	// member lists the objects.
	// +optional
	Known *KnownVersions `json:"known,omitempty"`
}

// KnownVersions are resourceVersions by resource.
type KnownVersions struct {
	// Versions has keys such as "resource.group", or "resource" for the core group. If the member is limited to namespaces,
	// "/namespace" follows.
	// +optional
	Versions map[string]string `json:"versions,omitempty"`
}

// VirtualNodeSliceStatus is written by the member. The coordinator ignores it if its session differs from spec.session.
type VirtualNodeSliceStatus struct {
	// Session is the session of the member that has written the status.
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Session string `json:"session,omitempty"`

	// Epoch is the last epoch of the slice that the member has handled.
	// +optional
	Epoch int64 `json:"epoch,omitempty"`

	// Settled is the last epoch for which the member's caches are complete, so that no read waits.
	// +optional
	Settled int64 `json:"settled,omitempty"`

	// Warm has the orders of spec.incoming whose objects are in the member's caches.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=4096
	Warm []Order `json:"warm,omitempty"`

	// Released has the shards of spec.draining in which the member has finished all reconciles.
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=100000
	Released []Release `json:"released,omitempty"`

	// Leaving is set by a member that is about to stop: its shards move to other members.
	// +optional
	Leaving bool `json:"leaving,omitempty"`

	// Unfiltered has the resources of which the API server sends the member objects that it did not select, named like the keys of
	// KnownVersions. No decision depends on it.
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=64
	Unfiltered []string `json:"unfiltered,omitempty"`

	// Address is the host:port at which other members reach this one. No decision depends on it.
	// +optional
	// +kubebuilder:validation:MaxLength=261
	Address string `json:"address,omitempty"`
}

// Release has shards in which the member has finished all reconciles, and starts no new ones.
type Release struct {
	// Epoch is the epoch of the order in spec.draining.
	Epoch        int64          `json:"epoch"`
	VirtualNodes VirtualNodeSet `json:"virtualNodes"`

	// Known has the resourceVersions that the next owner has to reach. The coordinator copies it into that member's grant.
	// +optional
	Known *KnownVersions `json:"known,omitempty"`
}

// VirtualNodeSlice has the shards (Virtual Nodes) of one member of a WatchGroup. The coordinator writes the spec, and the member the status. Each
// write fails if the object has changed since it was read.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:shortName=vnslice,categories=loadbalance
// +kubebuilder:selectablefield:JSONPath=`.spec.watchGroup`
// +kubebuilder:metadata:annotations="api-approved.kubernetes.io=unapproved, the group is that of the paper's labels"
// +kubebuilder:validation:XValidation:rule="self.metadata.name == self.spec.watchGroup + '.' + self.spec.member",message="metadata.name must be spec.watchGroup and spec.member, joined by a dot"
// +kubebuilder:printcolumn:name="Group",type=string,JSONPath=`.spec.watchGroup`
// +kubebuilder:printcolumn:name="Member",type=string,JSONPath=`.spec.member`
// +kubebuilder:printcolumn:name="Owned",type=integer,JSONPath=`.spec.counts.owned`
// +kubebuilder:printcolumn:name="Incoming",type=integer,JSONPath=`.spec.counts.incoming`
// +kubebuilder:printcolumn:name="Draining",type=integer,JSONPath=`.spec.counts.draining`
// +kubebuilder:printcolumn:name="Epoch",type=integer,JSONPath=`.spec.epoch`
// +kubebuilder:printcolumn:name="Settled",type=integer,JSONPath=`.status.settled`,description="Behind Epoch while the member catches up"
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Session",type=string,priority=1,JSONPath=`.spec.session`
// +kubebuilder:printcolumn:name="Leaving",type=boolean,priority=1,JSONPath=`.status.leaving`
// +kubebuilder:printcolumn:name="VNs",type=string,priority=1,JSONPath=`.spec.owned`
type VirtualNodeSlice struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// +kubebuilder:validation:Required
	Spec   VirtualNodeSliceSpec   `json:"spec"`
	Status VirtualNodeSliceStatus `json:"status,omitempty"`
}

// VirtualNodeSliceList is a list of VirtualNodeSlices.
//
// +kubebuilder:object:root=true
type VirtualNodeSliceList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []VirtualNodeSlice `json:"items"`
}
