package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/drover-sh/drover/capacity"
)

// movableShare is how full a new node may be for emptyNewHosts to try it. The pods of fuller nodes rarely fit on others.
const movableShare = 0.5

// reduceCost drops added nodes without pods, moves pods that fit on other nodes, and replaces nodes by cheaper ones. It
// reports whether this has freed any stock.
func (p *planner) reduceCost() bool {
	p.journal = p.journal[:0]
	if !slices.ContainsFunc(p.hosts, func(h *host) bool { return h.machine == nil }) {
		return false
	}
	freed := !p.repacked && p.repack(0)
	p.repacked = true
	p.emptyNewHosts()
	p.journal = p.journal[:0]
	freed = p.dropEmpty() || freed
	for i, h := range p.hosts {
		if h.machine == nil && !h.chosen {
			if smaller := p.replace(h); smaller != nil {
				p.hosts[i] = smaller
				freed = true
			}
		}
	}
	return freed
}

// dropEmpty returns added hosts without pods to the stock. It reports whether there were any.
func (p *planner) dropEmpty() (dropped bool) {
	p.hosts = slices.DeleteFunc(p.hosts, func(h *host) bool {
		if h.machine != nil || h.pods > 0 {
			return false
		}
		p.buy(h.slot, -1)
		dropped = true
		return true
	})
	return dropped
}

// emptyNewHosts moves the pods of little used new nodes to other hosts. Free room only becomes less, so each node is tried once.
func (p *planner) emptyNewHosts() {
	var sources []*host
	for _, h := range p.hosts {
		if h.machine == nil && !h.chosen && h.pods > 0 && share(h.shape.room, h.free) <= movableShare {
			sources = append(sources, h)
		}
	}
	slices.SortStableFunc(sources, func(a, b *host) int {
		return cmp.Or(
			cmp.Compare(share(a.shape.room, a.free), share(b.shape.room, b.free)),
			cmp.Compare(b.cost, a.cost),
			cmp.Compare(a.shape.key, b.shape.key),
		)
	})
	to := p.fullestFirst()
	for _, h := range sources {
		if share(h.shape.room, h.free) <= movableShare {
			p.vacate(h, to, false)
		}
	}
}

// replace returns a cheaper node for the same pods in the same domains; nil if there is none.
func (p *planner) replace(h *host) *host {
	p.buy(h.slot, -1)
	best := p.cheaper(h, h.cost)
	if best < 0 {
		p.buy(h.slot, 1)
		return nil
	}
	smaller := p.newHost(best)
	for _, l := range slices.Clone(h.loads) {
		p.apply(h, l.demand, -l.pods)
		p.apply(smaller, l.demand, l.pods)
	}
	return smaller
}

// cheaper returns the slot with the cheapest nodes that can run the pods of h in the same domains; -1 if none costs less
// than h and at most limit.
func (p *planner) cheaper(h *host, limit float64) int {
	best, least := -1, p.priceFor(h.cost, h.shape, h.loads...)
	for i, sl := range p.slots {
		if p.stock(i) == 0 || sl.cost > limit || !sl.open(h.priority()) {
			continue
		}
		if c := p.priceFor(sl.cost, sl.shape, h.loads...); c < least && p.carries(i, h) {
			best, least = i, c
		}
	}
	return best
}

func (h *host) priority() int32 {
	priority := int32(math.MinInt32)
	for _, l := range h.loads {
		priority = max(priority, l.demand.Profile.Priority)
	}
	return priority
}

func (p *planner) carries(slot int, h *host) bool {
	sh := p.slots[slot].shape
	free := slices.Clone(sh.room)
	for _, l := range h.loads {
		d := l.demand
		if !sh.acceptsPods(d) || sh.perNode(d, free) < l.pods || sh.together(d.unit) != h.shape.together(d.unit) {
			return false
		}
		take(free, d, l.pods)
		for key := range d.counts {
			if sh.labels[key] != h.shape.labels[key] {
				return false
			}
		}
		for _, a := range d.domainAnti {
			if sh.labels[a.TopologyKey] != h.shape.labels[a.TopologyKey] {
				return false
			}
		}
	}
	return true
}

// keepsMovedPods reports whether pods that a consolidation has moved to the machine still run there, although the plan has them elsewhere
// now. They stay until the machine has lost enough of its pods. If it is unknown which pods run there, a later plan decides.
func (p *planner) keepsMovedPods(h *host) bool {
	if h.keeps == 0 || h.state() != MachineActive {
		return false
	}
	p.needsStanding = true
	pods, known := p.in.Standing[h.machine.ID]
	worth := 0.0
	for _, id := range sorted(pods) {
		d := p.byID[id]
		if d == nil {
			return true // the pod must not move
		}
		worth += float64(pods[id]) * d.price
	}
	return !known || len(pods) > 0 && !h.lostEnough(h.usedBy(worth))
}

// giveBack adds reclaims for machines without pods, and cancels those on their way. Offerings that the plan launches are not
// reclaimed at the same time.
func (p *planner) giveBack(plan *Plan) {
	launched := map[string]bool{}
	for _, h := range p.hosts {
		if h.machine == nil {
			launched[p.slots[h.slot].offering.Name] = true
		}
	}
	type pool struct{ offering, domain string }
	surplus := map[pool][]string{}
	candidates := map[pool][]string{}
	active := map[pool]int{}
	chosen := map[pool]bool{} // the plan has selected certain machines
	waits := false            // machines that pods will move to are not Ready yet
	for _, h := range p.hosts {
		waits = waits || h.keeps > 0 && h.state() == MachineInFlight
		if h.leaving {
			chosen[pool{h.machine.Offering, h.machine.Domain}] = true
		}
	}
	for _, h := range p.hosts {
		m := h.machine
		if m == nil || launched[m.Offering] && !h.leaving || m.State == MachineReclaiming {
			continue
		}
		free := h.pods == 0 && !p.keepsMovedPods(h)
		if m.State == MachineInFlight {
			if free && !p.in.Held {
				plan.Cancel = append(plan.Cancel, m.ID)
			}
			continue
		}
		at := pool{m.Offering, m.Domain}
		active[at]++
		if !free && (chosen[at] || h.keeps > 0) || h.leaving && waits {
			continue
		}
		candidates[at] = append(candidates[at], m.ID)
		if free {
			surplus[at] = append(surplus[at], m.ID)
		}
	}
	pools := make([]pool, 0, len(surplus))
	for at := range surplus {
		pools = append(pools, at)
	}
	slices.SortFunc(pools, func(a, b pool) int {
		return cmp.Or(cmp.Compare(a.offering, b.offering), cmp.Compare(a.domain, b.domain))
	})
	for _, at := range pools {
		slices.Sort(candidates[at])
		slices.Sort(surplus[at])
		set := ReclaimSet{
			Offering: at.offering, Domain: at.domain,
			Candidates: candidates[at], Surplus: surplus[at], Count: int32(len(surplus[at])),
			Reason: fmt.Sprintf("no pod needs %d of %d machines", len(surplus[at]), active[at]), Cause: capacity.RemovalSurplus,
		}
		if chosen[at] {
			set.Cause = capacity.RemovalConsolidated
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
