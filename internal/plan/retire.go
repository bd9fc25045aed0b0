package plan

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/plan/alternatives"
	"github.com/drover-sh/drover/internal/plan/incremental"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// A saving is compared only with the nodes that it removes. With a share of the cluster's cost, one GPU node would protect any waste beside it. If
// the pods of an underused machine never end, it costs about the price of their evictions before it is drained.

const (
	// evictionHours is the default price of an eviction, in hours of one core.
	evictionHours = 1
	// retiringShare is the part of a cluster, by cost, that retires although its pods may not fit elsewhere yet.
	retiringShare = 0.5
	// retiringPerWaste bounds that part, as a multiple of what the machines waste.
	retiringPerWaste = 10
	// podBurden is what each pod adds to the use of a machine, as a part of the cost of a node: one with many pods is less likely to run empty.
	podBurden = 0.2
	// retiringBonus is how much better used a retiring machine has to be than another one to be replaced by it. Pods that were kept away from a
	// machine would otherwise return to it.
	retiringBonus = 0.2
	// staysOversizedFactor replaces sparedFactor for a machine that is oversized already, as the number of its Jobs varies.
	staysOversizedFactor = 2
)

func evictionPrice(core float64, r *Review) float64 {
	switch {
	case r == nil:
		return 0
	case r.EvictionPrice != nil:
		return mathutil.Price(*r.EvictionPrice)
	}
	return evictionHours * core
}

// priceOfEvicting returns the price of evicting the pods that the survey shows on a machine.
func (p *placer) priceOfEvicting(h *model.Host) float64 {
	weight, stated := p.in.EvictionWeights[h.Machine.ID]
	if !stated && h.Machine.Surveyed {
		weight = float64(h.Resting.Pods)
		for id, n := range h.Machine.RunningDemands {
			if id != "" {
				weight += float64(n)
			}
		}
	}
	return weight * p.evictionPrice
}

// markRetiring marks machines whose pods fit on the others, the least used first. Pods that must not move count, too, as they may end.
// It returns the lap after its step.
func markRetiring(p *placer) model.Lap {
	use := func(h *model.Host) float64 {
		part := (h.Worth() + podBurden*p.NodePrice*float64(h.Pods)) / h.Cost
		if p.machineOf(h).Retiring != nil {
			return part - retiringBonus
		}
		return part
	}
	sources := model.Rank(p.Hosts, func(h *model.Host) bool { return !h.Busy && h.Pods > 0 && len(h.Trial) == 0 }, use, model.ByRank)
	for _, h := range sources {
		model.Assign(p.Placement, &h.Toll, 0) // the pods may also end by themselves
	}
	step := p.in.Memory.search.retiring.Step(sources, p.in.Review.MaxLoads)
	fits := fitting(p, sources, step)
	// Where pods come and go, the room for the pods of further machines will be there later.
	left := retiringBudget(sources)
	for i, h := range sources {
		// The taint would outweigh a soft spread, which is worth more than a saving that may never come.
		spreads := h.Has(func(d *model.Demand) bool { return len(d.Soft) > 0 })
		littleUsed := h.Worth() < h.Cost/sparedFactor || (h.Cost <= left && !spreads)
		model.Assign(p.Placement, &h.Fits, fits[i])
		model.Assign(p.Placement, &h.Retiring, h.Fits || (!h.Prepaid && littleUsed))
		if h.Retiring {
			left -= h.Cost
			model.Assign(p.Placement, &h.Oversized, isOversized(p, h.Host))
		}
	}
	return step.Next(nil)
}

// isOversized reports whether a far cheaper node would hold the pods of a large machine. Their worth alone does not show that, as there may
// be no such offering, or no stock.
func isOversized(p *placer, h *model.Host) bool {
	if p.machineOf(h).Allocatable[corev1.ResourceCPU] < sparedMilliCPU || h.Prepaid {
		return false
	}
	factor := float64(sparedFactor)
	if wasOversized(p, h) {
		factor = staysOversizedFactor
	}
	limit := p.NodePrice + (h.Cost-p.NodePrice)/factor*(1+mathutil.Tiny)
	if h.Worth() > limit {
		return false
	}
	pl := cheapestPool(p.Placement, h, limit)
	return pl != nil && alternatives.MayExchange(p.Placement, h, pl)
}

func wasOversized(p *placer, h *model.Host) bool {
	last := p.machineOf(h).Retiring
	return last != nil && last.Oversized
}

// fitting returns for each source whether its pods fit on the others. For those outside of the step, it returns the earlier result.
func fitting(p *placer, sources []model.Ranked, step model.Step) []bool {
	fits := make([]bool, len(sources))
	taken := step.Taken()
	var earlier []*model.Host // they have the first claim to the free room
	for i, h := range sources {
		last := p.machineOf(h.Host).Retiring
		fits[i] = !taken[h.Host] && last != nil && last.Fits
		if fits[i] && p.in.Memory.search.retiring.Examined(h.Host) {
			earlier = append(earlier, h.Host)
		}
	}
	p.Effort = effortFor(step, p.Effort)
	p.supposeVacated(earlier, step.Hosts, func() {
		for i, h := range sources {
			fits[i] = fits[i] || h.Leaving
		}
	})
	return fits
}

// retiringBudget returns how many machines may retire, by cost. One little used machine is no reason to taint half of a large cluster.
func retiringBudget(machines []model.Ranked) float64 {
	var cost, waste float64
	for _, h := range machines {
		cost += h.Cost
		waste += max(0, h.Cost-h.Worth())
	}
	return min(retiringShare*cost, retiringPerWaste*waste)
}

// keepRetiring marks the machines of the last search, except those that pending pods need.
func keepRetiring(p *placer) {
	for _, h := range p.Hosts[:len(p.Machines)] {
		needed := func(d *model.Demand) bool { return d.Pending > 0 && p.Open(h, d) > 0 }
		model.Assign(p.Placement, &h.Retiring, p.machineOf(h).Retiring != nil && !h.Has(needed))
		model.Assign(p.Placement, &h.Fits, h.Retiring && p.machineOf(h).Retiring.Fits)
		model.Assign(p.Placement, &h.Oversized, h.Retiring && wasOversized(p, h))
	}
}

// retiring returns the Active machines that are marked, or have no planned pods.
func retiring(p *placer, taints []incremental.Taint) (out []Retiring) {
	// With a taint on their targets, too, evicted pods could go to the machines that are drained next.
	queued := slices.ContainsFunc(p.Hosts, func(h *model.Host) bool { return h.Leaving && h.Active() }) && p.Surveyed()
	count := 0
	for _, taint := range taints {
		if taint != incremental.NotRetiring {
			count++
		}
	}
	out = slices.Grow(out, count)
	for _, h := range p.Hosts[:len(p.Machines)] {
		if retires(h) {
			out = append(out, Retiring{Machine: h.Machine.ID, Saving: savingOf(p, h), Price: p.priceOfEvicting(h), Fits: h.Fits || h.Pods == 0,
				Oversized: h.Oversized || (h.Pods == 0 && wasOversized(p, h)),
				Untainted: taints[h.Machine.Index] == incremental.Untainted || (queued && h.Has(func(d *model.Demand) bool { return p.Open(h, d) > 0 }))})
		}
	}
	return out
}

func retires(h *model.Host) bool {
	return h.Active() && (h.Pods == 0 || h.Retiring) && len(h.Trial) == 0
}

// savingOf returns what the cluster costs less without a machine.
func savingOf(p *placer, h *model.Host) float64 {
	switch {
	case h.Pods > 0 && !h.Fits:
		return max(0, h.Cost-h.Worth())
	case !h.Leaving:
		return h.Cost - p.NodePrice
	case p.machineOf(h).Allotment.Leaving && p.machineOf(h).Retiring != nil:
		return p.machineOf(h).Retiring.Saving
	}
	return h.Saving
}
