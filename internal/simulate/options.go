package simulate

import "time"

// Options let a caller observe a run, or take part in it. All fields are optional.
type Options struct {
	// Progress is called at each step, with the virtual time that has passed.
	Progress func(simulated time.Duration)
	// Trace sees the pods of the workloads.
	Trace TraceFunc
	// Peer replaces Drover's autoscaler and manager. The scenario must have one cluster with kube-scheduler, and only events that change workloads.
	Peer PeerFunc
}

// TracedPod is a pod of a workload.
type TracedPod struct {
	Workload string
	Priority int32
	State    PodState
	// Since is when a pod with a node began to run.
	Since time.Time
	// Delete deletes the pod. Its controller replaces it.
	Delete func()
}

// PodState says whether a pod has a node.
type PodState int

// The states of a pod.
const (
	Queued        PodState = iota // the scheduler has not tried it since the last change
	Unschedulable                 // the scheduler has found no node
	Bound
	Draining // on a node that takes no other pods
)

// TraceFunc is called for each cluster after each step of the simulation. The pods are always in the same order.
type TraceFunc func(at time.Duration, cluster string, pods []TracedPod)
