package model

import (
	"iter"
	"slices"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Machine is what the model knows about a node that exists or is starting. The fields are those of plan.Machine.
type Machine struct {
	// Index is its position in the input.
	Index                                          int
	ID, Group                                      string
	PoolName                                       PoolName
	Labels                                         map[string]string
	State                                          MachineState
	Settled, Reused, Unschedulable, ReclaimRefused bool
	NoMerge                                        bool
	// Planned has the pods that the last plan had here, by need, without those of unchanged needs.
	Planned map[string]int32
	// Running has the pods that run here, by need. RunningToPlan is the same without the pods of unchanged needs.
	Running, RunningToPlan map[string]int32
	// Replicas are its part of plan.Cluster.Replicas.
	Replicas podneeds.Replicas
	// RunningKnown is false if the cluster has not listed the machine's pods.
	RunningKnown bool
}

// MachineState is the state of a machine. Nodes are sorted in this order.
type MachineState int8

// The states are those of plan.MachineState.
const (
	StateUnknown MachineState = iota
	StateActive
	StateInFlight
	StateReclaiming
	// StateStatic is the state of the nodes in Placement.Static.
	StateStatic
)

// KnowsRunningPods reports whether the cluster has listed the pods of each Active machine.
func (p *Placement) KnowsRunningPods() bool {
	return !slices.ContainsFunc(p.Machines, func(n NodeSpec) bool { return n.Active() && !n.Machine.RunningKnown })
}

// AllMachines returns the machines and the replaced ones.
func (p *Problem) AllMachines() iter.Seq[*Machine] {
	return func(yield func(*Machine) bool) {
		for i := range p.Machines {
			if !yield(p.Machines[i].Machine) {
				return
			}
		}
		for i := range p.Replaced {
			if !yield(&p.Replaced[i]) {
				return
			}
		}
	}
}
