// Package simpeer lets a benchmark run another autoscaler in the simulator, in place of Drover's autoscaler and manager. The workloads, the
// scheduler, the machines and the bill stay those of the simulator. Like simtrace, it passes a function in the context. No program sets one.
//
// The two sides take turns, so that they share one virtual time. hack/machines/day is such a peer, and has a copy of these types.
package simpeer

import (
	"context"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
)

// Func tells the peer what has changed, and lets it run until it acts or until Turn.Until.
type Func func(*Turn) (*Reply, error)

// Turn has the changes since the last turn.
type Turn struct {
	// Now is the time of these changes. The simulator changes nothing before Until, unless the peer acts.
	Now, Until time.Time
	// Offerings and DaemonSets are only in the first turn.
	Offerings  []Offering          `json:",omitempty"`
	DaemonSets []*appsv1.DaemonSet `json:",omitempty"`
	// Nodes have registered. From then on, only the peer changes them.
	Nodes   []*corev1.Node                  `json:",omitempty"`
	Pods    []PodChange                     `json:",omitempty"`
	Budgets []*policyv1.PodDisruptionBudget `json:",omitempty"`
	// Refused has the evictions of the last reply that a PodDisruptionBudget has forbidden.
	Refused []PodName `json:",omitempty"`
}

// Offering is an instance type, with its price per hour.
type Offering struct {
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

// Reply has what the peer does at a time. The simulator carries it out in the order of the fields.
type Reply struct {
	At       time.Time
	Launches []Launch
	// Taints has the new taints of nodes, by name.
	Taints    map[string][]corev1.Taint
	Evictions []PodName
	// Terminations has names of machines.
	Terminations []string
}

// Launch asks for a machine. Its Node has the same name, these labels and taints, and the provider ID simulated://NAME.
type Launch struct {
	Name, Offering, Zone string
	Labels               map[string]string
	Taints               []corev1.Taint
}

type key struct{}

// With returns a context in which a simulation has the peer f. Its scenario must have one cluster with kube-scheduler, and only events that change workloads.
func With(ctx context.Context, f Func) context.Context { return context.WithValue(ctx, key{}, f) }

// From returns the peer of a context, or nil.
func From(ctx context.Context) Func {
	f, _ := ctx.Value(key{}).(Func)
	return f
}
