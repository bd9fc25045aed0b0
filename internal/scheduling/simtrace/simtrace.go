// Package simtrace lets a benchmark see and delete the pods of the simulator, without adding to the simulator's API. Like net/http/httptrace,
// it passes a function in the context. No program sets one.
package simtrace

import (
	"context"
	"time"
)

// Pod is a pod of a workload.
type Pod struct {
	Workload string
	Priority int32
	State    State
	// Since is when a pod with a node began to run.
	Since time.Time
	// Delete deletes the pod. Its controller replaces it.
	Delete func()
}

// State says whether a pod has a node.
type State int

// The states of a pod.
const (
	Queued        State = iota // the scheduler has not tried it since the last change
	Unschedulable              // the scheduler has found no node
	Bound
	Draining // on a node that takes no other pods
)

// Func is called for each cluster after each step of the simulation. The pods are always in the same order.
type Func func(at time.Duration, cluster string, pods []Pod)

type key struct{}

// With returns a context in which a simulation calls f.
func With(ctx context.Context, f Func) context.Context { return context.WithValue(ctx, key{}, f) }

// From returns the function of a context, or nil.
func From(ctx context.Context) Func {
	f, _ := ctx.Value(key{}).(Func)
	return f
}
