package engine

import (
	"slices"
	"strings"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/failures"
	"github.com/drover-sh/drover/autoscaler/internal/engine/lifecycle"
	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/autoscaler/internal/engine/scope"
	"github.com/drover-sh/drover/autoscaler/internal/engine/stock"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
	"github.com/drover-sh/drover/internal/model/apart"
)

// retiring are the machines that a cluster should let run empty.
type retiring struct {
	*scope.Scope
	machines *lifecycle.Machines
	flapping *failures.Flapping
	reserved *reservations
	all      []plan.Retiring
}

// set takes the machines of a plan, except those that are never consolidated, and the empty ones that reservations keep: the scheduler would turn their pods away.
func (r *retiring) set(now time.Time, machines []plan.Retiring) {
	spared := map[stock.Pool]int{}
	machines = slices.DeleteFunc(slices.Clone(machines), func(e plan.Retiring) bool {
		m := r.machines.ByID[e.Machine]
		if m != nil && m.NodeGroup != nil && m.NodeGroup.NeverConsolidate {
			return true
		}
		if m == nil || m.PlannedPods() > 0 {
			return false
		}
		kept, _ := r.reserved.kept(m.Pool())
		spared[m.Pool()]++
		return spared[m.Pool()] <= kept
	})
	for i := range machines {
		machines[i].Untainted = r.untainted(now, machines[i])
	}
	last := r.all
	if r.all = machines; slices.Equal(last, machines) {
		return
	}
	r.Publish()
	for _, was := range last {
		if m, is := r.machines.ByID[was.Machine], r.of(was.Machine); was.Fits && m != nil && m.State == machine.Active && (is == nil || !is.Fits) {
			r.flapping.Used(now, m.Pool(), 1) // the demand is back
		}
	}
}

// spreadsFor outlasts a rollout with the strategy Recreate, during which a workload has no pods.
const spreadsFor = 5 * time.Minute

// untainted reports whether the plan needs the machine without a taint, or a spread has lately.
func (r *retiring) untainted(now time.Time, e plan.Retiring) bool {
	m := r.machines.ByID[e.Machine]
	return e.Untainted || m != nil && r.Before(now, m.SpreadsUntil)
}

// rememberSpreads delays new taints if a need that asks to be apart has just gone. before are the needs of the last plan.
func (r *retiring) rememberSpreads(now time.Time, before []capacity.Need, needs map[string]*capacity.Need) {
	for i := range before {
		if n := &before[i]; needs[n.ID] == nil && apart.WishOf(n.Profile.Spread, n.Profile.AntiAffinity).Nodes {
			for _, m := range r.machines.Sorted() {
				if last := r.of(m.ID); m.Allotment.Pods[n.ID] > 0 || last == nil || last.Untainted {
					m.SpreadsUntil = now.Add(spreadsFor)
				}
			}
		}
	}
}

// of returns the entry of a machine; nil if it does not retire.
func (r *retiring) of(id string) *plan.Retiring {
	if i, found := slices.BinarySearchFunc(r.all, id, func(e plan.Retiring, id string) int { return strings.Compare(e.Machine, id) }); found {
		return &r.all[i]
	}
	return nil
}
