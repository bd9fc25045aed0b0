package plan

import (
	"fmt"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// The planner applies spread, affinity and anti-affinity itself, and never sees a label of a pod. A selector is a named set, and the roll-up says
// where the set's pods run. Only a pod's own rules are part of its profile. Otherwise the scheduler plugin and the manager would have to agree on all
// selectors of the cluster to name a need. Later pods and nodes change what a rule counts, so each plan verifies the places of pending pods again,
// except those of a gang with a minimum.
//
// If an anti-affinity by host name selects only some pods of a need, the planner avoids all of them. By zone, it plans for pending pods only if the
// rule selects all of these. With two spread constraints by domain, the last pods may need a combination of domains that is full. PlannedNodes
// therefore chooses their domains.

// maxDistributions bounds how often the pods of a need are distributed again because nodes were added for them.
const maxDistributions = 32

// placeSpread is like placeNeed, for pods with hard spread constraints. If the constraints have other keys than zones and racks, it also tries
// launching in the cheapest domains first, and takes the better result.
func (p *placer) placeSpread(need *model.Need, wanted int32, filter model.NodeFilter, use func(*model.Node) bool) (placed int32) {
	cheapestFirst := false
	if slices.ContainsFunc(need.DomainSpreads, func(s *model.SpreadConstraint) bool { return !p.TopologyKeys[s.Key] }) {
		even := p.estimate(func() int32 { return p.distributeAndLaunch(need, wanted, filter, use, false) })
		cheap := p.estimate(func() int32 { return p.distributeAndLaunch(need, wanted, filter, use, true) })
		cheapestFirst = cheap.placed > even.placed || (cheap.placed == even.placed && mathutil.CompareCosts(cheap.price, even.price) < 0)
	}
	return p.distributeAndLaunch(need, wanted, filter, use, cheapestFirst)
}

// distributeAndLaunch places the pods one by one, as the scheduler does, and adds nodes for those that are left. New nodes are new domains, and
// become Ready together. So after adding nodes it distributes all pods again, until it needs no more nodes.
func (p *placer) distributeAndLaunch(need *model.Need, wanted int32, filter model.NodeFilter, use func(*model.Node) bool, cheapestFirst bool) (placed int32) {
	firstNew := len(p.Nodes)
	why := ""
	maxForNewNodes := wanted
	for attempt, done := 1, false; !done; attempt++ {
		var added []*model.Node
		// If the attempt needs new nodes, Try undoes it. The next attempt starts with these nodes, but without their pods.
		done = p.Try(func() bool {
			sp := newSpreadPlacer(p, need, filter, use)
			nodesBefore := len(p.Nodes)
			if filter.Node == nil && attempt < maxDistributions {
				sp.addPools(wanted, cheapestFirst)
			}
			sp.maxForNewNodes = maxForNewNodes
			placed = sp.distribute(wanted)
			why = sp.blockingConstraint()
			forNewNodes := maxForNewNodes - sp.maxForNewNodes
			complete := sp.launch()
			added = slices.Clone(p.Nodes[nodesBefore:])
			if !complete && forNewNodes > 1 && len(sp.byDomain) > 0 {
				// Some cells have used up a limit, and their nodes would wait for the others. Fewer pods may get nodes in all cells.
				added = nil
				maxForNewNodes = forNewNodes / 2
			} else if len(added) == 0 {
				maxForNewNodes = 0
			}
			return forNewNodes == 0
		})
		for _, node := range added {
			p.AddNode(node.Pool)
		}
	}
	p.DropEmptyFrom(firstNew)
	if placed < wanted && why != "" {
		p.reasons[need.Index].why = why
	}
	return placed
}

// blockingConstraint returns the constraint that keeps the next pod from a cell with room; empty if there is none.
func (sp *spreadPlacer) blockingConstraint() string {
	for _, c := range sp.cells {
		for i, s := range sp.byDomain {
			if (c.stock == 0 && !c.hasNext()) || s.Slack(s.Pods[c.values[i]]) > 0 {
				continue
			}
			if s.Domains() < int(s.MinDomains) {
				return fmt.Sprintf("spread over %s wants %d domains and there are %d", s.Key, s.MinDomains, s.Domains())
			}
			values := mathutil.SortedKeys(s.Pods)
			least := values[slices.IndexFunc(values, func(v string) bool { return s.Pods[v] == s.FewestPods() })]
			return fmt.Sprintf("spread over %s with a skew of at most %d: %s has room for %d in total%s", s.Key, s.MaxSkew, least,
				sp.in.round(s.FewestPods()), sp.whyNoNode(model.Label{Key: s.Key, Value: least}))
		}
	}
	return ""
}

// whyNoNode returns the end of a sentence that says why no node is launched in a domain.
func (sp *spreadPlacer) whyNoNode(domain model.Label) string {
	why := ", and no offering there can run the pods"
	need := sp.need
	for _, pool := range sp.Shortlist {
		if pool.Shape.Labels[domain.Key] != domain.Value || pool.Occupied != nil {
			continue
		}
		if pool.Shape.Match(need) == model.Refused {
			why = ", and the scheduler's filters reject new nodes there"
		}
		if sp.PodsThatFitOnNew(pool.Shape, need, model.ForEmptyNode) == 0 {
			continue
		}
		why = ", and no stock"
		if sp.Stock[pool.Index] == 0 {
			continue
		}
		for j, part := range pool.LimitUses {
			if sp.LimitsLeft[j]+mathutil.Tiny < part {
				return "; " + sp.limitReached(j, need)
			}
		}
		return ""
	}
	return why
}
