package plan

import (
	"fmt"
	"maps"
	"slices"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// reclaimSurplus adds reclaims for machines without pods, and cancels those on their way. Offerings that the plan launches
// are not reclaimed at the same time, except machines that a consolidation vacates. Trials stay until their result is known.
func reclaimSurplus(p *placer, plan *Plan) {
	launched := map[string]bool{}
	chosen := map[model.PoolName]bool{} // the plan has selected certain machines
	moves := map[model.PoolName]bool{}  // the surplus includes one of them
	waits := false                      // machines that pods will move to are not Ready yet
	// The machines that were launched for a consolidation stay until it ends, as the scheduler may not pack the last pods as planned.
	moving := slices.ContainsFunc(p.Hosts[:len(p.Machines)], func(h *model.Host) bool { return h.Reclaiming() && len(h.Machine.Running) > 0 })
	awaitsPods := func(h *model.Host) bool { return moving && h.Keeps == 1 && h.Active() && !h.Leaving }
	empty := emptyMachines(p.Placement, func(h *model.Host) bool { return h.Pods == 0 && !h.Machine.ReclaimRefused && !awaitsPods(h) })
	for _, h := range p.Hosts {
		waits = waits || (h.Keeps > 0 && h.State() == model.StateInFlight)
		if h.Added() {
			// Pods that stay pending may be those that a consolidation has moved.
			waits = waits || len(h.Trial) > 0 || h.Has(func(d *model.Demand) bool { return p.TallyOf(d).Unused })
			launched[h.Pool.OfferingName] = true
		} else if h.Leaving {
			chosen[h.At()] = true
		}
	}
	surplus := map[model.PoolName][]string{}
	candidates := map[model.PoolName][]string{}
	active := map[model.PoolName]int{}
	saving := map[model.PoolName]float64{}
	for _, h := range p.Hosts[:len(p.Machines)] {
		m := p.machineOf(h)
		at := h.At()
		if len(h.Trial) > 0 || (h.Pods == 0 && awaitsPods(h)) {
			plan.NeedsStanding = true
			continue
		}
		if (launched[m.Offering] && !h.Leaving) || m.State == MachineReclaiming {
			continue
		}
		free := h.Pods == 0
		if free && h.Active() {
			free = (h.Keeps == 0 || !keepsMovedPods(p.Problem, h)) && !evictsUnpaid(p, h)
			plan.NeedsStanding = true
		}
		if m.State == MachineInFlight {
			if free && !p.in.Held {
				plan.Cancel = append(plan.Cancel, m.ID)
			}
			continue
		}
		active[at]++
		if (!free && (chosen[at] || h.Keeps > 0)) || (h.Leaving && (waits || mayMoveTo(p.Placement, h, empty))) {
			continue
		}
		candidates[at] = append(candidates[at], m.ID)
		if free {
			surplus[at] = append(surplus[at], m.ID)
			moves[at] = moves[at] || h.Leaving
			saving[at] += savingOf(p, h)
		}
	}
	for _, at := range slices.SortedFunc(maps.Keys(surplus), model.PoolName.Compare) {
		set := ReclaimSet{
			Offering: at.OfferingName, Domain: at.Domain,
			Candidates: candidates[at], Surplus: surplus[at], Count: int32(len(surplus[at])),
			Reason: fmt.Sprintf("no pod needs %d of %d machines", len(surplus[at]), active[at]), Cause: capacity.RemovalSurplus,
			Saving: saving[at] / float64(len(surplus[at])),
		}
		if moves[at] {
			set.Cause = capacity.RemovalConsolidated
			set.Targets = targets(p, set.Surplus)
			set.Reason = fmt.Sprintf("moving the pods off %d of %d machines costs less", len(surplus[at]), active[at])
		}
		if !p.in.Held {
			plan.Reclaims = append(plan.Reclaims, set)
			continue
		}
		set.Reason += "; held"
		if p.in.HeldReason != "" {
			set.Reason += ": " + p.in.HeldReason
		}
		plan.Withheld = append(plan.Withheld, set)
	}
}

// evictsUnpaid reports whether pods run on a machine without planned pods, although no consolidation has paid for their eviction.
func evictsUnpaid(p *placer, h *model.Host) bool { return !h.Leaving && p.priceOfEvicting(h) > 0 }

// targets returns the planned pods of the machines that have a free place for a need whose pods run on one of the sources.
func targets(p *placer, sources []string) map[string]map[string]int32 {
	moving := map[string]int32{}
	out := map[string]map[string]int32{}
	for _, id := range sources {
		maps.Copy(moving, p.in.Standing[id])
	}
	awaited := func(l model.Load) bool { return l.Pods > l.Running() && moving[l.Demand.ID] > 0 }
	for _, h := range p.Hosts[:len(p.Machines)] {
		if slices.ContainsFunc(h.Loads, awaited) {
			out[h.Machine.ID] = p.plannedPods(h)
		}
	}
	return out
}

// keepsMovedPods reports whether pods that a consolidation has moved to the machine still run there, although the plan has them elsewhere
// now. They stay until the machine has lost enough of its pods. If it is unknown which pods run there, a later plan decides.
func keepsMovedPods(p *model.Problem, h *model.Host) bool {
	pods := h.Machine.Running
	known := h.Machine.Surveyed
	worth := 0.0
	for _, id := range mathutil.SortedKeys(pods) {
		d := p.ByID[id]
		if d == nil {
			return true // the pod must not move
		}
		worth += float64(pods[id]) * d.PriceOn(h)
	}
	return !known || (len(pods) > 0 && !lostEnough(h, usedBy(h, worth)))
}
