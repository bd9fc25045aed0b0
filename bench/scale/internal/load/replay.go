package load

import (
	"cmp"
	"slices"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/bench/scale/internal/subject/files"
)

// Replay plays a script as one cluster of a fleet, with its own IDs of machines. It is not safe for concurrent use.
type Replay struct {
	script   *Script
	cluster  string
	position int
	sequence uint64
	// forPods are the machines that were launched for the script's pending pods, in their order. others were launched for other reasons.
	forPods []string
	others  []*fleetpb.MachinePods
	// original is the survey of the script at the last roll-up, and renamed is the same with the cluster's IDs.
	original, renamed []*fleetpb.MachinePods
}

// Replay returns a replay at the start of the script.
func (s *Script) Replay(cluster string) *Replay { return &Replay{script: s, cluster: cluster} }

// AddNode adds the Node of a new machine. forPod: the machine was launched for the pending pod, and the next change binds it there.
func (r *Replay) AddNode(machine string, forPod bool) {
	if forPod {
		r.forPods = append(r.forPods, machine)
	} else {
		r.others = append(r.others, &fleetpb.MachinePods{Machine: machine})
	}
}

// Advance makes the next change and returns it. It returns None at the end of the script, and while a pod waits for AddNode.
func (r *Replay) Advance() Change {
	if r.position+1 == len(r.script.steps) {
		return None
	}
	next := r.script.steps[r.position+1]
	if int(next.rollUp.Nodes.Managed) > len(r.script.Machines)+len(r.forPods) {
		return None
	}
	r.position++
	return next.change
}

// RollUp returns the next message. The caller must not modify its rows and its survey.
func (r *Replay) RollUp() *fleetpb.ClusterCapacityNeeds {
	m := r.script.steps[r.position].rollUp
	r.rename(m.Standing)
	r.sequence++
	out := &fleetpb.ClusterCapacityNeeds{ClusterId: r.cluster, ClusterUid: r.cluster, Session: r.cluster, Sequence: r.sequence, Needs: m.Needs,
		UntriedNodes: m.UntriedNodes, Nodes: &fleetpb.NodeStates{Managed: m.Nodes.Managed + int32(len(r.others))}}
	if len(m.Standing) > 0 {
		out.Standing = slices.Concat(r.renamed, r.others)
		slices.SortFunc(out.Standing, func(a, b *fleetpb.MachinePods) int { return cmp.Compare(a.Machine, b.Machine) })
	}
	return out
}

// rename updates the entries that differ from those of the last roll-up.
func (r *Replay) rename(survey []*fleetpb.MachinePods) {
	for i, entry := range survey {
		switch {
		case i >= len(r.original):
			r.renamed = append(r.renamed, withMachine(entry, r.machineAt(i)))
		case entry != r.original[i]:
			r.renamed[i] = withMachine(entry, r.machineAt(i))
		}
	}
	r.original = survey
}

func (r *Replay) machineAt(index int) string {
	initial := r.script.Machines
	if index < len(initial) {
		return files.MachineID(r.cluster, initial[index].Name)
	}
	return r.forPods[index-len(initial)]
}

// withMachine returns a shallow copy of an entry, for another machine.
func withMachine(entry *fleetpb.MachinePods, machine string) *fleetpb.MachinePods {
	out := &fleetpb.MachinePods{Machine: machine, Pods: entry.Pods, EvictionWeight: entry.EvictionWeight, Unprotected: entry.Unprotected,
		Jobs: entry.Jobs, Transient: entry.Transient, Local: entry.Local, Degraded: entry.Degraded, Indispensable: entry.Indispensable,
		OldestJob: entry.OldestJob, Replicas: entry.Replicas}
	out.ProtoReflect().SetUnknown(entry.ProtoReflect().GetUnknown())
	return out
}
