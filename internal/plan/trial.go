package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// kube-scheduler cannot be asked which nodes would do. Trying one pool after the other would break the guarantee of docs/scheduling.md. A trial
// preempts no machine of another cluster, unless such pods already run in its pool and none has failed. A trial may wait for kube-scheduler's
// periodic retry, up to five minutes, if the rejecting plugin calls a new node useless. If an older node seemed to have room first, the guarantee
// needs a launch time of one and a half times policy.settleTime.

// A search for a pool goes in rounds. The pending pods get places on new nodes of the pool with the lowest risk, as usual. Beside these, nodes
// without planned pods are launched in pools with other traits. The scheduler uses whichever it accepts, and the rest is reclaimed. All these nodes
// are trials. The first round has room for all pods in each pool, as far as the budget allows. Later rounds have one node in each pool.

const (
	// maxTrialPools bounds the pools of a round for pods that have to be in the same domains.
	maxTrialPools = 8
	// maxEmptyTrials bounds the trials without planned pods in a cluster.
	maxEmptyTrials = 64
	// emptyTrialCores is the fixed part of their budget. It is a number of the cheapest cores, as prices have no fixed unit.
	emptyTrialCores = 1024
)

// markTrials marks the new nodes of needs for which a pool is being searched as trials. If nothing is left to try for a need, it adds the back-off
// that pauses the search.
func (p *planner) markTrials() {
	for _, need := range p.Needs {
		backoffs := &p.StateOf(need).Backoffs
		if backoffs.Paused > 0 && p.Unplaced(need) > 0 {
			p.reasons[need.Index].why = whyPaused(backoffs, need)
		}
		if backoffs.Search == nil || need.Pending == 0 {
			continue
		}
		for _, node := range p.NewNodes() {
			if node.PodsOf(need) > 0 && !node.Preempts() {
				model.Assign(p.Placement, &node.TrialFor, append(node.TrialFor, need))
			}
		}
		if p.Unplaced(need) == 0 || slices.ContainsFunc(p.Nodes, func(node *model.Node) bool { return node.AwaitsPodsOf(need) }) {
			continue
		}
		for _, backoff := range backoffs.Pools {
			if backoff.Closed {
				p.reasons[need.Index].why = whyPaused(backoffs, need)
				if !backoffs.Search.Closed {
					p.plan.SchedulingBackoffs = append(p.plan.SchedulingBackoffs, p.addBackoff(need, SchedulingBackoff{Need: need.ID, Closed: true}))
				}
				break
			}
		}
	}
}

// trialRound is one round of trials, for the pods of a need that have to be in the same domains.
type trialRound struct {
	*model.Placement
	need   *model.Need
	within model.NodeFilter
	// nodes are the new nodes with the pods.
	nodes []*model.Node
	pods  int32
	// emptyTrials has the trials without planned pods, each with the room that is left if the scheduler accepts it. All rounds share the map.
	emptyTrials map[*model.Node]model.Vector
}

// addEmptyTrials adds the trials without planned pods. They get the stock and the limits that all other nodes have left.
func (p *planner) addEmptyTrials() {
	var rounds []*trialRound
	left := p.emptyTrialBudget()
	spare := map[*model.Node]model.Vector{}
	for _, node := range p.Nodes {
		for _, need := range node.TrialFor {
			backoffs := &p.StateOf(need).Backoffs
			isSearching := len(backoffs.Pools) > 0 && backoffs.Paused < need.Pending
			if !node.IsNew() || need.Unit.IsGang() || !isSearching || backoffs.Risk(node.Pool) == model.RiskNone {
				continue
			}
			filter := requiredDomains(need, node)
			i := slices.IndexFunc(rounds, func(r *trialRound) bool { return r.need == need && slices.Equal(r.within.Labels, filter.Labels) })
			if i < 0 {
				i = len(rounds)
				rounds = append(rounds, &trialRound{Placement: p.Placement, need: need, within: filter, emptyTrials: spare})
			}
			r := rounds[i]
			r.nodes = append(r.nodes, node)
			r.pods += node.PodsOf(need)
		}
	}
	for i, r := range rounds {
		r.extend(mathutil.CeilDiv(max(left.nodes, 0), int32(len(rounds)-i)), &left)
	}
}

// trialBudget is what is left for trials without planned pods.
type trialBudget struct {
	nodes int32
	cost  float64
}

// emptyTrialBudget returns what the existing trials leave of the cluster's budget. That budget does not grow with the number of pending pods. It
// pays for emptyTrialCores, and for one node in each pool of a round at the price of the most expensive trial with planned pods.
func (p *planner) emptyTrialBudget() trialBudget {
	left := trialBudget{nodes: maxEmptyTrials, cost: emptyTrialCores * p.CorePrice}
	mostExpensive := 0.0
	for _, node := range p.Nodes {
		switch {
		case len(node.TrialFor) == 0:
		case node.Pods > 0:
			mostExpensive = max(mostExpensive, node.Cost)
		default:
			left.nodes--
			left.cost -= node.Cost
		}
	}
	left.cost += maxTrialPools * mostExpensive
	return left
}

// requiredDomains returns the domains of the node that the known rules for the need may depend on.
func requiredDomains(need *model.Need, node *model.Node) (filter model.NodeFilter) {
	for _, key := range need.DomainKeys {
		if !slices.Contains(need.SoftSpreadKeys, key) || slices.ContainsFunc(need.DomainSpreads, func(s *model.SpreadConstraint) bool { return s.Key == key }) {
			filter = filter.With(key, node.Shape.Labels[key])
		}
	}
	return filter
}

// trialCandidate is a pool for a trial, with the number of its nodes that all pods of the round would need.
type trialCandidate struct {
	*model.Pool
	traits []model.Label
	nodes  int32
	// shared is a trial of an earlier round that also has that room; nil if there is none.
	shared *model.Node
}

// extend adds up to most trials in pools with traits that the round lacks, and pays for them from the budget. Traits that many pools have come first,
// such as a zone or a capacity type. So do pools in which the pods need only few and cheap nodes.
func (r *trialRound) extend(most int32, left *trialBudget) {
	candidates, lacking := r.candidates()
	backoffs := &r.StateOf(r.need).Backoffs
	for range maxTrialPools - 1 {
		best := trialCandidate{}
		bestScore := 0.0
		for _, c := range candidates {
			coverage := 0
			for _, trait := range c.traits {
				coverage += lacking[trait]
			}
			canLaunch := most > 0 && c.Cost <= left.cost && r.LaunchableNodes(c.Pool) > 0
			if coverage == 0 || (c.shared == nil && !canLaunch) {
				continue
			}
			score := float64(coverage) / (float64(c.nodes)*float64(c.nodes)*c.Cost + mathutil.Tiny)
			// Expensive pools come last, and a trial that exists already comes before a launch.
			isBetter := best.Pool == nil || cmp.Or(
				podneeds.CompareBools(backoffs.TooExpensive(best.Pool), backoffs.TooExpensive(c.Pool)),
				podneeds.CompareBools(c.shared != nil, best.shared != nil),
				cmp.Compare(score, bestScore),
			) > 0
			if isBetter {
				best = c
				bestScore = score
			}
		}
		if best.Pool == nil {
			break
		}
		for _, trait := range best.traits {
			delete(lacking, trait)
		}
		if best.shared != nil {
			r.addTrial(best.shared)
			continue
		}
		n := min(best.nodes, r.LaunchableNodes(best.Pool))
		// Half of the budget stays for the other pools.
		if !backoffs.FirstFailure || n > most || float64(n)*best.Cost > left.cost/2 {
			n = 1
		}
		for range n {
			node := r.AddNode(best.Pool)
			r.emptyTrials[node] = slices.Clone(node.Free)
			r.addTrial(node)
		}
		most -= n
		left.nodes -= n
		left.cost -= float64(n) * best.Cost
	}
}

// addTrial makes a node a trial of the round.
func (r *trialRound) addTrial(node *model.Node) {
	model.Assign(r.Placement, &node.TrialFor, append(node.TrialFor, r.need))
	model.Take(r.emptyTrials[node], r.need, r.pods)
}

// sharedTrials returns a trial of each pool that has room for all pods of the round. Pods with rules may keep others off their node, so they
// share none.
func (r *trialRound) sharedTrials() map[*model.Pool]*model.Node {
	shared := map[*model.Pool]*model.Node{}
	for _, node := range r.NewNodes() {
		free, isEmptyTrial := r.emptyTrials[node]
		if !isEmptyTrial || r.need.HasOwnRules() || node.TrialFor[0].HasOwnRules() {
			continue
		}
		if !slices.Contains(node.TrialFor, r.need) && model.FitCount(free, r.need) >= r.pods {
			shared[node.Pool] = node
		}
	}
	return shared
}

// candidates returns the pools that were not tried yet, and how many of them have each trait that the round lacks.
func (r *trialRound) candidates() (candidates []trialCandidate, lacking map[model.Label]int) {
	need := r.need
	backoffs := &r.StateOf(r.need).Backoffs
	lacking = map[model.Label]int{}
	shared := r.sharedTrials()
	for pool := range r.LaunchablePools(model.PodCount{Need: need}) {
		perNode := r.PodsThatFitOnNew(pool.Shape, need, model.ForEmptyNode)
		if backoff := backoffs.Pools[pool.PoolName]; backoff != nil {
			perNode = min(perNode, backoff.Pods)
		}
		if perNode <= 0 || pool.Occupied != nil || !r.within.Allows(pool.Shape) {
			continue
		}
		c := trialCandidate{Pool: pool, traits: pool.Traits(), nodes: mathutil.CeilDiv(r.pods, perNode), shared: shared[pool]}
		if need.HostnameSpread != nil {
			c.nodes = max(c.nodes, int32(len(r.nodes)))
		}
		candidates = append(candidates, c)
		for _, trait := range c.traits {
			// In the first round, a trait of a failed pool does not justify room for all pods. Later it may help together with other traits.
			if !backoffs.FirstFailure || !backoffs.Suspect[trait] {
				lacking[trait]++
			}
		}
	}
	// A trait counts as tried only if it has room for all pods.
	for _, trait := range r.nodes[0].Pool.Traits() {
		if !slices.ContainsFunc(r.nodes, func(node *model.Node) bool { return !slices.Contains(node.Pool.Traits(), trait) }) {
			delete(lacking, trait)
		}
	}
	return candidates, lacking
}

// whyPaused returns the reason for a verdict while the search pauses.
func whyPaused(backoffs *model.Backoffs, need *model.Need) string {
	var tried []string
	for _, at := range slices.SortedFunc(maps.Keys(backoffs.Pools), model.PoolName.Compare) {
		if backoffs.Failed(at) {
			tried = append(tried, at.OfferingName+" in "+at.Domain)
		}
	}
	return fmt.Sprintf("%d pod(s) stay pending although there was room for them on %s", need.Pending, cmp.Or(firstFew(tried, " "), "new nodes"))
}
