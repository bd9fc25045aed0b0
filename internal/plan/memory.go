package plan

import (
	"maps"
	"slices"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/incremental"
	"github.com/drover-sh/drover/internal/plan/model"
)

// Memory is what one plan passes to the next, and what the caller need not store. It lets a plan with SearchOptions.Skip leave out the needs whose
// pods run where the last plan has them. It also has the position of a search for consolidations that takes several plans, and the places that a
// consolidation has on static nodes.
type Memory struct {
	last   *incremental.Memory
	search cursors
	static staticPlaces
	// spreadServices has the result of the function with that name, by machine.
	spreadServices map[string]podneeds.Replicas
}

// Equal returns true, so that go-cmp compares plans without their memories.
func (Memory) Equal(Memory) bool { return true }

// minMachinesForMemory is the size of a cluster from which plans leave out unchanged needs. With fewer machines, a complete plan takes only milliseconds.
const minMachinesForMemory = 200

func (c *Cluster) usesMemory() bool {
	return c.Search != nil && len(c.Machines) >= minMachinesForMemory
}

// usableMemory returns nil if all needs have to be planned.
func (c *Cluster) usableMemory() *incremental.Memory {
	if !c.usesMemory() || !c.Search.Skip {
		return nil
	}
	return c.Memory.last
}

// incrementalInput returns the cluster as the package incremental sees it. translated is the result of modelMachines for its machines.
func (c *Cluster) incrementalInput(translated []model.Machine) incremental.Input {
	in := incremental.Input{Needs: c.Needs, Daemons: c.Daemons}
	if !c.usesMemory() {
		return in
	}
	in.Machines = make([]incremental.Machine, len(c.Machines))
	for i := range c.Machines {
		m := &c.Machines[i]
		in.Machines[i] = incremental.Machine{ID: m.ID, Stays: m.State == MachineActive && !m.Assignment.Leaving,
			PoolName: model.PoolName{OfferingName: m.Offering, Domain: m.Domain}, Labels: m.Labels, Allocatable: m.Allocatable, Taints: m.Taints,
			Planned: m.Assignment.Pods, Running: translated[i].Running, RunningKnown: translated[i].RunningKnown}
		in.AlwaysPlanned = append(in.AlwaysPlanned, m.Assignment.Full...)
	}
	for i := range c.Replaced {
		in.AlwaysPlanned = slices.AppendSeq(in.AlwaysPlanned, maps.Keys(c.PodsByNode[c.Replaced[i].ID]))
	}
	for _, backoff := range c.SchedulingBackoffs {
		in.AlwaysPlanned = append(in.AlwaysPlanned, backoff.Need)
	}
	return in
}

// taints returns for each machine whether it retires with a taint, by Machine.Index. That also depends on the spreads and ranks of unchanged needs.
// So in a plan that leaves these out, it is not known for a machine that begins to retire.
func (p *planner) taints(selection *incremental.Selection) (taints []incremental.Taint, known bool) {
	needed := neededBySpreads(p.Placement, &p.retiring)
	preferred := neededByRanks(p.Placement, &p.retiring)
	complete := selection.Complete()
	taints = make([]incremental.Taint, len(p.Machines))
	for _, node := range p.Nodes[:len(p.Machines)] {
		if !p.retiring.includes(node) {
			continue
		}
		switch i := node.Machine.Index; {
		case !complete && selection.LastTaint(i) == incremental.NotRetiring:
			return nil, false
		case needed[node] || preferred[node] || (!complete && selection.LastTaint(i) == incremental.Untainted):
			taints[i] = incremental.Untainted
		default:
			taints[i] = incremental.Tainted
		}
	}
	return taints, true
}

func (p *planner) remember(selection *incremental.Selection, plan *Plan, taints []incremental.Taint) *incremental.Memory {
	planned := func(machine string) map[string]int32 { return plan.Assignments[machine].Pods }
	return selection.Remember(p.Placement, incremental.Result{Planned: planned, Taints: taints})
}
