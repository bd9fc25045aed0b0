package simulate

import (
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
)

// PeerFunc tells the peer what has changed, and lets it run until it acts or until PeerTurn.Until.
type PeerFunc func(*PeerTurn) (*PeerReply, error)

// PeerTurn has the changes since the last turn.
type PeerTurn struct {
	// Now is the time of these changes. The simulator changes nothing before Until, unless the peer acts.
	Now, Until time.Time
	// Offerings and DaemonSets are only in the first turn.
	Offerings  []PeerOffering      `json:",omitempty"`
	DaemonSets []*appsv1.DaemonSet `json:",omitempty"`
	// Nodes have registered. From then on, only the peer changes them.
	Nodes   []*corev1.Node                  `json:",omitempty"`
	Pods    []PodChange                     `json:",omitempty"`
	Budgets []*policyv1.PodDisruptionBudget `json:",omitempty"`
	// Refused has the evictions of the last reply that a PodDisruptionBudget has forbidden.
	Refused []PodName `json:",omitempty"`
}

// PeerOffering is an instance type, with its price per hour.
type PeerOffering struct {
	Name        string
	Price       float64
	Allocatable corev1.ResourceList
	Zones       []string
}

// PodChange has a new or changed pod, or the last state of one that is gone.
type PodChange struct {
	Pod  *corev1.Pod
	Gone bool
}

// PodName names a pod.
type PodName struct{ Namespace, Name string }

// PeerReply has what the peer does at a time. The simulator carries it out in the order of the fields.
type PeerReply struct {
	At       time.Time
	Launches []PeerLaunch
	// Taints has the new taints of nodes, by name.
	Taints    map[string][]corev1.Taint
	Evictions []PodName
	// Terminations has names of machines.
	Terminations []string
}

// PeerLaunch asks for a machine. Its Node has the same name, these labels and taints, and the provider ID simulated://NAME.
type PeerLaunch struct {
	Name, Offering, Zone string
	Labels               map[string]string
	Taints               []corev1.Taint
}
