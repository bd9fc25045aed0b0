package plan

import (
	"fmt"
	"slices"
)

// maxDeals bounds how often the pods of a demand are dealt again because nodes were added for them.
const maxDeals = 32

// putSpread is put for pods with hard spread constraints. It deals them one by one, as the scheduler does, and adds nodes for those that are left.
// New nodes are new domains, and become Ready together. So it deals all pods again, until it needs no more nodes.
func (p *placer) putSpread(d *demand, want int32, w where) (placed int32) {
	thrifty := false
	if slices.ContainsFunc(d.spreads, func(s *spread) bool { return !p.geographic[s.key] }) {
		even := p.estimate(func() int32 { return p.dealAndLaunch(d, want, w, false) })
		cheap := p.estimate(func() int32 { return p.dealAndLaunch(d, want, w, true) })
		thrifty = cheap.placed > even.placed || cheap.placed == even.placed && compareCosts(cheap.price, even.price) < 0
	}
	return p.dealAndLaunch(d, want, w, thrifty)
}

func (p *placer) dealAndLaunch(d *demand, want int32, w where, thrifty bool) (placed int32) {
	before, why, most := len(p.hosts), "", want
	for deals, done := 1, false; !done; deals++ {
		var added []*host
		done = p.try(func() bool {
			k, hosts := newDealer(p, d, w, everyHost), len(p.hosts)
			if w.host == nil && deals < maxDeals {
				k.offerPools(want, thrifty)
			}
			k.promises = most
			placed, why = k.deal(want), k.why()
			promised, complete := most-k.promises, k.launch()
			if added = slices.Clone(p.hosts[hosts:]); !complete && promised > 1 && len(k.byDomain) > 0 {
				// Some cells have used up a limit, and their nodes would wait for the others. Fewer pods may get nodes in all cells.
				added, most = nil, promised/2
			} else if len(added) == 0 {
				most = 0
			}
			return promised == 0
		})
		for _, h := range added {
			p.add(h.pool)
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
			return fmt.Sprintf("spread over %s with a skew of at most %d: %s has room for %d in total%s", s.key, s.MaxSkew, least,
				k.in.round(s.least()), k.whyNoNode(label{s.key, least}))
		}
	}
	return ""
}

// whyNoNode returns the end of a sentence that says why no node is launched in a domain.
func (k *dealer) whyNoNode(domain label) string {
	why, d := ", and no offering there can run the pods", k.demand
	for _, pl := range k.pools {
		if pl.shape.labels[domain.key] != domain.value || pl.occupied != nil {
			continue
		}
		if pl.shape.match(d) == refused {
			why = ", and the scheduler's filters reject new nodes there"
		}
		if k.roomOnNew(pl.shape, d, forEmptyNode) == 0 {
			continue
		}
		if why = ", and no stock"; k.stock[pl.index] == 0 {
			continue
		}
		for j, part := range pl.uses {
			if k.left[j]+tiny < part {
				return "; " + k.limitReached(j, d)
			}
		}
		return ""
	}
	return why
}
