package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/drover-sh/drover/capacity"
)

// A search for a pool goes in rounds. The pending pods get places on new nodes of the least doubtful pool, as usual. Beside these,
// nodes without planned pods are launched in pools with other traits. The scheduler uses whichever it accepts, and the rest is
// reclaimed. All these nodes are trials. The first round has room for all pods in each pool, and later rounds one node.

const (
	// maxTrialPools bounds the pools of a round for pods that have to be in the same domains.
	maxTrialPools = 8
	// maxSpareTrials bounds the trials without planned pods in a cluster.
	maxSpareTrials = 64
	// maxTrialCost bounds the price of the room for all pods in further pools, as a multiple of the price of their planned nodes.
	maxTrialCost = 32
)

// markTrials marks the added nodes for pods with a search. If nothing is left to try for some pods, it reports the setback for a pause.
func (p *planner) markTrials() {
	for _, d := range p.demands {
		s := &p.of(d).setbacks
		if s.need == nil || d.Pending == 0 {
			continue
		}
		for _, h := range p.addedHosts() {
			if h.podsOf(d) > 0 && !h.claimed() {
				assign(p.placement, &h.trial, append(h.trial, d))
			}
		}
		if p.missing(d) == 0 || slices.ContainsFunc(p.hosts, func(h *host) bool { return h.awaits(d) }) {
			continue
		}
		for _, b := range s.pools {
			if b.Closed {
				p.reasons[d.index].why = whyPaused(s, d)
				if !s.need.Closed {
					p.plan.Setbacks = append(p.plan.Setbacks, p.addSetback(d, Setback{Need: d.ID, Closed: true}))
				}
				break
			}
		}
	}
}

// round is the part of a round for pods of a demand that have to be in the same domains.
type round struct {
	*placement
	demand *demand
	within where
	// hosts are the added nodes with the pods. cost is their price.
	hosts []*host
	pods  int32
	cost  float64
}

// addSpareTrials adds the trials without planned pods. They get the stock and the limits that all other nodes have left.
func (p *planner) addSpareTrials() {
	var rounds []*round
	left := int32(maxSpareTrials)
	for _, h := range p.hosts {
		if !h.added() && len(h.trial) > 0 && h.pods == 0 {
			left--
		}
		for _, d := range h.trial {
			if s := &p.of(d).setbacks; !h.added() || d.unit.gang() || len(s.pools) == 0 || s.doubt(h.pool) == doubtNone {
				continue
			}
			w := pinned(d, h)
			i := slices.IndexFunc(rounds, func(r *round) bool { return r.demand == d && slices.Equal(r.within.labels, w.labels) })
			if i < 0 {
				i, rounds = len(rounds), append(rounds, &round{placement: p.placement, demand: d, within: w})
			}
			r := rounds[i]
			r.hosts, r.pods, r.cost = append(r.hosts, h), r.pods+h.podsOf(d), r.cost+h.cost
		}
	}
	for i, r := range rounds {
		left -= r.extend(ceilDiv(max(left, 0), int32(len(rounds)-i)))
	}
}

// pinned returns the domains of h that the known rules for d may depend on.
func pinned(d *demand, h *host) (w where) {
	for _, key := range d.domainKeys {
		if !slices.Contains(d.soft, key) || slices.ContainsFunc(d.spreads, func(s *spread) bool { return s.key == key }) {
			w = w.with(key, h.shape.labels[key])
		}
	}
	return w
}

// candidate is a pool for a trial, with the number of its nodes that have room for all pods of the round.
type candidate struct {
	*pool
	traits []label
	nodes  int32
}

// extend adds up to most nodes in pools with the traits that the round lacks, and returns how many. Traits that many pools have come
// first, such as a zone or a capacity type, and so do pools in which few and cheap nodes have room for the pods.
func (r *round) extend(most int32) (added int32) {
	candidates, lacking := r.candidates()
	s, budget := &r.of(r.demand).setbacks, maxTrialCost*r.cost
	for range maxTrialPools - 1 {
		best, gain := candidate{}, 0.0
		for _, c := range candidates {
			sum := 0
			for _, trait := range c.traits {
				sum += lacking[trait]
			}
			g := float64(sum) / (float64(c.nodes)*float64(c.nodes)*c.cost + tiny)
			better := best.pool == nil || cmp.Or(capacity.CompareBools(s.dear(best.pool), s.dear(c.pool)), cmp.Compare(g, gain)) > 0
			if sum > 0 && better && r.launchable(c.pool) > 0 {
				best, gain = c, g
			}
		}
		if best.pool == nil || added == most {
			break
		}
		n := min(best.nodes, r.launchable(best.pool))
		if !s.first || n > most-added || float64(n)*best.cost > budget {
			n = 1
		}
		for range n {
			h := r.add(best.pool)
			assign(r.placement, &h.trial, []*demand{r.demand})
		}
		added, budget = added+n, budget-float64(n)*best.cost
		for _, trait := range best.traits {
			delete(lacking, trait)
		}
	}
	return added
}

// candidates returns the pools that were not tried yet, and how many of them have each trait that the round lacks.
func (r *round) candidates() (candidates []candidate, lacking map[label]int) {
	d, s, lacking := r.demand, &r.of(r.demand).setbacks, map[label]int{}
	for pl := range r.launchablePools(load{demand: d}) {
		per := r.roomOnNew(pl.shape, d, forEmptyNode)
		if b := s.pools[pl.poolName]; b != nil {
			per = min(per, b.Pods)
		}
		if per <= 0 || s.paused(pl) || pl.occupied != nil || !r.within.allows(pl.shape) {
			continue
		}
		c := candidate{pl, pl.traits(), ceilDiv(r.pods, per)}
		if d.hostSpread != nil {
			c.nodes = max(c.nodes, int32(len(r.hosts)))
		}
		candidates = append(candidates, c)
		for _, trait := range c.traits {
			// In the first round, a trait of a failed pool is not worth room for all pods. Later it may help together with others.
			if !s.first || !s.suspect[trait] {
				lacking[trait]++
			}
		}
	}
	// A trait counts as tried only if it has room for all pods.
	for _, trait := range r.hosts[0].pool.traits() {
		if !slices.ContainsFunc(r.hosts, func(h *host) bool { return !slices.Contains(h.pool.traits(), trait) }) {
			delete(lacking, trait)
		}
	}
	return candidates, lacking
}

// witnesses returns an empty machine for each search with Setback.Watch, the cheapest one. They are not reclaimed, unless a
// consolidation would evict pods to them.
func witnesses(p *placement) map[*host]bool {
	cheapest := map[*demand]*host{}
	for _, h := range p.hosts {
		if h.leaving {
			return nil
		}
		for _, d := range h.full {
			// An empty machine is a domain without pods, which may keep a spread from all others.
			if d.spreadHard() && d.Pending < d.Count {
				continue
			}
			if b := p.of(d).need; b != nil && b.Watch && h.active() && h.pods == 0 && (cheapest[d] == nil || h.cost < cheapest[d].cost) {
				cheapest[d] = h
			}
		}
	}
	kept := map[*host]bool{}
	for _, h := range cheapest {
		kept[h] = true
	}
	return kept
}

// whyPaused returns the reason for a verdict while the search pauses.
func whyPaused(s *setbacks, d *demand) string {
	var tried []string
	for _, at := range slices.SortedFunc(maps.Keys(s.pools), poolName.compare) {
		if s.failed(at) {
			tried = append(tried, at.offeringName+" in "+at.domain)
		}
	}
	return fmt.Sprintf("%d pod(s) stay pending although there was room for them on %s", d.Pending, cmp.Or(firstFew(tried, " "), "new nodes"))
}
