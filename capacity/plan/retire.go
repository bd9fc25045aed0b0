package plan

import "slices"

const (
	// evictionHours is the default price of an eviction, in hours of one core.
	evictionHours = 2
	// retiringShare is the part of a cluster, by cost, that retires although its pods may not fit elsewhere yet.
	retiringShare = 0.5
	// podBurden is what each pod adds to the use of a machine, as a part of the cost of a node: one with many pods is less likely to run empty.
	podBurden = 0.2
	// retiringBonus is how much better used a retiring machine has to be than another one to be replaced by it. Pods that were kept away from a
	// machine would otherwise return to it.
	retiringBonus = 0.2
)

func evictionPrice(core float64, r *Review) float64 {
	switch {
	case r == nil:
		return 0
	case r.EvictionPrice != nil:
		return price(*r.EvictionPrice)
	}
	return evictionHours * core
}

// priceOfEvicting returns the price of evicting the pods that the survey shows on a machine.
func (p *placer) priceOfEvicting(h *host) float64 {
	weight, stated := p.in.EvictionWeights[h.machine.id]
	if !stated {
		for id, n := range h.machine.running {
			if id != "" {
				weight += float64(n)
			}
		}
	}
	return weight * p.evictionPrice
}

// markRetiring marks machines whose pods fit on the others, the least used first. Pods that must not move count, too, as they may end.
func markRetiring(p *placer) {
	use := func(h *host) float64 {
		part := (h.worth() + podBurden*p.nodePrice*float64(h.pods)) / h.cost
		if p.machineOf(h).Retiring != nil {
			return part - retiringBonus
		}
		return part
	}
	sources := rank(p.hosts, func(h *host) bool { return !h.busy && h.pods > 0 && len(h.trial) == 0 }, use, byRank)
	for _, h := range sources {
		assign(p.placement, &h.toll, 0) // the pods may also end by themselves
	}
	fits := make([]bool, len(sources))
	p.supposeVacated(sources, func() {
		for i, h := range sources {
			fits[i] = h.leaving
		}
	})
	// Where pods come and go, the room for the pods of further machines will be there later.
	left := 0.0
	for _, h := range sources {
		left += retiringShare * h.cost
	}
	for i, h := range sources {
		// The taint would outweigh a soft spread, which is worth more than a saving that may never come.
		spreads := h.has(func(d *demand) bool { return len(d.soft) > 0 })
		littleUsed := h.worth() < h.cost/sparedFactor || h.cost <= left && !spreads
		assign(p.placement, &h.fits, fits[i])
		assign(p.placement, &h.retiring, h.fits || !h.prepaid && littleUsed)
		if h.retiring {
			left -= h.cost
		}
	}
}

// keepRetiring marks the machines of the last search, except those that pending pods need.
func keepRetiring(p *placer) {
	for _, h := range p.hosts[:len(p.machines)] {
		needed := func(d *demand) bool { return d.Pending > 0 && p.open(h, d) > 0 }
		assign(p.placement, &h.retiring, p.machineOf(h).Retiring != nil && !h.has(needed))
		assign(p.placement, &h.fits, h.retiring && p.machineOf(h).Retiring.Fits)
	}
}

// retiring returns the Active machines that are marked, or have no planned pods.
func retiring(p *placer) (out []Retiring) {
	needed := neededBySpreads(p.placement)
	// With a taint on their targets, too, evicted pods could go to the machines that are drained next.
	queued := slices.ContainsFunc(p.hosts, func(h *host) bool { return h.leaving && h.active() }) && p.surveyed()
	for _, h := range p.hosts[:len(p.machines)] {
		if retires(h) {
			out = append(out, Retiring{Machine: h.machine.id, Saving: savingOf(p, h), Price: p.priceOfEvicting(h), Fits: h.fits || h.pods == 0,
				Untainted: needed[h] || queued && h.has(func(d *demand) bool { return p.open(h, d) > 0 })})
		}
	}
	return out
}

func retires(h *host) bool { return h.active() && (h.pods == 0 || h.retiring) && len(h.trial) == 0 }

// savingOf returns what the cluster costs less without a machine.
func savingOf(p *placer, h *host) float64 {
	switch {
	case h.pods > 0 && !h.fits:
		return max(0, h.cost-h.worth())
	case !h.leaving:
		return h.cost - p.nodePrice
	case p.machineOf(h).Allotment.Leaving && p.machineOf(h).Retiring != nil:
		return p.machineOf(h).Retiring.Saving
	}
	return h.saving
}
