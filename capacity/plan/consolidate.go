package plan

import (
	"cmp"
	"math"
	"slices"
)

const (
	// minSaving is the least part of a cluster's cost that a consolidation has to save.
	minSaving = 0.05
	// spareRoom is the part of a machine that a consolidation leaves free if it has several kinds of pods: the scheduler may
	// place them in another order than planned.
	spareRoom = 0.05
	// maxSpareNodes is how many more nodes than its pods need may replace a machine, if the scheduler may fail to pack them tightly.
	maxSpareNodes = 3
	// lostShare is the part of its pods, by cost, that a machine has to lose before pods that a consolidation has moved
	// there may move again.
	lostShare = 0.2
	// maxSearch bounds how many hosts a consolidation examines, as every plan repeats the search. The next consolidation
	// continues where it ends.
	maxSearch = 10_000_000
)

// consolidation looks for machines whose pods can move to free room or to cheaper machines. It starts from where the pods run
// and decides about all machines at once. Machines to reclaim are marked as leaving. The others are marked to keep
// their pods, except those that it could not consider or had to leave out, and that get no pods. There is no further consolidation until the last
// leaving machine is gone, so that no pod moves twice.
type consolidation struct{ *placer }

// run starts only if the cluster is quiet. If Cluster.Consolidate is not set, it only reports in Plan.Wasteful whether it would save enough.
func (c consolidation) run(plan *Plan) {
	c.keepReturned()
	price, worth := 0.0, 0.0
	for _, h := range c.hosts {
		h.leaving = h.leaving && h.pods == 0 // it is needed again if the demand has grown
		if !h.onTrial() {
			price += h.cost - c.nodePrice
			worth += h.worth()
		}
	}
	if price-worth < minSaving*price {
		return
	}
	plan.NeedsStanding = true
	if !c.quiet() || !surveyed(c.placement) || !c.try(c.startFromSurvey) {
		return
	}
	before, used := make(map[*host]int64, len(c.hosts)), make(map[*host]int32, len(c.hosts))
	limited, allowed := c.in.MaxMoves > 0, c.in.Consolidate && !c.in.Held
	for _, h := range c.hosts {
		if used[h] = h.usedBy(h.worth()); h.lostEnough(used[h]) {
			h.keeps = 0
		} else if h.keeps > 0 {
			h.keeps = max(h.keeps, used[h])
		}
		if len(h.loads) > 1 {
			h.free.reduce(spareRoom, h.shape.room)
		}
		before[h] = h.pods
	}
	c.effort = min(c.effort, maxSearch)
	complete := false
	c.try(func() bool {
		plan.Wasteful, complete = c.search(math.MaxInt32, (1-minSaving)*c.price())
		return plan.Wasteful && allowed && !limited
	})
	if !plan.Wasteful || !allowed {
		return
	}
	if limited {
		c.effort = maxSearch
		c.search(c.in.MaxMoves, c.price())
	}
	c.try(func() bool { return repack(c.placement, spareRoom) && newRehearsal(c.placement).succeeds() })
	for _, h := range c.hosts {
		considered := complete && !limited && !h.mustWait()
		if !h.leaving && h.pods > 0 && (considered || h.pods > before[h]) {
			h.keeps = max(h.keeps, used[h], 1)
		}
	}
}

// quiet reports whether no machine is on its way or being drained, and no pending pod waits for a place that the plan has. Pods
// that the scheduler has refused do not count, nor do their machines, as they may wait for ever.
func (c consolidation) quiet() bool {
	refused := make([]bool, len(c.demands))
	for _, h := range c.hosts {
		if h.leaving || !h.active() && !h.onTrial() {
			return false
		}
		for _, d := range h.full {
			refused[d.index] = true
		}
	}
	return !slices.ContainsFunc(c.demands, func(d *demand) bool {
		return d.Pending > c.missing(d) && !refused[d.index] && c.of(d).need == nil && c.launchBlocked(d) == ""
	})
}

// keepReturned marks machines that return to service in the middle of a consolidation, because the scheduler has not packed the pods
// as planned. They get evicted pods, which must not move again.
func (c consolidation) keepReturned() {
	draining := func(h *host) bool { return h.state() == MachineReclaiming && h.pods == 0 }
	if !slices.ContainsFunc(c.hosts, draining) || !slices.ContainsFunc(c.hosts, func(h *host) bool { return h.keeps > 0 }) {
		return
	}
	for _, h := range c.hosts {
		if h.state() == MachineReclaiming && h.pods > 0 {
			h.keeps = 1
		}
	}
}

// price is the cost of the machines with pods.
func (c consolidation) price() (sum float64) {
	for _, h := range c.hosts {
		if h.pods > 0 && !h.onTrial() {
			sum += h.cost
		}
	}
	return sum
}

// startFromSurvey replaces the planned places of pods by those where they run. Pods that run where the plan has no room
// for them get places on other machines, as the next plan would otherwise launch machines for them. It returns false if the
// places of some pods are unknown.
func (c consolidation) startFromSurvey() bool {
	planned, beyond := placeSurveyed(c.placement)
	for _, e := range planned { // pending pods keep their places
		if d := e.demand; d.Pending > 0 {
			c.place(e.host, d, max(0, min(e.pods-e.host.podsOf(d), c.missing(d), c.capacity(e.host, d))))
		}
	}
	headroom := slices.DeleteFunc(planned, func(e hostLoad) bool { return e.demand.Headroom == 0 })
	for _, d := range c.demands {
		shrink(c.placement, d)
	}
	for _, e := range beyond {
		c.fill(e.demand, e.pods, e.demand.domainsOf(e.host), false)
	}
	for _, d := range c.demands {
		lost := restoreHeadroom(c.placement, d, headroom)
		if c.fill(d, lost, where{}, false) < lost || c.missing(d) > d.Pending+d.Headroom {
			return false
		}
	}
	return true
}

// search moves the pods off up to most machines, and reports whether the price is then within the limit. If the scheduler may
// fail to place the pods, it starts again with vacateRehearsed, which may leave out machines: then complete is false.
func (c consolidation) search(most int32, limit float64) (saves, complete bool) {
	complete = c.try(func() bool {
		c.vacateAll(most)
		saves = c.price() <= limit
		return !saves || newRehearsal(c.placement).succeeds()
	})
	if !complete {
		c.vacateRehearsed(most)
		saves = c.price() <= limit
	}
	return saves, complete
}

// vacateAll starts with the machines whose cost is highest compared with their pods. It first uses only free room, and then also
// new machines that are cheaper.
func (c consolidation) vacateAll(most int32) {
	for _, launch := range []bool{false, true} {
		m := newMover(c.placer)
		for _, h := range c.sources(func(h *host) float64 { return h.worth() / h.cost }) {
			if m.vacate(h.host, launch); launch && !h.leaving {
				m.exchange(h.host)
			}
			if h.leaving {
				if most--; most == 0 {
					return
				}
			}
		}
	}
}

// vacateRehearsed rehearses the move of each machine together with those before it. It starts with the machines that waste most,
// as the moves may exclude each other.
func (c consolidation) vacateRehearsed(most int32) {
	m, r := newMover(c.placer), newRehearsal(c.placement)
	ways := []func(*host){func(h *host) { m.vacate(h, true) }, m.exchange}
	for spare := 1; spare <= maxSpareNodes; spare++ {
		ways = append(ways, func(h *host) { m.vacateWithSpareNodes(h, spare) })
	}
	for _, h := range c.sources(func(h *host) float64 { return h.worth() - h.cost }) {
		for _, move := range ways {
			if most > 0 && c.effort > 0 && m.try(func() bool { move(h.host); return h.leaving && r.succeeds() }) {
				most--
				break
			}
		}
	}
}

// sources returns the hosts whose pods may move, sorted by a figure.
func (c consolidation) sources(figure func(*host) float64) []ranked {
	movable := func(h *host) bool {
		return !h.mustWait() && h.pods > 0 && h.keeps <= 0 && !h.has((*demand).grouped) && h.worth() <= (1-minSaving)*h.cost
	}
	return rank(c.hosts, movable, figure, func(a, b ranked) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.shape.key, b.shape.key))
	})
}

// mustWait reports whether the host cannot be reclaimed yet: it is not settled, has a pod that must not move, was refused, or is a trial.
func (h *host) mustWait() bool {
	return !h.settled() || h.fixed || h.machine.ReclaimRefused || len(h.trial) > 0
}

// worth is the least that the host's pods would cost on other nodes.
func (h *host) worth() (sum float64) {
	for _, l := range h.loads {
		sum += float64(l.pods) * l.demand.price
	}
	return sum
}

// usedBy returns the worth of pods in the unit of Allotment.Keeps: thousandths of the host's cost.
func (h *host) usedBy(worth float64) int32 { return max(1, int32(min(1000*worth/h.cost, 1<<30))) }

// lostEnough reports whether the host has lost so many pods that those which a consolidation has moved there may move again.
func (h *host) lostEnough(used int32) bool { return float64(used) < (1-lostShare)*float64(h.keeps) }
