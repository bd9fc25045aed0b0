package packers

import (
	"slices"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// maxPremium is how much more the machines of one offering may cost than those that they replace.
const maxPremium = 0.08

// UseOneOffering replaces added machines of several offerings by machines of one offering, each with an equal part of every
// need. A scheduler that does not read plans distributes pods like this: it would fill machines that were chosen for certain
// pods with others, and more machines would be needed. Machines are replaced in groups whose pods accept the same offerings
// and domains. It reports whether it has replaced any.
func UseOneOffering(p *model.Placement) (changed bool) {
	for _, hosts := range partsOf(p.AddedHosts()) {
		first := hosts[0]
		changed = (len(hosts) > 1 && splitEvenly(p, hosts, wholeOfferings(p.Problem, first.Tier, first.Pool.Choice))) || changed
	}
	return changed
}

// wholeOfferings returns the pools of a tier whose offering is in the shortlist with any domain, sorted by name.
func wholeOfferings(p *model.Problem, tier int, c *model.Choice) (pools []*model.Pool) {
	wanted := map[*capacity.Offering]bool{}
	for _, pl := range p.Pools {
		if pl.Choice == c {
			wanted[pl.Offering] = true
		}
	}
	for _, pl := range p.AllPools {
		if pl.Tier == tier && !pl.Avoided && wanted[pl.Offering] {
			pools = append(pools, c.Apply(pl))
		}
	}
	return pools
}

// splitEvenly is UseOneOffering for some hosts and pools.
func splitEvenly(p *model.Placement, hosts []*model.Host, from []*model.Pool) (changed bool) {
	type wish struct {
		demand *model.Demand
		match  model.Match
	}
	accepting := map[wish][]byte{}
	groups := map[string][]*model.Host{}
	for _, h := range hosts {
		if h.Claimed() || h.Has(func(d *model.Demand) bool {
			return !p.Interchangeable(d) || d.Unit.Gang() || d.Ruled() || len(d.Counted) > 0
		}) {
			continue
		}
		pools := slices.Repeat([]byte{1}, len(from)) // 1: accepts all pods
		for _, l := range h.Loads {
			w := wish{demand: l.Demand, match: p.MatchFor(h, l)}
			if accepting[w] == nil {
				accepting[w] = markAccepting(p, from, w.demand, w.match)
			}
			for i, accepts := range accepting[w] {
				pools[i] &= accepts
			}
		}
		groups[string(pools)] = append(groups[string(pools)], h)
	}
	for _, pools := range mathutil.SortedKeys(groups) {
		changed = (len(groups[pools]) > 1 && (&evenSplit{Placement: p, from: from}).replace(groups[pools], pools)) || changed
	}
	return changed
}

// markAccepting returns a 1 for each pool whose nodes are free, have at least a match for pods of d, and have all resources that d requests.
func markAccepting(p *model.Placement, pools []*model.Pool, d *model.Demand, match model.Match) []byte {
	marks := make([]byte, len(pools))
	for i, pl := range pools {
		if pl.Occupied == nil && pl.Shape.Match(d) >= match && !slices.ContainsFunc(d.Dims, func(r int) bool { return pl.Shape.Room[r] <= 0 }) {
			marks[i] = 1
		}
	}
	return marks
}

// evenSplit searches for the cheapest machines of one offering that each have an equal part of the loads.
type evenSplit struct {
	*model.Placement
	from  []*model.Pool
	loads []model.Load
	// unused is the cost of the room that remains unused on each machine: on average half of the largest pod.
	unused float64
	// best are the best machines so far. Better ones have to cost less than limit, including their unused room.
	best  []*model.Host
	limit float64
}

// replace replaces hosts by at most as many hosts of one offering, from pools that are marked with 1.
func (s *evenSplit) replace(replaced []*model.Host, accepting string) bool {
	counts := map[*model.Demand]int32{}
	domains := map[string]bool{}
	for _, h := range replaced {
		s.limit += h.Cost
		domains[h.Pool.Domain] = true
		for _, l := range h.Loads {
			counts[l.Demand] += l.Pods
			s.unused = max(s.unused, l.Demand.PriceOn(h)/2)
		}
	}
	for d, n := range counts {
		s.loads = append(s.loads, model.Load{Demand: d, Pods: n})
	}
	slices.SortFunc(s.loads, model.ByDemand)
	s.limit *= 1 + maxPremium
	return s.Improve(s.Replacing(replaced, func() []*model.Host {
		var pools []*model.Pool // of one offering
		for i, pl := range s.from {
			if accepting[i] == 1 && s.Launchable(pl) > 0 {
				pools = append(pools, pl)
			}
			if i+1 == len(s.from) || s.from[i+1].Offering != pl.Offering {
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
func cheapestOf(pools []*model.Pool, n int) []*model.Pool {
	slices.SortFunc(pools, model.CheapestFirst)
	for n < len(pools) && pools[n].Cost == pools[n-1].Cost {
		n++
	}
	return pools[:n]
}

// distribute puts the loads on as few machines of the pools as possible, and at most on most. It keeps them if they are the best.
func (s *evenSplit) distribute(pools []*model.Pool, most int) {
	n := 1
	each := pools[0].Cost + s.unused
	for _, pl := range pools {
		each += (pl.Cost - pools[0].Cost) / float64(len(pools))
	}
	for r, room := range pools[0].Shape.Room {
		total := int64(0)
		for _, l := range s.loads {
			total += int64(l.Pods) * l.Demand.Request[r]
		}
		if total > 0 {
			n = max(n, int((total-1)/room)+1)
		}
	}
	for ; n <= most && float64(n)*each < s.limit && s.Spend(n); n += 1 + n/50 {
		if hosts := s.drafts(pools, n); len(hosts) < n {
			return
		} else if s.spreadEvenly(hosts) {
			s.best = hosts
			s.limit = float64(n) * each
			return
		}
	}
}

// drafts returns n hosts, equally many from each pool, or fewer if the stock is too small. They are not part of the plan.
func (s *evenSplit) drafts(pools []*model.Pool, n int) (hosts []*model.Host) {
	s.Drafting(nil, func() {
		for last := -1; len(hosts) > last; {
			last = len(hosts)
			for _, pl := range pools {
				if len(hosts) < n && s.Launchable(pl) > 0 {
					h := model.NewHost(pl)
					s.Buy(1, h)
					hosts = append(hosts, h)
				}
			}
		}
	})
	return hosts
}

// spreadEvenly puts an equal part of each load on each host, as far as there is room. It returns false if there is not enough room.
func (s *evenSplit) spreadEvenly(hosts []*model.Host) bool {
	next := 0 // the host that gets the next pod
	for _, l := range s.loads {
		open := slices.Clone(hosts)
		for left := l.Pods; left > 0; {
			open = slices.DeleteFunc(open, func(h *model.Host) bool { return s.Room(h, l.Demand, model.CheckResources) == 0 })
			if len(open) == 0 || !s.Spend(len(open)) {
				return false
			}
			part := max(1, left/int32(len(open)))
			for range min(len(open), int(left)) {
				h := open[next%len(open)]
				next++
				n := min(part, left, s.Room(h, l.Demand, model.CheckResources))
				h.Put(l.Demand, n)
				left -= n
			}
		}
	}
	return true
}
