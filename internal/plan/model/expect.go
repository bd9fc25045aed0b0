package model

import (
	"math"
	"slices"
)

// The functions in this file say what the setbacks of a demand allow. They change nothing in the plan.

// Evidence is what the machines of a cluster show about the pools for a demand with setbacks.
type Evidence struct {
	// runs are the pools in which its pods run.
	runs map[PoolName]bool
	// Suspect are the traits of failed pools that no pool with running pods has.
	Suspect map[Label]bool
	// suspects is a cache of how many of these a pool has.
	suspects map[*Pool]int
	// long: cheapPools pools have failed, or more.
	long bool
	// price is that of the cheapest node that got no pod, or the least price of the pending pods if that is more.
	price float64
}

// Traits returns what a rule of the scheduler may know about a node of the pool: its labels, and the two names under keys that no label has.
func (pl *Pool) Traits() []Label {
	traits := append(make([]Label, 0, len(pl.Offering.Labels)+8), Label{Key: "~domain", Value: pl.Domain}, Label{
		Key:   offeringKey,
		Value: pl.OfferingName,
	})
	layers := pl.AppendLabels(nil)
	for i, labels := range layers {
		for key, value := range labels {
			if _, overridden := lookUp(layers[i+1:], key); !overridden && key != offeringKey {
				traits = append(traits, Label{Key: key, Value: value})
			}
		}
	}
	return traits
}

// Weigh returns what the machines show about the pools for a demand with setbacks.
func (p *Placement) Weigh(d *Demand) Evidence {
	s := &p.TallyOf(d).Setbacks
	e := Evidence{runs: map[PoolName]bool{}, Suspect: map[Label]bool{}, suspects: map[*Pool]int{}}
	for _, h := range p.Hosts {
		pods := h.Machine.Running
		known := h.Machine.Surveyed
		if h.Pool != nil && (pods[d.ID] > 0 || (!known && h.Settled() && h.PodsOf(d) > 0)) {
			e.runs[h.At()] = true
		}
	}
	cheapest := math.Inf(1)
	for at := range s.Pools {
		if s.Failed(at) {
			cheapest = min(cheapest, p.Offered(at).Cost)
			for _, trait := range p.Offered(at).Traits() {
				e.Suspect[trait] = true
			}
		}
	}
	for at := range e.runs {
		for _, trait := range p.Offered(at).Traits() {
			delete(e.Suspect, trait)
		}
	}
	e.long = s.Failures() >= cheapPools
	e.price = max(cheapest, float64(d.Pending)*d.price)
	return e
}

// Dear reports whether a search puts the pool off because of its price.
func (s *Setbacks) Dear(pl *Pool) bool {
	return s.Need != nil && !s.long && !s.runs[pl.PoolName] && pl.Cost > dearFactor*s.price
}

// How doubtful it is that a new node of a pool gets pods. Each suspect trait adds one to DoubtUntried.
const (
	DoubtNone    = iota // pods run there
	DoubtMixed          // pods run there, but a node got none, which may be broken
	DoubtUntried        // nothing is known
	DoubtFailed  = math.MaxInt
)

// Doubt returns how doubtful it is that a new node of the pool gets pods.
func (s *Setbacks) Doubt(pl *Pool) int {
	runs := s.runs[pl.PoolName]
	failed := s.Failed(pl.PoolName)
	switch {
	case runs && failed:
		return DoubtMixed
	case runs:
		return DoubtNone
	case failed:
		return DoubtFailed
	case len(s.Suspect) == 0:
		return DoubtUntried
	}
	if _, known := s.suspects[pl]; !known {
		s.suspects[pl] = len(slices.DeleteFunc(pl.Traits(), func(trait Label) bool { return !s.Suspect[trait] }))
	}
	return DoubtUntried + s.suspects[pl]
}

// expectedOn returns how many more pods of d the scheduler can be expected to place on the host, if they fit.
func (p *Placement) expectedOn(h *Host, d *Demand) int32 {
	s := &p.TallyOf(d).Setbacks
	if slices.Contains(h.Full, d) || (s.Unused && h.Settled()) {
		return 0
	}
	if len(h.Trial) > 0 && d.Pending == 0 {
		return 0 // the machine will probably not stay
	}
	if !s.Doubts() || h.Pool == nil {
		return math.MaxInt32
	}
	switch doubt := s.Doubt(h.Pool); {
	case s.Need == nil && doubt <= DoubtUntried:
	case h.Added() && (h.Pods == 0 || h.PodsOf(d) > 0):
	// The scheduler has tried the Ready machines. Other pods' machines would be trials that no search has chosen.
	case h.State() != StateInFlight || doubt > DoubtMixed:
		return 0
	}
	if b := s.Pools[h.At()]; b != nil && (b.Pods > 0 || b.Closed) {
		return max(b.Pods-h.PodsOf(d), 0)
	}
	return math.MaxInt32
}

// ExpectedOf returns how many pods of d a new node of the pool may get at most, and how many such nodes may be added at once.
func (p *Placement) ExpectedOf(pl *Pool, d *Demand) (pods, nodes int32) {
	s := &p.TallyOf(d).Setbacks
	if !s.Doubts() && s.Paused == 0 && len(s.runs) == 0 && len(pl.Shape.ports) == 0 {
		return math.MaxInt32, math.MaxInt32 // the usual case, which searches ask about for each pool
	}
	pods = int32(math.MaxInt32)
	if b := s.Pools[pl.PoolName]; b != nil && (b.Pods > 0 || b.Closed) {
		pods = max(b.Pods, 0)
	}
	if s.Paused > 0 && p.Missing(d) <= s.Paused && (!pl.Unpaused || s.Pools[pl.PoolName] != nil) {
		return 0, 0
	}
	if pods == 0 || (d.Pending == 0 && len(s.runs) > 0 && s.Doubt(pl) > DoubtUntried) {
		return 0, 0 // no pod is evicted for a trial
	}
	if pl.Occupied != nil && s.Need != nil && s.Doubt(pl) > DoubtNone {
		return 0, 0 // nor is a machine of another cluster preempted
	}
	switch probe, running := p.Probing(d, pl); {
	case running:
		return 0, 0
	case probe:
		return pods, 1
	}
	return pods, math.MaxInt32
}

// ExpectsAll reports whether a node of the pool is as likely as the host to get the host's pods.
func (p *Placement) ExpectsAll(pl *Pool, h *Host) bool {
	return !slices.ContainsFunc(h.Loads, func(l Load) bool {
		s := &p.TallyOf(l.Demand).Setbacks
		if !s.Doubts() {
			return false
		}
		pods, _ := p.ExpectedOf(pl, l.Demand)
		return s.Need != nil || pods < l.Pods || s.Doubt(pl) > DoubtUntried
	})
}

// PortTaken reports whether a DaemonSet uses a host port that pods of d need. An Expected DaemonSet may never run, so it
// counts as taken only after a node has not helped. Before that it is suspected, unless pods of d run.
func (p *Placement) PortTaken(sh *Shape, d *Demand) (taken, suspected bool) {
	certain, expected := sh.portUsers(d)
	return certain || (expected && p.TallyOf(d).Need != nil && p.TallyOf(d).Need.HostPort), expected && d.Pending == d.Count
}

// Probing reports whether a node for d would be launched only to test if it helps, and whether such a test is running. Gangs
// are not tested like this, as one node is not enough for them.
func (p *Placement) Probing(d *Demand, pl *Pool) (probe, running bool) {
	s := &p.TallyOf(d).Setbacks
	_, suspected := p.PortTaken(pl.Shape, d)
	single := suspected || (s.Need != nil && !s.First && !s.runs[pl.PoolName])
	if d.Unit.Gang() || (!single && (!s.Failed(pl.PoolName) || s.runs[pl.PoolName])) {
		return false, false
	}
	return true, slices.ContainsFunc(p.Hosts, func(h *Host) bool {
		// putSpread adds its nodes before it places the pods.
		return (h.Awaits(d) || (h.Added() && h.Pods == 0)) && (single || h.At() == pl.PoolName)
	})
}

// WaitsByRule reports whether a rule may keep pending pods of d from their places for now: the pods that it counts wait for machines
// that are not settled, a drained node still counts as a domain, or its terminating pods repel them from its domain.
// That such pods are pending says nothing about a machine.
func (p *Placement) WaitsByRule(d *Demand) bool {
	counted := slices.Clone(d.Joins)
	for _, s := range d.allSpreads() {
		counted = append(counted, s.Rule)
	}
	repelled := slices.ContainsFunc(d.Avoids, func(r Rule) bool { return r.Key != HostnameKey })
	if len(counted) == 0 && !repelled {
		return false
	}
	for _, r := range counted {
		for other := range r.Demands {
			for h := range p.PlacesOf(other) {
				if !h.Added() && !h.Settled() && p.Open(h, other) > 0 {
					return true
				}
			}
		}
	}
	return p.Drained > 0 && (d.SpreadHard() || repelled)
}
