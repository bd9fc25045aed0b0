package model

import (
	"iter"
	"slices"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Machine is what the model knows about a node that exists or is on its way. The fields are those of plan.Machine.
type Machine struct {
	// Index is its position in the input.
	Index                                          int
	ID, Group                                      string
	At                                             PoolName
	Labels                                         map[string]string
	State                                          MachineState
	Settled, Reused, Unschedulable, ReclaimRefused bool
	NoMerge                                        bool
	// Planned are the pods that the last plan had here, by need, without those of Node.Resting.
	Planned map[string]int32
	// Running are the pods of the survey, and RunningDemands is that without those of Node.Resting.
	Running, RunningDemands map[string]int32
	// Replicas are its part of plan.Cluster.Replicas.
	Replicas podneeds.Replicas
	// Surveyed: Running is known.
	Surveyed bool
}

// MachineState is the state of a machine. Hosts are sorted in this order.
type MachineState int8

// The states are those of plan.MachineState.
const (
	StateUnknown MachineState = iota
	StateActive
	StateInFlight
	StateReclaiming
	// StateStatic is that of the hosts in Placement.Static.
	StateStatic
)

// Surveyed reports whether the pods on each active machine are known.
func (p *Placement) Surveyed() bool {
	return !slices.ContainsFunc(p.Machines, func(n Node) bool { return n.Active() && !n.Machine.Surveyed })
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
