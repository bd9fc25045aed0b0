package plan

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/model"
)

// If pods stay pending where the plan has room, the scheduler has a rule that the planner does not know. This file learns from
// that, the model says what follows for other nodes, and trial.go searches for a pool whose nodes get the pods.

// addSetback records a setback of d, and returns it.
func (p *placer) addSetback(d *model.Demand, b Setback) Setback {
	p.SetSetback(d, model.PoolName{OfferingName: b.Offering, Domain: b.Domain}, model.Setback{Pods: b.Pods, Closed: b.Closed, HostPort: b.HostPort})
	return b
}

// readSetbacks reads the setbacks that earlier plans have found, and the trials for pods that are still pending.
func readSetbacks(p *placer) {
	for id, pods := range p.in.Paused {
		if d := p.ByID[id]; d != nil {
			model.Assign(p.Placement, &p.TallyOf(d).Paused, pods)
		}
	}
	for _, b := range p.in.Setbacks {
		if d := p.ByID[b.Need]; d != nil && (b.Offering == "" || p.Offered(model.PoolName{OfferingName: b.Offering, Domain: b.Domain}) != nil) {
			p.addSetback(d, b)
		}
	}
	for _, h := range p.Hosts {
		for _, id := range p.machineOf(h).Trial {
			if d := p.ByID[id]; d != nil && d.Pending > 0 && h.State() != model.StateReclaiming {
				model.Assign(p.Placement, &h.Trial, append(h.Trial, d))
			}
		}
	}
}

// miss is a settled machine that has fewer pods of a demand than it should.
type miss struct {
	*model.Host
	trial bool
}

// findSetbacks looks for pods that are still pending although the scheduler has had time to place them where the plan has
// room. It removes them from these machines, and adds and returns setbacks for what to expect of other nodes.
func findSetbacks(p *placer) (found []Setback) {
	var misses map[*model.Demand][]miss
	if p.in.Correct && p.Surveyed() {
		misses = findMisses(p.Placement)
	}
	for _, d := range p.Demands {
		s := &p.TallyOf(d).Setbacks
		model.Assign(p.Placement, &s.Unused, len(misses[d]) > 0)
		if s.Unused {
			found = append(found, learn(p, d, misses[d])...)
		}
		if s.Doubts() {
			model.Assign(p.Placement, &s.Evidence, p.Weigh(d))
		}
	}
	return found
}

// findMisses removes the places that the scheduler does not use, marks their machines as full, and ends their trials.
func findMisses(p *model.Placement) map[*model.Demand][]miss {
	awaited, skewed := openPlaces(p)
	misses := map[*model.Demand][]miss{}
	for _, h := range p.Hosts {
		if !h.Settled() || (len(h.Trial) == 0 && !mayDiffer(h)) {
			continue
		}
		demands := slices.Clone(h.Trial)
		for _, l := range h.Loads {
			demands = model.Including(demands, l.Demand)
		}
		for _, d := range demands {
			if skewed[d.Index] && h.Machine.Running[d.ID] > 0 {
				continue
			}
			// Pending pods without any place say nothing about this one, which may be that of a pod that will move.
			trial := slices.Contains(h.Trial, d)
			n := min(p.Open(h, d), d.Pending-awaited[d.Index]-max(p.Missing(d), 0))
			if n > 0 {
				p.Place(h, d, -n)
			}
			// A trial needs no planned pods to show that its pool does not help.
			if n > 0 || (trial && h.PodsOf(d) == 0 && d.Pending > awaited[d.Index] && p.Room(h, d, model.ForRunningPods) > 0) {
				model.Assign(p, &h.Full, model.Including(h.Full, d))
				misses[d] = append(misses[d], miss{Host: h, trial: trial})
			} else if p.Open(h, d) > 0 || (h.PodsOf(d) == 0 && awaited[d.Index] > 0) {
				continue // the result is not known yet
			}
			model.Assign(p, &h.Trial, slices.DeleteFunc(slices.Clone(h.Trial), func(other *model.Demand) bool { return other == d }))
		}
	}
	return misses
}

// openPlaces returns, by Demand.Index, how many pending pods wait for machines that are not settled: the open places on the others
// may be those of pods that will move. skewed is set if a settled machine has none of its pods with a spread constraint. That
// keeps them off other machines, too.
func openPlaces(p *model.Placement) (awaited []int32, skewed []bool) {
	awaited = make([]int32, len(p.Demands))
	skewed = make([]bool, len(p.Demands))
	for _, h := range p.Hosts {
		for _, l := range h.Loads {
			d := l.Demand
			open := p.Open(h, l.Demand)
			switch {
			case d.Pending == 0 || open == 0:
			case h.Settled():
				skewed[d.Index] = skewed[d.Index] || (d.SpreadHard() && open == l.Pods)
			case !h.Active() && d.Unit.Gang(), d.Unit.MinCount > 0 && !p.Runs(d.Unit): // the other members cannot start before these
				for _, member := range d.Unit.Demands {
					awaited[member.Index] = member.Pending
				}
			default:
				awaited[d.Index] += open
			}
		}
	}
	for _, d := range p.Demands {
		if d.Pending > 0 && p.WaitsByRule(d) {
			awaited[d.Index] = d.Pending
		}
	}
	return awaited, skewed
}

// learn adds setbacks for the pools of the new machines among the misses. An older machine shows nothing about its pool: it
// may be cordoned, or have pods that the roll-up does not count.
func learn(p *placer, d *model.Demand, misses []miss) (added []Setback) {
	s := &p.TallyOf(d).Setbacks
	most := map[*model.Pool]int32{}
	for _, h := range p.Hosts {
		if h.Settled() {
			most[h.Pool] = max(most[h.Pool], h.PodsOf(d))
		}
	}
	// The last machine that a search waits for is a trial, even if the caller has lost its mark.
	last := s.Need != nil && !slices.ContainsFunc(p.Hosts, func(h *model.Host) bool { return h.Awaits(d) })
	failed := false
	port := false
	learned := map[*model.Pool]Setback{}
	for _, r := range misses {
		if r.Pool == nil || (r.Machine.Reused && !r.trial && !confirmsLimit(p.Placement, d, r.Host) && !unusedTarget(p.Placement, r.Host)) {
			continue
		}
		b := Setback{Need: d.ID, Offering: r.Pool.OfferingName, Domain: r.Pool.Domain}
		// Some members of a gang may fit and wait for the others, so their number shows nothing.
		if n := r.PodsOf(d); n == 0 || d.Unit.Gang() {
			_, suspected := p.PortTaken(r.Shape, d)
			b.Closed = r.trial || last
			failed = true
			port = port || suspected
			model.Assign(p.Placement, &s.First, s.First || !b.Closed)
		} else {
			b.Pods = n
			if n < most[r.Pool] {
				continue // other nodes of the pool have more, so the cause is this node
			}
		}
		if other, known := learned[r.Pool]; !known || b.Pods > other.Pods {
			learned[r.Pool] = b
		}
	}
	for _, pl := range p.AllPools {
		b, known := learned[pl]
		if old := s.Pools[pl.PoolName]; known && (old == nil || old.Pods != b.Pods || (b.Closed && !old.Closed)) {
			added = append(added, p.addSetback(d, b))
		}
	}
	if d.Unit.Gang() {
		p.GiveUp(d.Unit)
	}
	// Each trial of a gang takes all of its nodes, so it pauses after a few pools.
	enough := d.Unit.Gang() && !s.First && len(s.Pools) >= maxTrialPools
	if failed && (s.Need == nil || port || enough) {
		added = append(added, p.addSetback(d, Setback{Need: d.ID, HostPort: port, Closed: enough}))
	}
	return added
}

// unusedTarget reports whether the machine was launched for a consolidation, and has no pod. It has waited for the drain, but is as good
// as new. Without a setback, the drain would be withdrawn for the pod that it rejects, and the same consolidation would start again.
func unusedTarget(p *model.Placement, h *model.Host) bool {
	return h.Keeps == 1 && len(h.Machine.Running) == 0
}

// confirmsLimit reports whether the target of a consolidation is full with as many pods as another machine of its pool. Without a
// setback, each machine that is launched for the evicted pods would be the next target.
func confirmsLimit(p *model.Placement, d *model.Demand, target *model.Host) bool {
	n := target.PodsOf(d)
	return n > 0 && target.Keeps > 0 && slices.ContainsFunc(p.Hosts, func(h *model.Host) bool {
		return h != target && h.Pool == target.Pool && h.PodsOf(d) == n && slices.Contains(h.Full, d)
	})
}
