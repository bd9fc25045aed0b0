package plan

import (
	"fmt"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// The planner applies spread, affinity and anti-affinity itself, and never sees a label of a pod: a selector is a named set, and the roll-up says
// where its pods run. Only a pod's own rules are part of its profile. Otherwise the scheduler plugin and the manager would have to agree on all
// selectors of the cluster to name a row. Later pods and nodes change what a rule counts, so each plan verifies the places of pending pods again,
// except those of a gang with a minimum.
//
// If an anti-affinity by host name selects only some pods of a row, the planner keeps away from all of them. By zone, it plans for pending pods
// only if the rule selects all of these. With two spreads by domain, the last pods may need a combination of domains that is full. PlannedNodes
// therefore chooses their domains.

// maxDeals bounds how often the pods of a demand are dealt again because nodes were added for them.
const maxDeals = 32

// putSpread is put for pods with hard spread constraints. It deals them one by one, as the scheduler does, and adds nodes for those that are left.
// New nodes are new domains, and become Ready together. So it deals all pods again, until it needs no more nodes.
func (p *placer) putSpread(d *model.Demand, want int32, w model.Where, use func(*model.Host) bool) (placed int32) {
	thrifty := false
	if slices.ContainsFunc(d.Spreads, func(s *model.Spread) bool { return !p.Geographic[s.Key] }) {
		even := p.estimate(func() int32 { return p.dealAndLaunch(d, want, w, use, false) })
		cheap := p.estimate(func() int32 { return p.dealAndLaunch(d, want, w, use, true) })
		thrifty = cheap.placed > even.placed || (cheap.placed == even.placed && mathutil.CompareCosts(cheap.price, even.price) < 0)
	}
	return p.dealAndLaunch(d, want, w, use, thrifty)
}

func (p *placer) dealAndLaunch(d *model.Demand, want int32, w model.Where, use func(*model.Host) bool, thrifty bool) (placed int32) {
	before := len(p.Hosts)
	why := ""
	most := want
	for deals, done := 1, false; !done; deals++ {
		var added []*model.Host
		done = p.Try(func() bool {
			k := newDealer(p, d, w, use)
			hosts := len(p.Hosts)
			if w.Host == nil && deals < maxDeals {
				k.offerPools(want, thrifty)
			}
			k.promises = most
			placed = k.deal(want)
			why = k.why()
			promised := most - k.promises
			complete := k.launch()
			added = slices.Clone(p.Hosts[hosts:])
			if !complete && promised > 1 && len(k.byDomain) > 0 {
				// Some cells have used up a limit, and their nodes would wait for the others. Fewer pods may get nodes in all cells.
				added = nil
				most = promised / 2
			} else if len(added) == 0 {
				most = 0
			}
			return promised == 0
		})
		for _, h := range added {
			p.Add(h.Pool)
		}
	}
	p.DropEmptyFrom(before)
	if placed < want && why != "" {
		p.reasons[d.Index].why = why
	}
	return placed
}

// why returns the constraint that keeps the next pod from a cell with room; empty if there is none.
func (k *dealer) why() string {
	for _, c := range k.cells {
		for i, s := range k.byDomain {
			if (c.stock == 0 && !c.hasNext()) || s.Slack(s.Pods[c.values[i]]) > 0 {
				continue
			}
			if s.Domains() < int(s.MinDomains) {
				return fmt.Sprintf("spread over %s wants %d domains and there are %d", s.Key, s.MinDomains, s.Domains())
			}
			values := mathutil.SortedKeys(s.Pods)
			least := values[slices.IndexFunc(values, func(v string) bool { return s.Pods[v] == s.Least() })]
			return fmt.Sprintf("spread over %s with a skew of at most %d: %s has room for %d in total%s", s.Key, s.MaxSkew, least,
				k.in.round(s.Least()), k.whyNoNode(model.Label{Key: s.Key, Value: least}))
		}
	}
	return ""
}

// whyNoNode returns the end of a sentence that says why no node is launched in a domain.
func (k *dealer) whyNoNode(domain model.Label) string {
	why := ", and no offering there can run the pods"
	d := k.demand
	for _, pl := range k.Pools {
		if pl.Shape.Labels[domain.Key] != domain.Value || pl.Occupied != nil {
			continue
		}
		if pl.Shape.Match(d) == model.Refused {
			why = ", and the scheduler's filters reject new nodes there"
		}
		if k.RoomOnNew(pl.Shape, d, model.ForEmptyNode) == 0 {
			continue
		}
		why = ", and no stock"
		if k.Stock[pl.Index] == 0 {
			continue
		}
		for j, part := range pl.Uses {
			if k.Left[j]+mathutil.Tiny < part {
				return "; " + k.limitReached(j, d)
			}
		}
		return ""
	}
	return why
}
