package engine

import (
	"maps"
	"slices"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/lifecycle"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// renewals replaces prepaid machines when there is no spare stock for a new machine. The usual order is then reversed: the old machine is
// terminated first, and the new machine is launched from the freed stock. These removals have the cause Renewed.
type renewals struct {
	demand   *rollups.Demand
	machines *lifecycle.Machines
	idle     *idleMachines
	// gaps has an entry for each pool with an unfinished renewal. While there is any entry, no other prepaid machine is replaced, because the
	// stock of a terminated machine may never become available again. The map is kept only in memory.
	gaps map[inventory.Pool]renewalGap
}

// renewalGap records what a pool loses temporarily when old machines are terminated before their replacements are launched.
type renewalGap struct {
	// machines is how many machines the pool had before the renewal.
	machines int
	// needs maps the ID of a need to the number of its pods that ran on a machine that is being replaced.
	needs map[string]int32
}

// start looks for prepaid machines that await replacement and whose pods fit nowhere else. It marks them for renewal, so that they are
// terminated before their replacements are launched.
//
// unplacedPods counts, by need ID, the pods that the plan could not assign to any machine. The pods of the marked machines are subtracted from
// it, because they will run on the replacements.
func (r renewals) start(unplacedPods map[string]int32) {
	for _, m := range r.machines.Sorted() {
		if m.Up() && isMarkedForRenewal(m) {
			r.addToGap(m, unplacedPods)
		}
	}
	isUnplaced := func(n *podneeds.Need) bool { return unplacedPods[n.ID] > 0 }
	for _, m := range r.machines.Sorted() {
		if !m.AwaitsReplacement() || isMarkedForRenewal(m) {
			continue
		}
		if m.Replaced.Kind == machine.ReplacedNoRoom {
			continue // a new machine of the same size would have no more room
		}
		if !r.canRelaunch(m) {
			continue
		}
		if hasUnplacedPods := r.demand.NeedOf(r.podsOf(m), isUnplaced) != nil; hasUnplacedPods {
			m.Renewed = true
			r.machines.ScheduleSaveAndPublish()
			r.addToGap(m, unplacedPods)
		}
	}
}

// addToGap records in r.gaps that a machine's pods have to wait for its replacement. It also subtracts these pods from unplacedPods.
func (r renewals) addToGap(m *machine.Machine, unplacedPods map[string]int32) {
	pool := m.Pool()
	if _, exists := r.gaps[pool]; !exists {
		r.gaps[pool] = renewalGap{machines: r.count(pool, (*machine.Machine).Up), needs: map[string]int32{}}
	}
	for id, pods := range r.podsOf(m) {
		unplacedPods[id] -= pods
		r.gaps[pool].needs[id] = pods
	}
}

// podsOf returns the pods that run on a machine. If the roll-up does not list them, it returns the pods that are planned there.
func (r renewals) podsOf(m *machine.Machine) map[string]int32 {
	if pods, surveyed := r.demand.PodsOn(m); surveyed {
		return pods
	}
	return m.Assignment.Pods
}

func (r renewals) count(pool inventory.Pool, matches func(*machine.Machine) bool) (n int) {
	for _, m := range r.machines.In(pool) {
		if matches(m) {
			n++
		}
	}
	return n
}

// canRelaunch reports whether a machine could be terminated and then launched again in the same pool. The machine must be prepaid, its pool
// must have enough stock to launch it again, and all its pods must be able to run on the new machine.
func (r renewals) canRelaunch(m *machine.Machine) bool {
	o := r.machines.Offering(m.Offering)
	if o == nil || !o.Prepaid {
		return false
	}
	if r.idle.elsewhere[r.machines.Stock.Source(m.Pool())] > 0 {
		return false // another cluster is about to free the stock for a successor
	}
	domain := inventory.DomainOf(&o.Offering, m.Domain)
	if int(domain.Available) < r.count(m.Pool(), (*machine.Machine).Up) {
		return false // the stock has shrunk, so a terminated machine would not come back
	}
	doesNotFit := func(n *podneeds.Need) bool {
		return !inventory.TakesPod(o, []capacity.Domain{domain}, &n.Profile, r.demand.Last.Daemons)
	}
	return r.demand.NeedOf(r.podsOf(m), doesNotFit) == nil
}

// removeFinishedGaps removes the pools whose renewals have finished from r.gaps, and reports whether it removed any. A pool is finished when
// its old machines are gone, and either it is back at its original size or the evicted pods have found other nodes.
func (r renewals) removeFinishedGaps(verdicts []plan.Verdict) bool {
	before := len(r.gaps)
	maps.DeleteFunc(r.gaps, func(pool inventory.Pool, gap renewalGap) bool {
		if r.count(pool, isMarkedForRenewal) > 0 {
			return false
		}
		machinesAreBack := r.count(pool, (*machine.Machine).Up) >= gap.machines
		podsStillWait := slices.ContainsFunc(verdicts, func(v plan.Verdict) bool { return gap.needs[v.NeedID] > 0 && v.State != plan.VerdictMet })
		return machinesAreBack || !podsStillWait
	})
	return len(r.gaps) < before
}

// mustWait reports whether the replacement of a machine has to wait. A prepaid machine waits until all earlier renewals have finished.
func (r renewals) mustWait(m *machine.Machine) bool {
	o := r.machines.Offering(m.Offering)
	isPrepaid := o != nil && o.Prepaid
	return isPrepaid && len(r.gaps) > 0
}
