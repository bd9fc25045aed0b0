package plan

import (
	"slices"

	"github.com/drover-sh/drover/capacity"
)

// maxPremium is how much more the machines of one offering may cost than those that they replace.
const maxPremium = 0.08

// useOneOffering replaces added machines of several offerings by machines of one offering, each with an equal part of every
// need. A scheduler that does not read plans distributes pods like this: it would fill machines that were chosen for certain
// pods with others, and more machines would be needed. Machines are replaced in groups whose pods accept the same offerings
// and domains. It reports whether it has replaced any.
func useOneOffering(p *placement) (changed bool) {
	for _, hosts := range partsOf(p.addedHosts()) {
		first := hosts[0]
		changed = len(hosts) > 1 && splitEvenly(p, hosts, wholeOfferings(p.problem, first.tier, first.pool.choice)) || changed
	}
	return changed
}

// wholeOfferings returns the pools of a tier whose offering is in the shortlist with any domain, sorted by name.
func wholeOfferings(p *problem, tier int, c *choice) (pools []*pool) {
	wanted := map[*capacity.Offering]bool{}
	for _, pl := range p.pools {
		if pl.choice == c {
			wanted[pl.offering] = true
		}
	}
	for _, pl := range p.all {
		if pl.tier == tier && !pl.avoided && wanted[pl.offering] {
			pools = append(pools, c.apply(pl))
		}
	}
	return pools
}

// splitEvenly is useOneOffering for some hosts and pools.
func splitEvenly(p *placement, hosts []*host, from []*pool) (changed bool) {
	accepting := map[*demand][]byte{}
	groups := map[string][]*host{}
	for _, h := range hosts {
		if h.claimed() || h.has(func(d *demand) bool { return !p.interchangeable(d) || d.unit.gang() || d.ruled() || len(d.counted) > 0 }) {
			continue
		}
		pools := slices.Repeat([]byte{1}, len(from)) // 1: accepts all pods
		for _, l := range h.loads {
			if accepting[l.demand] == nil {
				accepting[l.demand] = markAccepting(p, from, l.demand)
			}
			for i, accepts := range accepting[l.demand] {
				pools[i] &= accepts
			}
		}
		groups[string(pools)] = append(groups[string(pools)], h)
	}
	for _, pools := range sorted(groups) {
		changed = len(groups[pools]) > 1 && (&evenSplit{placement: p, from: from}).replace(groups[pools], pools) || changed
	}
	return changed
}

// markAccepting returns a 1 for each pool whose nodes are free, accept pods of d and have all resources that d requests.
func markAccepting(p *placement, pools []*pool, d *demand) []byte {
	marks := make([]byte, len(pools))
	for i, pl := range pools {
		if pl.occupied == nil && p.roomOnNew(pl.shape, d, nodeSelection|checkExclusions) > 0 && !slices.ContainsFunc(d.dims, func(r int) bool { return pl.shape.room[r] <= 0 }) {
			marks[i] = 1
		}
	}
	return marks
}

// evenSplit searches for the cheapest machines of one offering that each have an equal part of the loads.
type evenSplit struct {
	*placement
	from  []*pool
	loads []load
	// unused is the cost of the room that remains unused on each machine: on average half of the largest pod.
	unused float64
	// best are the best machines so far. Better ones have to cost less than limit, including their unused room.
	best  []*host
	limit float64
}

// replace replaces hosts by at most as many hosts of one offering, from pools that are marked with 1.
func (s *evenSplit) replace(replaced []*host, accepting string) bool {
	counts, domains := map[*demand]int32{}, map[string]bool{}
	for _, h := range replaced {
		s.limit += h.cost
		domains[h.pool.domain] = true
		for _, l := range h.loads {
			counts[l.demand] += l.pods
			s.unused = max(s.unused, l.demand.priceOn(h)/2)
		}
	}
	for d, n := range counts {
		s.loads = append(s.loads, load{d, n})
	}
	slices.SortFunc(s.loads, byDemand)
	s.limit *= 1 + maxPremium
	return s.improve(s.replacing(replaced, func() []*host {
		var pools []*pool // of one offering
		for i, pl := range s.from {
			if accepting[i] == 1 && s.launchable(pl) > 0 {
				pools = append(pools, pl)
			}
			if i+1 == len(s.from) || s.from[i+1].offering != pl.offering {
				if len(pools) >= len(domains) {
					s.distribute(cheapestOf(pools, len(domains)), len(replaced))
				}
				pools = pools[:0]
			}
		}
		return s.best
	}))
}

// cheapestOf returns the n cheapest pools, and further ones that cost no more than these.
func cheapestOf(pools []*pool, n int) []*pool {
	slices.SortFunc(pools, cheapestFirst)
	for n < len(pools) && pools[n].cost == pools[n-1].cost {
		n++
	}
	return pools[:n]
}

// distribute puts the loads on as few machines of the pools as possible, and at most on most. It keeps them if they are the best.
func (s *evenSplit) distribute(pools []*pool, most int) {
	n, each := 1, pools[0].cost+s.unused
	for _, pl := range pools {
		each += (pl.cost - pools[0].cost) / float64(len(pools))
	}
	for r, room := range pools[0].shape.room {
		total := int64(0)
		for _, l := range s.loads {
			total += int64(l.pods) * l.demand.request[r]
		}
		if total > 0 {
			n = max(n, int((total-1)/room)+1)
		}
	}
	for ; n <= most && float64(n)*each < s.limit && s.spend(n); n += 1 + n/50 {
		if hosts := s.drafts(pools, n); len(hosts) < n {
			return
		} else if s.spreadEvenly(hosts) {
			s.best, s.limit = hosts, float64(n)*each
			return
		}
	}
}

// drafts returns n hosts, equally many from each pool, or fewer if the stock is too small. They are not part of the plan.
func (s *evenSplit) drafts(pools []*pool, n int) (hosts []*host) {
	s.drafting(nil, func() {
		for last := -1; len(hosts) > last; {
			last = len(hosts)
			for _, pl := range pools {
				if len(hosts) < n && s.launchable(pl) > 0 {
					h := newHost(pl)
					s.buy(1, h)
					hosts = append(hosts, h)
				}
			}
		}
	})
	return hosts
}

// spreadEvenly puts an equal part of each load on each host, as far as there is room. It returns false if there is not enough room.
func (s *evenSplit) spreadEvenly(hosts []*host) bool {
	next := 0 // the host that gets the next pod
	for _, l := range s.loads {
		open := slices.Clone(hosts)
		for left := l.pods; left > 0; {
			open = slices.DeleteFunc(open, func(h *host) bool { return s.room(h, l.demand, checkResources) == 0 })
			if len(open) == 0 || !s.spend(len(open)) {
				return false
			}
			part := max(1, left/int32(len(open)))
			for range min(len(open), int(left)) {
				h := open[next%len(open)]
				next++
				n := min(part, left, s.room(h, l.demand, checkResources))
				h.put(l.demand, n)
				left -= n
			}
		}
	}
	return true
}
