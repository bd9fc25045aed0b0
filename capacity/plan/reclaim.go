package plan

import (
	"fmt"
	"maps"
	"slices"

	"github.com/drover-sh/drover/capacity"
)

// reclaimSurplus adds reclaims for machines without pods, and cancels those on their way. Offerings that the plan launches
// are not reclaimed at the same time, except machines that a consolidation vacates. Trials stay until their result is known.
func reclaimSurplus(p *placer, plan *Plan) {
	launched := map[string]bool{}
	chosen := map[poolName]bool{} // the plan has selected certain machines
	moves := map[poolName]bool{}  // the surplus includes one of them
	waits := false                // machines that pods will move to are not Ready yet
	// The machines that were launched for a consolidation stay until it ends, as the scheduler may not pack the last pods as planned.
	moving := slices.ContainsFunc(p.hosts[:len(p.machines)], func(h *host) bool { return h.reclaiming() && len(h.machine.running) > 0 })
	awaitsPods := func(h *host) bool { return moving && h.keeps == 1 && h.active() && !h.leaving }
	empty := emptyMachines(p.placement, func(h *host) bool { return h.pods == 0 && !h.machine.reclaimRefused && !awaitsPods(h) })
	for _, h := range p.hosts {
		waits = waits || h.keeps > 0 && h.state() == stateInFlight
		if h.added() {
			// Pods that stay pending may be those that a consolidation has moved.
			waits = waits || len(h.trial) > 0 || h.has(func(d *demand) bool { return p.of(d).unused })
			launched[h.pool.offeringName] = true
		} else if h.leaving {
			chosen[h.at()] = true
		}
	}
	surplus, candidates, active := map[poolName][]string{}, map[poolName][]string{}, map[poolName]int{}
	watched, saving := witnesses(p.placement), map[poolName]float64{}
	for _, h := range p.hosts[:len(p.machines)] {
		m, at := p.machineOf(h), h.at()
		if len(h.trial) > 0 || watched[h] || h.pods == 0 && awaitsPods(h) {
			plan.NeedsStanding = true
			continue
		}
		if launched[m.Offering] && !h.leaving || m.State == MachineReclaiming {
			continue
		}
		free := h.pods == 0
		if free && h.active() {
			free, plan.NeedsStanding = (h.keeps == 0 || !keepsMovedPods(p.problem, h)) && !evictsUnpaid(p, h), true
		}
		if m.State == MachineInFlight {
			if free && !p.in.Held {
				plan.Cancel = append(plan.Cancel, m.ID)
			}
			continue
		}
		if active[at]++; !free && (chosen[at] || h.keeps > 0) || h.leaving && (waits || mayMoveTo(p.placement, h, empty)) {
			continue
		}
		if candidates[at] = append(candidates[at], m.ID); free {
			surplus[at], moves[at] = append(surplus[at], m.ID), moves[at] || h.leaving
			saving[at] += savingOf(p, h)
		}
	}
	for _, at := range slices.SortedFunc(maps.Keys(surplus), poolName.compare) {
		set := ReclaimSet{
			Offering: at.offeringName, Domain: at.domain,
			Candidates: candidates[at], Surplus: surplus[at], Count: int32(len(surplus[at])),
			Reason: fmt.Sprintf("no pod needs %d of %d machines", len(surplus[at]), active[at]), Cause: capacity.RemovalSurplus,
			Saving: saving[at] / float64(len(surplus[at])),
		}
		if moves[at] {
			set.Cause, set.Targets = capacity.RemovalConsolidated, targets(p, set.Surplus)
			set.Reason = fmt.Sprintf("moving the pods off %d of %d machines costs less", len(surplus[at]), active[at])
		}
		if !p.in.Held {
			plan.Reclaims = append(plan.Reclaims, set)
			continue
		}
		if set.Reason += "; held"; p.in.HeldReason != "" {
			set.Reason += ": " + p.in.HeldReason
		}
		plan.Withheld = append(plan.Withheld, set)
	}
}

// evictsUnpaid reports whether pods run on a machine without planned pods, although no consolidation has paid for their eviction.
func evictsUnpaid(p *placer, h *host) bool { return !h.leaving && p.priceOfEvicting(h) > 0 }

// targets returns the planned pods of the machines that have a free place for a need whose pods run on one of the sources.
func targets(p *placer, sources []string) map[string]map[string]int32 {
	moving, out := map[string]int32{}, map[string]map[string]int32{}
	for _, id := range sources {
		maps.Copy(moving, p.in.Standing[id])
	}
	for _, h := range p.hosts[:len(p.machines)] {
		running := h.machine.running
		if h.has(func(d *demand) bool { return moving[d.ID] > 0 && h.podsOf(d) > running[d.ID] }) {
			out[h.machine.id] = allotmentOf(h).Pods
		}
	}
	return out
}

// keepsMovedPods reports whether pods that a consolidation has moved to the machine still run there, although the plan has them elsewhere
// now. They stay until the machine has lost enough of its pods. If it is unknown which pods run there, a later plan decides.
func keepsMovedPods(p *problem, h *host) bool {
	pods, known := h.machine.running, h.machine.surveyed
	worth := 0.0
	for _, id := range sorted(pods) {
		d := p.byID[id]
		if d == nil {
			return true // the pod must not move
		}
		worth += float64(pods[id]) * d.priceOn(h)
	}
	return !known || len(pods) > 0 && !lostEnough(h, usedBy(h, worth))
}
