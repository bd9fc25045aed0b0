package model

import (
	"math"
	"slices"
)

// The functions in this file say which nodes the scheduling back-offs of a need allow. They do not change the plan.

// Evidence is what the machines of a cluster show about the pools for a need with back-offs.
type Evidence struct {
	// runsIn has the pools in which pods of the need run.
	runsIn map[PoolName]bool
	// Suspect has the traits of failed pools that no pool with running pods has.
	Suspect map[Label]bool
	// suspects caches how many of these traits each pool has.
	suspects map[*Pool]int
	// manyFailures is true if at least manyFailedPools pools have failed.
	manyFailures bool
	// price is the cost of the cheapest node that got no pod, or the minimum cost of the pending pods if that is higher.
	price float64
}

// Traits returns what a filter of the scheduler could know about a node of the pool: its labels, and the names of its offering and domain. The names
// have keys that are no valid labels.
func (pool *Pool) Traits() []Label {
	traits := append(make([]Label, 0, len(pool.Offering.Labels)+8), Label{Key: "~domain", Value: pool.Domain}, Label{
		Key:   offeringKey,
		Value: pool.OfferingName,
	})
	layers := pool.AppendLabels(nil)
	for i, labels := range layers {
		for key, value := range labels {
			if _, overridden := lookUp(layers[i+1:], key); !overridden && key != offeringKey {
				traits = append(traits, Label{Key: key, Value: value})
			}
		}
	}
	return traits
}

// GatherEvidence returns what the machines show about the pools for a need with back-offs.
func (p *Placement) GatherEvidence(need *Need) Evidence {
	backoffs := &p.StateOf(need).Backoffs
	e := Evidence{runsIn: map[PoolName]bool{}, Suspect: map[Label]bool{}, suspects: map[*Pool]int{}}
	for _, node := range p.Nodes {
		// Without the list of running pods, the planned pods of a settled machine are assumed to run.
		runsPods := node.Machine.Running[need.ID] > 0 || (!node.Machine.RunningKnown && node.Settled() && node.PodsOf(need) > 0)
		if node.Pool != nil && runsPods {
			e.runsIn[node.PoolName()] = true
		}
	}
	cheapest := math.Inf(1)
	for at := range backoffs.Pools {
		if backoffs.Failed(at) {
			cheapest = min(cheapest, p.PoolByName(at).Cost)
			for _, trait := range p.PoolByName(at).Traits() {
				e.Suspect[trait] = true
			}
		}
	}
	for at := range e.runsIn {
		for _, trait := range p.PoolByName(at).Traits() {
			delete(e.Suspect, trait)
		}
	}
	e.manyFailures = backoffs.Failures() >= manyFailedPools
	e.price = max(cheapest, float64(need.Pending)*need.minCost)
	return e
}

// TooExpensive reports whether the search for a pool tries this one last, because of its price.
func (backoffs *Backoffs) TooExpensive(pool *Pool) bool {
	return backoffs.Search != nil && !backoffs.manyFailures && !backoffs.runsIn[pool.PoolName] && pool.Cost > expensiveFactor*backoffs.price
}

// The levels of the risk that the scheduler leaves a new node of a pool unused. Each suspect trait adds one to RiskUntried.
const (
	RiskNone    = iota // pods run there
	RiskMixed          // pods run there, but a node got none, which may be broken
	RiskUntried        // nothing is known
	RiskFailed  = math.MaxInt
)

// Risk returns the level of the risk that the scheduler puts no pod of the need on a new node of the pool.
func (backoffs *Backoffs) Risk(pool *Pool) int {
	runs := backoffs.runsIn[pool.PoolName]
	failed := backoffs.Failed(pool.PoolName)
	switch {
	case runs && failed:
		return RiskMixed
	case runs:
		return RiskNone
	case failed:
		return RiskFailed
	case len(backoffs.Suspect) == 0:
		return RiskUntried
	}
	if _, known := backoffs.suspects[pool]; !known {
		backoffs.suspects[pool] = len(slices.DeleteFunc(pool.Traits(), func(trait Label) bool { return !backoffs.Suspect[trait] }))
	}
	return RiskUntried + backoffs.suspects[pool]
}

// limitByBackoff returns how many more pods of the need the scheduler can be expected to place on the node, if they fit.
func (p *Placement) limitByBackoff(node *Node, need *Need) int32 {
	backoffs := &p.StateOf(need).Backoffs
	if slices.Contains(node.FullFor, need) || (backoffs.PlacesUnused && node.Settled()) {
		return 0
	}
	if len(node.TrialFor) > 0 && need.Pending == 0 {
		return 0 // the machine will probably not stay
	}
	if !backoffs.HasBackoff() || node.Pool == nil {
		return math.MaxInt32
	}
	if !backoffs.expectsPodsOn(node, need) {
		return 0
	}
	if backoff := backoffs.Pools[node.PoolName()]; backoff != nil && (backoff.Pods > 0 || backoff.Closed) {
		return max(backoff.Pods-node.PodsOf(need), 0)
	}
	return math.MaxInt32
}

// expectsPodsOn reports whether the risk of the node's pool is low enough to plan pods of the need there.
func (backoffs *Backoffs) expectsPodsOn(node *Node, need *Need) bool {
	risk := backoffs.Risk(node.Pool)
	if backoffs.Search == nil && risk <= RiskUntried {
		return true
	}
	isLaunchedForNeed := node.IsNew() && (node.Pods == 0 || node.PodsOf(need) > 0)
	// The scheduler has already tried the Ready machines. A machine that starts for other pods would be a trial that no search has chosen.
	return isLaunchedForNeed || (node.State() == StateInFlight && risk <= RiskMixed)
}

// BackoffLimits returns how many pods of the need a new node of the pool may get, and how many such nodes may be added at once.
func (p *Placement) BackoffLimits(pool *Pool, need *Need) (pods, nodes int32) {
	backoffs := &p.StateOf(need).Backoffs
	if !backoffs.HasBackoff() && backoffs.Paused == 0 && len(backoffs.runsIn) == 0 && len(pool.Shape.ports) == 0 {
		return math.MaxInt32, math.MaxInt32 // the usual case, which searches ask about for each pool
	}
	pods = int32(math.MaxInt32)
	if backoff := backoffs.Pools[pool.PoolName]; backoff != nil && (backoff.Pods > 0 || backoff.Closed) {
		pods = max(backoff.Pods, 0)
	}
	isPaused := backoffs.Paused > 0 && p.Unplaced(need) <= backoffs.Paused
	isExempt := pool.Unpaused && backoffs.Pools[pool.PoolName] == nil
	if isPaused && !isExempt {
		return 0, 0
	}
	if pods == 0 {
		return 0, 0
	}
	allPodsRun := need.Pending == 0 && len(backoffs.runsIn) > 0
	if allPodsRun && backoffs.Risk(pool) > RiskUntried {
		return 0, 0 // running pods are not evicted for a trial
	}
	if pool.Occupied != nil && backoffs.Search != nil && backoffs.Risk(pool) > RiskNone {
		return 0, 0 // another cluster's machine is not preempted for a trial
	}
	switch required, running := p.SingleTrial(need, pool); {
	case running:
		return 0, 0
	case required:
		return pods, 1
	}
	return pods, math.MaxInt32
}

// BackoffsAllow reports whether the back-offs of the node's pods allow a node of the pool in its place.
func (p *Placement) BackoffsAllow(pool *Pool, node *Node) bool {
	return !slices.ContainsFunc(node.PodCounts, func(count PodCount) bool {
		backoffs := &p.StateOf(count.Need).Backoffs
		if !backoffs.HasBackoff() {
			return false
		}
		pods, _ := p.BackoffLimits(pool, count.Need)
		return backoffs.Search != nil || pods < count.Pods || backoffs.Risk(pool) > RiskUntried
	})
}

// PortTaken reports whether a DaemonSet uses a host port that the need's pods ask for. An Expected DaemonSet may never run, so its port counts as
// taken only after a node has not helped. Until then the port is suspected, unless pods of the need run.
func (p *Placement) PortTaken(shape *Shape, need *Need) (taken, suspected bool) {
	certain, expected := shape.portUsers(need)
	search := p.StateOf(need).Search
	taken = certain || (expected && search != nil && search.HostPort)
	suspected = expected && need.Pending == need.Count
	return taken, suspected
}

// SingleTrial reports whether the need may get only one node of the pool, as a trial, and whether such a trial is running. Gangs get no single trial,
// because one node is not enough for them.
func (p *Placement) SingleTrial(need *Need, pool *Pool) (required, running bool) {
	backoffs := &p.StateOf(need).Backoffs
	_, portSuspected := p.PortTaken(pool.Shape, need)
	isProven := backoffs.runsIn[pool.PoolName]
	oneInCluster := portSuspected || (backoffs.Search != nil && !backoffs.FirstFailure && !isProven)
	oneInPool := backoffs.Failed(pool.PoolName) && !isProven
	if need.Unit.IsGang() || (!oneInCluster && !oneInPool) {
		return false, false
	}
	isTrial := func(node *Node) bool {
		// A new node without pods counts, because placeSpread adds its nodes before it places the pods.
		awaitsPods := node.AwaitsPodsOf(need) || (node.IsNew() && node.Pods == 0)
		return awaitsPods && (oneInCluster || node.PoolName() == pool.PoolName)
	}
	return true, slices.ContainsFunc(p.Nodes, isTrial)
}

// WaitsByRule reports whether a rule may keep the need's pending pods from their places for now. Such pods do not show that a machine is unsuitable.
// There are three cases:
//
//   - The pods that the rule counts wait for machines that are not settled.
//   - A drained node still counts as a domain.
//   - The terminating pods of a drained node still exclude its domain by anti-affinity.
func (p *Placement) WaitsByRule(need *Need) bool {
	counted := slices.Clone(need.Affinities)
	for _, s := range need.allSpreads() {
		counted = append(counted, s.Rule)
	}
	repelled := slices.ContainsFunc(need.AntiAffinities, func(r Rule) bool { return r.Key != HostnameKey })
	if len(counted) == 0 && !repelled {
		return false
	}
	for _, r := range counted {
		for other := range r.Needs {
			for node := range p.PlacesOf(other) {
				if !node.IsNew() && !node.Settled() && p.OpenPlaces(node, other) > 0 {
					return true
				}
			}
		}
	}
	return p.Drained > 0 && (need.HasHardSpread() || repelled)
}
