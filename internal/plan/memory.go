package plan

import (
	"maps"
	"slices"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/incremental"
	"github.com/drover-sh/drover/internal/plan/model"
)

// Memory lets a plan leave out the needs whose pods run where an earlier plan has them. Only plans with Review.Skip do that. It also has
// the position of a search for savings that takes several plans, and the places that a saving has on static nodes.
type Memory struct {
	last   *incremental.Memory
	search laps
	static staticPlaces
	// spreadServices has the result of the function with that name, by machine.
	spreadServices map[string]podneeds.Replicas
}

// Equal returns true, so that go-cmp compares plans without their memories.
func (Memory) Equal(Memory) bool { return true }

// fewestRemembered is the number of machines from which a plan has a Memory. For fewer, a complete plan takes only milliseconds.
const fewestRemembered = 200

func (c *Cluster) remembers() bool { return c.Review != nil && len(c.Machines) >= fewestRemembered }

// usableMemory returns nil if all needs have to be planned.
func (c *Cluster) usableMemory() *incremental.Memory {
	if !c.remembers() || !c.Review.Skip {
		return nil
	}
	return c.Memory.last
}

// restInput takes the result of translate for the cluster's machines.
func (c *Cluster) restInput(translated []model.Machine) incremental.Input {
	in := incremental.Input{Needs: c.Needs, Daemons: c.Daemons}
	if !c.remembers() {
		return in
	}
	in.Machines = make([]incremental.Machine, len(c.Machines))
	for i := range c.Machines {
		m := &c.Machines[i]
		in.Machines[i] = incremental.Machine{ID: m.ID, Stays: m.State == MachineActive && !m.Allotment.Leaving,
			At: model.PoolName{OfferingName: m.Offering, Domain: m.Domain}, Labels: m.Labels, Allocatable: m.Allocatable, Taints: m.Taints,
			Planned: m.Allotment.Pods, Running: translated[i].Running, Surveyed: translated[i].Surveyed}
		in.Named = append(in.Named, m.Allotment.Full...)
	}
	for i := range c.Replaced {
		in.Named = slices.AppendSeq(in.Named, maps.Keys(c.Standing[c.Replaced[i].ID]))
	}
	for _, b := range c.Setbacks {
		in.Named = append(in.Named, b.Need)
	}
	return in
}

// taints returns for each machine whether it retires with a taint, by Machine.Index. That depends on the spreads and ranks of resting needs, too,
// so it is not known for a machine that begins to retire.
func (p *planner) taints(selection *incremental.Selection) (taints []incremental.Taint, known bool) {
	needed := neededBySpreads(p.Placement)
	preferred := neededByRanks(p.Placement)
	complete := selection.Complete()
	taints = make([]incremental.Taint, len(p.Machines))
	for _, h := range p.Hosts[:len(p.Machines)] {
		switch i := h.Machine.Index; {
		case !retires(h):
		case !complete && selection.LastTaint(i) == incremental.NotRetiring:
			return nil, false
		case needed[h] || preferred[h] || (!complete && selection.LastTaint(i) == incremental.Untainted):
			taints[i] = incremental.Untainted
		default:
			taints[i] = incremental.Tainted
		}
	}
	return taints, true
}

func (p *planner) remember(selection *incremental.Selection, plan *Plan, taints []incremental.Taint) *incremental.Memory {
	planned := func(machine string) map[string]int32 { return plan.Allotments[machine].Pods }
	return selection.Remember(p.Placement, incremental.Result{Planned: planned, Taints: taints})
}
