package plan

import "slices"

// If pods stay pending where the plan has room, the scheduler has a rule that the planner does not know. This file learns from
// that, the model says what follows for other nodes, and trial.go searches for a pool whose nodes get the pods.

// addSetback records a setback of d, and returns it.
func (p *placer) addSetback(d *demand, b Setback) Setback {
	p.setSetback(d, poolName{b.Offering, b.Domain}, setback{Pods: b.Pods, Closed: b.Closed, HostPort: b.HostPort, Watch: b.Watch})
	return b
}

// readSetbacks reads the setbacks that earlier plans have found, and the trials for pods that are still pending.
func readSetbacks(p *placer) {
	for _, b := range p.in.Setbacks {
		if d := p.byID[b.Need]; d != nil && (b.Offering == "" || p.offered(poolName{b.Offering, b.Domain}) != nil) {
			p.addSetback(d, b)
		}
	}
	for _, h := range p.hosts {
		for _, id := range p.machineOf(h).Trial {
			if d := p.byID[id]; d != nil && d.Pending > 0 && h.state() != stateReclaiming {
				assign(p.placement, &h.trial, append(h.trial, d))
			}
		}
	}
}

// miss is a settled machine that has fewer pods of a demand than it should.
type miss struct {
	*host
	trial bool
}

// findSetbacks looks for pods that are still pending although the scheduler has had time to place them where the plan has
// room. It removes them from these machines, and adds and returns setbacks for what to expect of other nodes.
func findSetbacks(p *placer) (found []Setback) {
	var misses map[*demand][]miss
	if p.in.Correct && p.surveyed() {
		misses = findMisses(p.placement)
	}
	for _, d := range p.demands {
		s := &p.of(d).setbacks
		assign(p.placement, &s.unused, len(misses[d]) > 0)
		if s.unused {
			found = append(found, learn(p, d, misses[d])...)
		}
		if s.doubts() {
			assign(p.placement, &s.evidence, p.weigh(d))
		}
	}
	return found
}

// findMisses removes the places that the scheduler does not use, marks their machines as full, and ends their trials.
func findMisses(p *placement) map[*demand][]miss {
	awaited, skewed := openPlaces(p)
	misses := map[*demand][]miss{}
	for _, h := range p.hosts {
		if !h.settled() || len(h.trial) == 0 && !mayDiffer(h) {
			continue
		}
		demands := slices.Clone(h.trial)
		for _, l := range h.loads {
			demands = including(demands, l.demand)
		}
		for _, d := range demands {
			if skewed[d.index] && h.machine.running[d.ID] > 0 {
				continue
			}
			// Pending pods without any place say nothing about this one, which may be that of a pod that will move.
			trial, n := slices.Contains(h.trial, d), min(p.open(h, d), d.Pending-awaited[d.index]-max(p.missing(d), 0))
			if n > 0 {
				p.place(h, d, -n)
			}
			// A trial needs no planned pods to show that its pool does not help.
			if n > 0 || trial && h.podsOf(d) == 0 && d.Pending > awaited[d.index] && p.room(h, d, forRunningPods) > 0 {
				assign(p, &h.full, including(h.full, d))
				misses[d] = append(misses[d], miss{h, trial})
			} else if p.open(h, d) > 0 || h.podsOf(d) == 0 && awaited[d.index] > 0 {
				continue // the result is not known yet
			}
			assign(p, &h.trial, slices.DeleteFunc(slices.Clone(h.trial), func(other *demand) bool { return other == d }))
		}
	}
	return misses
}

// openPlaces returns, by demand.index, how many pending pods wait for machines that are not settled: the open places on the others
// may be those of pods that will move. skewed is set if a settled machine has none of its pods with a spread constraint. That
// keeps them off other machines, too.
func openPlaces(p *placement) (awaited []int32, skewed []bool) {
	awaited, skewed = make([]int32, len(p.demands)), make([]bool, len(p.demands))
	for _, h := range p.hosts {
		for _, l := range h.loads {
			switch d, open := l.demand, p.open(h, l.demand); {
			case d.Pending == 0 || open == 0:
			case h.settled():
				skewed[d.index] = skewed[d.index] || d.spreadHard() && open == l.pods
			case !h.active() && d.unit.gang(), d.unit.minCount > 0 && !p.runs(d.unit): // the other members cannot start before these
				for _, member := range d.unit.demands {
					awaited[member.index] = member.Pending
				}
			default:
				awaited[d.index] += open
			}
		}
	}
	for _, d := range p.demands {
		if d.Pending > 0 && p.waitsByRule(d) {
			awaited[d.index] = d.Pending
		}
	}
	return awaited, skewed
}

// learn adds setbacks for the pools of the new machines among the misses. An older machine shows nothing about its pool: it
// may be cordoned, or have pods that the roll-up does not count.
func learn(p *placer, d *demand, misses []miss) (added []Setback) {
	s, most := &p.of(d).setbacks, map[*pool]int32{}
	for _, h := range p.hosts {
		if h.settled() {
			most[h.pool] = max(most[h.pool], h.podsOf(d))
		}
	}
	// The last machine that a search waits for is a trial, even if the caller has lost its mark.
	last := s.need != nil && !slices.ContainsFunc(p.hosts, func(h *host) bool { return h.awaits(d) })
	failed, port, learned := false, false, map[*pool]Setback{}
	for _, r := range misses {
		if r.pool == nil || r.machine.reused && !r.trial && !confirmsLimit(p.placement, d, r.host) && !unusedTarget(p.placement, r.host) {
			continue
		}
		b := Setback{Need: d.ID, Offering: r.pool.offeringName, Domain: r.pool.domain}
		// Some members of a gang may fit and wait for the others, so their number shows nothing.
		if n := r.podsOf(d); n == 0 || d.unit.gang() {
			_, suspected := p.portTaken(r.shape, d)
			b.Closed, failed, port = r.trial || last, true, port || suspected
			assign(p.placement, &s.first, s.first || !b.Closed)
		} else if b.Pods = n; n < most[r.pool] {
			continue // other nodes of the pool have more, so the cause is this node
		}
		if other, known := learned[r.pool]; !known || b.Pods > other.Pods {
			learned[r.pool] = b
		}
	}
	before := s.failures()
	for _, pl := range p.all {
		b, known := learned[pl]
		if old := s.pools[pl.poolName]; known && (old == nil || old.Pods != b.Pods || b.Closed && !old.Closed) {
			added = append(added, p.addSetback(d, b))
		}
	}
	if d.unit.gang() {
		p.giveUp(d.unit)
	}
	// Each trial of a gang takes all of its nodes, so it pauses after a few pools.
	enough := d.unit.gang() && !s.first && len(s.pools) >= maxTrialPools || before/poolsPerPause < s.failures()/poolsPerPause
	if failed && (s.need == nil || port || enough) {
		added = append(added, p.addSetback(d, Setback{Need: d.ID, HostPort: port, Closed: enough}))
	}
	return added
}

// unusedTarget reports whether the machine was launched for a consolidation, and has no pod. It has waited for the drain, but is as good
// as new. Without a setback, the drain would be withdrawn for the pod that it rejects, and the same consolidation would start again.
func unusedTarget(p *placement, h *host) bool {
	return h.keeps == 1 && len(h.machine.running) == 0
}

// confirmsLimit reports whether the target of a consolidation is full with as many pods as another machine of its pool. Without a
// setback, each machine that is launched for the evicted pods would be the next target.
func confirmsLimit(p *placement, d *demand, target *host) bool {
	n := target.podsOf(d)
	return n > 0 && target.keeps > 0 && slices.ContainsFunc(p.hosts, func(h *host) bool {
		return h != target && h.pool == target.pool && h.podsOf(d) == n && slices.Contains(h.full, d)
	})
}
