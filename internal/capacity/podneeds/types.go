package podneeds

import (
	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
)

// Spread is a topology spread constraint.
type Spread struct {
	TopologyKey       string
	MaxSkew           int32 // at least 1
	WhenUnsatisfiable corev1.UnsatisfiableConstraintAction
	MinDomains        int32 // 0: unset
	// HonorTaints: nodes with taints that the pods do not tolerate are not counted as domains.
	HonorTaints bool
	// IgnoreAffinity: nodes that the pods' node selector or affinity excludes are counted as domains, too.
	IgnoreAffinity bool
	// Set identifies the pods that are counted, as in a PodTerm. Without it, these are the pods of the need.
	Set string
}

// PodTerm is a term of affinity or anti-affinity to a set of other pods.
type PodTerm = fleetv1alpha1.PodTerm

// Exclusion describes new nodes that the scheduler's filters reject.
type Exclusion struct {
	// Offerings are the names of the nodes' offerings. Without any, it applies to all offerings.
	Offerings []string
	// Requirements are ANDed. They select the nodes by their labels, such as the zone.
	Requirements []capacity.Requirement
}

// AntiAffinity allows at most one pod of Set in each domain of TopologyKey.
type AntiAffinity = fleetv1alpha1.AntiAffinity

// Group is a gang or a co-located set. TopologyKey is empty if its members need not share a domain.
type Group = fleetv1alpha1.Group

// Profile is what one pod needs of a node. Pods with equal needs have equal profiles in canonical form, whatever the order
// of their fields. ProfileOfPod, ProfileOfRequest and Canonical return that form.
type Profile struct {
	// Requirements are ANDed. Needs that were received may include OperatorSame.
	Requirements []capacity.Requirement
	// Alternatives are further sets of ANDed requirements. A node has to meet Requirements or one of them.
	Alternatives [][]capacity.Requirement
	// OrderedTerms are the terms of the pod's required node affinity in their order, if it has several. They only rank the nodes. Requirements
	// and Alternatives are sorted, and include the terms of volumes, whose order means nothing.
	OrderedTerms [][]capacity.Requirement
	// Preferences are the terms of the pod's preferred node affinity with the highest weight. LighterPreferences are the others, the
	// heaviest first.
	Preferences        [][]capacity.Requirement
	LighterPreferences []Preference
	Resources          capacity.Resources
	Priority           int32
	Spread             []Spread
	Tolerations        []corev1.Toleration
	AntiAffinity       []AntiAffinity
	Group              *Group
	// Joins is the required affinity: the domain of each term has to have a pod of its set. If the pods are in that set themselves, they
	// are also a Group, and the first one may run anywhere.
	Joins []PodTerm
	// Avoids is the required anti-affinity to other pods: the domain of each term must have no pod of its set.
	Avoids []PodTerm
	// Exclusions are the nodes that the scheduler rejects for a rule that the other fields do not express.
	Exclusions []Exclusion
	// Devices are the pod's ResourceClaims; nil if it has none. They are never modified.
	Devices *DeviceClaims
}

// Preference is a term of a preferred node affinity.
type Preference struct {
	Weight int32
	// Requirements are ANDed.
	Requirements []capacity.Requirement
}

// Need is a row of a roll-up: how many pods with one profile the cluster has to run.
type Need struct {
	ID      string // Profile.ID()
	Profile Profile
	Count   int32 // all pods, with or without a node
	Pending int32 // pods without a node; 0 if the sender does not report it
	// Headroom is the part of Count that is not pods, but room to keep free for future pods. It is never part of Pending.
	Headroom int32
	// Sets are the sets that have pods of the need, sorted. The planner knows where the pods of a set are if they run on machines, and
	// if their need is in the set completely. Elsewhere and Others count the remaining pods.
	Sets []Membership
	// Elsewhere counts the remaining pods of each hard spread constraint, by topology key and domain, on the nodes that the constraint
	// counts. Domains of nodes that the autoscaler does not own are listed even without pods. The domain of a machine by host name is its ID.
	// For a key without such a constraint, it counts the pods for AntiAffinity. The planner reads these if Sets is empty.
	Elsewhere map[string]map[string]int32
	// Others counts the remaining pods for the terms of AntiAffinity, Joins and Avoids, by domain as in Elsewhere.
	Others map[PodTerm]map[string]int32
	// Barred has, by topology key, the domains in which a pod outside of all needs has anti-affinity to all pending pods of this need.
	// By host name, it also has the nodes that lack a declared feature for the pods.
	Barred map[string][]string
	// NodeAffinity selects the nodes that the hard spread constraints count, if volumes or devices make the profile's requirements
	// narrower than those of the pods. A node has to meet one of the sets.
	NodeAffinity [][]capacity.Requirement
	// Volumes is the most persistent volumes that one of the pods has for itself; 0 if the sender does not report it.
	Volumes int32
}

// Membership is how many pods of a need are in a set.
type Membership struct {
	Set string
	// Pods is a part of Need.Count, and Pending a part of Need.Pending.
	Pods, Pending int32
}

// Quota limits the total capacity of a cluster's nodes, including those that the autoscaler does not own.
type Quota struct {
	Name string
	// Requirements select the nodes that are counted.
	Requirements []capacity.Requirement
	// Limits by resource. A limit may be 0.
	Limits capacity.Resources
	// Used is the capacity that is counted besides the allocatable resources of the autoscaler's machines.
	Used capacity.Resources
	// Problem says why the limits are unknown. If it is set, no node that meets the requirements may be launched.
	Problem string
}

// Daemon is what a DaemonSet or a static pod takes from each node that it runs on.
type Daemon struct {
	// NodeAffinity: a node has to meet one of the sets. Without sets it runs on every node.
	NodeAffinity [][]capacity.Requirement
	Tolerations  []corev1.Toleration
	Resources    capacity.Resources
	// AntiAffinity are its host ports, as in a Profile.
	AntiAffinity []AntiAffinity
	// Expected: no nodes or only a few run the DaemonSet yet, and a quota may refuse its pods. It never makes a need impossible.
	Expected bool
	// Sets are the sets that have its pods, and Avoids is their required anti-affinity.
	Sets   []string
	Avoids []PodTerm
	// Pending is set if nodes have no room for some of its pods.
	Pending *PendingDaemon
}
