package engine

import (
	"slices"
	"strings"
	"time"

	"github.com/drover-sh/drover/capacity/plan"
)

// retiring are the machines that a cluster should let run empty.
type retiring struct {
	*scope
	machines *machines
	flapping *flapping
	reserved *reservations
	all      []plan.Retiring
}

// set takes the machines of a plan, except those that are never consolidated, and the empty ones that reservations keep: the scheduler would turn their pods away.
func (r *retiring) set(now time.Time, machines []plan.Retiring) {
	spared := map[pool]int{}
	machines = slices.DeleteFunc(slices.Clone(machines), func(e plan.Retiring) bool {
		m := r.machines.byID[e.Machine]
		if m != nil && m.group != nil && m.group.NeverConsolidate {
			return true
		}
		if m == nil || m.pods() > 0 {
			return false
		}
		kept, _ := r.reserved.kept(m.pool())
		spared[m.pool()]++
		return spared[m.pool()] <= kept
	})
	last := r.all
	if r.all = machines; slices.Equal(last, machines) {
		return
	}
	r.publish()
	for _, was := range last {
		if m, is := r.machines.byID[was.Machine], r.of(was.Machine); was.Fits && m != nil && m.State == Active && (is == nil || !is.Fits) {
			r.flapping.used(now, m.pool(), 1) // the demand is back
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
