package plan

import (
	"math"
	"slices"
)

// The functions in this file say what the setbacks of a demand allow. They change nothing in the plan.

// evidence is what the machines of a cluster show about the pools for a demand with setbacks.
type evidence struct {
	// runs are the pools in which its pods run.
	runs map[poolName]bool
	// suspect are the traits of failed pools that no pool with running pods has.
	suspect map[label]bool
	// suspects is a cache of how many of these a pool has.
	suspects map[*pool]int
	// long: poolsPerPause pools have failed, or more.
	long bool
	// price is that of the cheapest node that got no pod, or the least price of the pending pods if that is more.
	price float64
}

// traits returns what a rule of the scheduler may know about a node of the pool: its labels, and the two names under keys that no label has.
func (pl *pool) traits() []label {
	traits := append(make([]label, 0, len(pl.offering.Labels)+8), label{"~domain", pl.domain}, label{offeringKey, pl.offeringName})
	layers := pl.appendLabels(nil)
	for i, labels := range layers {
		for key, value := range labels {
			if _, overridden := lookUp(layers[i+1:], key); !overridden && key != offeringKey {
				traits = append(traits, label{key, value})
			}
		}
	}
	return traits
}

func (p *placement) weigh(d *demand) evidence {
	s, e := &p.of(d).setbacks, evidence{runs: map[poolName]bool{}, suspect: map[label]bool{}, suspects: map[*pool]int{}}
	for _, h := range p.hosts {
		if pods, known := h.machine.running, h.machine.surveyed; h.pool != nil && (pods[d.ID] > 0 || !known && h.settled() && h.podsOf(d) > 0) {
			e.runs[h.at()] = true
		}
	}
	cheapest := math.Inf(1)
	for at := range s.pools {
		if s.failed(at) {
			cheapest = min(cheapest, p.offered(at).cost)
			for _, trait := range p.offered(at).traits() {
				e.suspect[trait] = true
			}
		}
	}
	for at := range e.runs {
		for _, trait := range p.offered(at).traits() {
			delete(e.suspect, trait)
		}
	}
	e.long, e.price = s.failures() >= poolsPerPause, max(cheapest, float64(d.Pending)*d.price)
	return e
}

// dear reports whether a search puts the pool off because of its price.
func (s *setbacks) dear(pl *pool) bool {
	return s.need != nil && !s.long && !s.runs[pl.poolName] && pl.cost > dearFactor*s.price
}

// paused reports whether the pool has to wait for the end of a pause. Unless many pools have failed, only the closed ones do.
func (s *setbacks) paused(pl *pool) bool {
	return s.need != nil && s.need.Closed && s.long && !s.runs[pl.poolName]
}

// How doubtful it is that a new node of a pool gets pods. Each suspect trait adds one to doubtUntried.
const (
	doubtNone    = iota // pods run there
	doubtMixed          // pods run there, but a node got none, which may be broken
	doubtUntried        // nothing is known
	doubtFailed  = math.MaxInt
)

func (s *setbacks) doubt(pl *pool) int {
	switch runs, failed := s.runs[pl.poolName], s.failed(pl.poolName); {
	case runs && failed:
		return doubtMixed
	case runs:
		return doubtNone
	case failed:
		return doubtFailed
	case len(s.suspect) == 0:
		return doubtUntried
	}
	if _, known := s.suspects[pl]; !known {
		s.suspects[pl] = len(slices.DeleteFunc(pl.traits(), func(trait label) bool { return !s.suspect[trait] }))
	}
	return doubtUntried + s.suspects[pl]
}

// expectedOn returns how many more pods of d the scheduler can be expected to place on the host, if they fit.
func (p *placement) expectedOn(h *host, d *demand) int32 {
	s := &p.of(d).setbacks
	if slices.Contains(h.full, d) || s.unused && h.settled() {
		return 0
	}
	if len(h.trial) > 0 && d.Pending == 0 {
		return 0 // the machine will probably not stay
	}
	if !s.doubts() || h.pool == nil {
		return math.MaxInt32
	}
	switch doubt := s.doubt(h.pool); {
	case s.need == nil && doubt <= doubtUntried:
	case h.added() && (h.pods == 0 || h.podsOf(d) > 0):
	// The scheduler has tried the Ready machines. Other pods' machines would be trials that no search has chosen.
	case h.state() != stateInFlight || doubt > doubtMixed:
		return 0
	}
	if b := s.pools[h.at()]; b != nil && (b.Pods > 0 || b.Closed) {
		return max(b.Pods-h.podsOf(d), 0)
	}
	return math.MaxInt32
}

// expectedOf returns how many pods of d a new node of the pool may get at most, and how many such nodes may be added at once.
func (p *placement) expectedOf(pl *pool, d *demand) (pods, nodes int32) {
	s, pods := &p.of(d).setbacks, int32(math.MaxInt32)
	if b := s.pools[pl.poolName]; b != nil && (b.Pods > 0 || b.Closed) {
		pods = max(b.Pods, 0)
	}
	if s.paused(pl) {
		return 0, 0
	}
	if pods == 0 || d.Pending == 0 && len(s.runs) > 0 && s.doubt(pl) > doubtUntried {
		return 0, 0 // no pod is evicted for a trial
	}
	switch probe, running := p.probing(d, pl); {
	case running:
		return 0, 0
	case probe:
		return pods, 1
	}
	return pods, math.MaxInt32
}

// expectsAll reports whether a node of the pool is as likely as the host to get the host's pods.
func (p *placement) expectsAll(pl *pool, h *host) bool {
	return !slices.ContainsFunc(h.loads, func(l load) bool {
		s := &p.of(l.demand).setbacks
		if !s.doubts() {
			return false
		}
		pods, _ := p.expectedOf(pl, l.demand)
		return s.need != nil || pods < l.pods || s.doubt(pl) > doubtUntried
	})
}

// portTaken reports whether a DaemonSet uses a host port that pods of d need. An Expected DaemonSet may never run, so it
// counts as taken only after a node has not helped. Before that it is suspected, unless pods of d run.
func (p *placement) portTaken(sh *shape, d *demand) (taken, suspected bool) {
	certain, expected := sh.portUsers(d)
	return certain || expected && p.of(d).need != nil && p.of(d).need.HostPort, expected && d.Pending == d.Count
}

// probing reports whether a node for d would be launched only to test if it helps, and whether such a test is running. Gangs
// are not tested like this, as one node is not enough for them.
func (p *placement) probing(d *demand, pl *pool) (probe, running bool) {
	s := &p.of(d).setbacks
	_, suspected := p.portTaken(pl.shape, d)
	single := suspected || s.need != nil && !s.first && !s.runs[pl.poolName]
	if d.unit.gang() || !single && (!s.failed(pl.poolName) || s.runs[pl.poolName]) {
		return false, false
	}
	return true, slices.ContainsFunc(p.hosts, func(h *host) bool {
		// putSpread adds its nodes before it places the pods.
		return (h.awaits(d) || h.added() && h.pods == 0) && (single || h.at() == pl.poolName)
	})
}

// waitsByRule reports whether a rule may keep pending pods of d from their places for now: the pods that it counts wait for machines
// that are not settled, a drained node still counts as a domain, or its terminating pods repel them from its domain.
// That such pods are pending says nothing about a machine.
func (p *placement) waitsByRule(d *demand) bool {
	counted := slices.Clone(d.joins)
	for _, s := range d.allSpreads() {
		counted = append(counted, s.rule)
	}
	repelled := slices.ContainsFunc(d.avoids, func(r rule) bool { return r.key != hostnameKey })
	if len(counted) == 0 && !repelled {
		return false
	}
	for _, h := range p.hosts[:len(p.machines)] {
		if !h.settled() && h.has(func(other *demand) bool {
			return p.open(h, other) > 0 && slices.ContainsFunc(counted, func(r rule) bool { return r.demands[other] })
		}) {
			return true
		}
	}
	return p.drained > 0 && (d.spreadHard() || repelled)
}
