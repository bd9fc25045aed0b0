package plan

import (
	"fmt"
	"slices"
)

// maxDeals bounds how often the pods of a demand are dealt again because nodes were added for them.
const maxDeals = 16

// putSpread is put for pods with hard spread constraints. It deals them one by one, as the scheduler does, and adds nodes for those that are left.
// New nodes are new domains, and become Ready together. So it deals all pods again, until it needs no more nodes.
func (p *placer) putSpread(d *demand, want int32, w where) (placed int32) {
	thrifty := false
	if slices.ContainsFunc(d.spreads, func(s *spread) bool { return !p.geographic[s.key] }) {
		var pods [2]int32
		var cost [2]float64
		for i := range 2 {
			p.suppose(func() {
				before := len(p.hosts)
				pods[i] = p.dealAndLaunch(d, want, w, i == 1)
				for _, h := range p.hosts[before:] {
					cost[i] += h.cost
				}
			})
		}
		thrifty = pods[1] > pods[0] || pods[1] == pods[0] && compareCosts(cost[1], cost[0]) < 0
	}
	return p.dealAndLaunch(d, want, w, thrifty)
}

func (p *placer) dealAndLaunch(d *demand, want int32, w where, thrifty bool) (placed int32) {
	before, why := len(p.hosts), ""
	for deals, done := 1, false; !done; deals++ {
		var added []*host
		done = p.try(func() bool {
			k, hosts := newDealer(p, d, w, everyHost), len(p.hosts)
			if w.host == nil && deals < maxDeals {
				k.offerPools(want, thrifty)
			}
			placed, why = k.deal(want), k.why()
			k.launch()
			added = slices.Clone(p.hosts[hosts:])
			return len(added) == 0 && !k.promised()
		})
		for _, h := range added {
			p.add(h.pool)
		}
		if !done && len(added) == 0 {
			deals = maxDeals - 1
		}
	}
	if p.dropEmptyFrom(before); placed < want && why != "" {
		p.reasons[d.index].why = why
	}
	return placed
}

// why returns the constraint that keeps the next pod from a cell with room; empty if there is none.
func (k *dealer) why() string {
	for _, c := range k.cells {
		for i, s := range k.byDomain {
			if c.stock == 0 && c.next == len(c.hosts) || s.slack(s.pods[c.values[i]]) > 0 {
				continue
			}
			if s.domains() < int(s.MinDomains) {
				return fmt.Sprintf("spread over %s wants %d domains and there are %d", s.key, s.MinDomains, s.domains())
			}
			values := sorted(s.pods)
			least := values[slices.IndexFunc(values, func(v string) bool { return s.pods[v] == s.least() })]
			return fmt.Sprintf("spread over %s with a skew of at most %d: %s has room for %d in total", s.key, s.MaxSkew, least, k.in.round(s.least()))
		}
	}
	return ""
}
