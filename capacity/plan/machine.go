package plan

import (
	"iter"
	"slices"
)

// machine is what the model knows about a node that exists or is on its way. The fields are those of plan.Machine.
type machine struct {
	// index is its position in the input.
	index                                          int
	id, group                                      string
	at                                             poolName
	labels                                         map[string]string
	state                                          machineState
	settled, reused, unschedulable, reclaimRefused bool
	// planned are the pods that the last plan had here, and running those of the survey, by need.
	planned, running map[string]int32
	// surveyed: running is known.
	surveyed bool
}

// machineState is the state of a machine. Hosts are sorted in this order.
type machineState int8

// The states are those of plan.MachineState.
const (
	stateUnknown machineState = iota
	stateActive
	stateInFlight
	stateReclaiming
)

// surveyed reports whether the pods on each active machine are known.
func (p *placement) surveyed() bool {
	return !slices.ContainsFunc(p.machines, func(n node) bool { return n.active() && !n.machine.surveyed })
}

// allMachines returns the machines and the replaced ones.
func (p *problem) allMachines() iter.Seq[*machine] {
	return func(yield func(*machine) bool) {
		for i := range p.machines {
			if !yield(p.machines[i].machine) {
				return
			}
		}
		for i := range p.replaced {
			if !yield(&p.replaced[i]) {
				return
			}
		}
	}
}
