package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// VNAffinityArgs are the args of the scheduler plugin VNAffinity, in pluginConfig of a KubeSchedulerConfiguration. Each field turns on a role
// of the plugin. Without a role the plugin does nothing.
//
// +kubebuilder:object:root=true
type VNAffinityArgs struct {
	metav1.TypeMeta `json:",inline"`

	// Members spreads the members of WatchGroups over failure domains. `members: {}` sets all defaults.
	Members *VNAffinityMembers `json:"members,omitempty"`
	// Objects places pods by their shard or hash key: near the member that owns it, or in a domain for each of them.
	Objects *VNAffinityObjects `json:"objects,omitempty"`
}

// VNAffinityMembers is the role Members. It applies to pods with the label loadbalance.k8s.io/watch-group.
type VNAffinityMembers struct {
	// TopologyKeys are the node labels that define failure domains, at most 4, by priority: a later key decides only between nodes that are
	// equal by the earlier ones. Default topology.kubernetes.io/zone, then kubernetes.io/hostname.
	TopologyKeys []string `json:"topologyKeys,omitempty"`
	// MaxShareLostPerDomain is a hard limit for each topology key: the share of a group's shards, above 0 and at most 1, that the
	// members in one domain may own. The first member in a domain is always allowed. The keys need not be in TopologyKeys. Default: no limit.
	MaxShareLostPerDomain map[string]float64 `json:"maxShareLostPerDomain,omitempty"`
}

// ObjectsMode selects the domain of a pod.
type ObjectsMode string

const (
	// ObjectsNearOwners is the domain in which the member runs that owns the pod's shard. The default.
	ObjectsNearOwners ObjectsMode = "Owners"
	// ObjectsInDomains hashes shards to domains.
	ObjectsInDomains ObjectsMode = "Domains"
)

// VNAffinityObjects is the role Objects. It applies to pods with the annotation loadbalance.k8s.io/hash-key or the label
// loadbalance.k8s.io/vn. If a pod has both, the annotation counts.
type VNAffinityObjects struct {
	// Mode is Owners (default) or Domains.
	Mode ObjectsMode `json:"mode,omitempty"`
	// TopologyKey is the node label that defines the domains. Default topology.kubernetes.io/zone.
	TopologyKey string `json:"topologyKey,omitempty"`
	// Namespace and WatchGroup name the group whose members own the shards. Required in mode Owners, refused in mode Domains.
	Namespace  string `json:"namespace,omitempty"`
	WatchGroup string `json:"watchGroup,omitempty"`
	// VirtualNodes is the number of shards in mode Domains, 1 to 100000. If a WatchGroup labels the pods, it has to be the group's
	// number. Default 1000. Refused in mode Owners.
	VirtualNodes int32 `json:"virtualNodes,omitempty"`
	// NodeSelector selects the nodes whose domains are used in mode Domains. Default: all.
	NodeSelector map[string]string `json:"nodeSelector,omitempty"`
	// LoadFactor limits the number of these pods in a domain, as a multiple of the mean. At least 1. Default 1.25.
	LoadFactor float64 `json:"loadFactor,omitempty"`
	// MinLoad is the number of these pods that every domain accepts regardless of LoadFactor, so that few pods stay together. Default 10.
	MinLoad *int32 `json:"minLoad,omitempty"`
}
