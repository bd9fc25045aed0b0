package failures

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

func isSearch(b checkpoint.SchedulingBackoff) bool  { return b.Offering == "" }
func isFailure(b checkpoint.SchedulingBackoff) bool { return b.Offering != "" && b.Pods == 0 }

const (
	// retryFirst is the first pause before another node is tried. It is multiplied by retryFactor each time, up to retryMax.
	retryFirst  = 10 * time.Minute
	retryFactor = 6
	retryMax    = 24 * time.Hour
	// retryPools is how many closed pools are tried again after a pause.
	retryPools = 4
)

func retryPause(failures int) time.Duration {
	pause := retryFirst
	for ; failures > 1 && pause < retryMax; failures-- {
		pause *= retryFactor
	}
	return min(pause, retryMax)
}

// SchedulingBackoffs are a cluster's limits for launches, because pods stayed pending in spite of new nodes.
type SchedulingBackoffs struct {
	*scope.Scope
	demand   *rollups.Demand
	machines *machine.Index
	stalls   stalls
	All      []checkpoint.SchedulingBackoff
}

// NewSchedulingBackoffs returns the state without scheduling back-offs.
func NewSchedulingBackoffs(s *scope.Scope, d *rollups.Demand, machines *machine.Index) *SchedulingBackoffs {
	return &SchedulingBackoffs{Scope: s, demand: d, machines: machines}
}

// Current returns the scheduling back-offs for a plan, after it has removed those that are over or have turned out to be wrong.
func (s *SchedulingBackoffs) Current(now time.Time) (out []plan.SchedulingBackoff) {
	if !s.demand.Known {
		return nil
	}
	s.forget(s.stalls.ended(s.demand, s.machines))
	s.prune()
	searching := map[string]bool{}
	for i := range s.All {
		if b := &s.All[i]; isSearch(*b) {
			searching[b.Need] = true
			if running := s.demand.Running(b.Need); b.Until.IsZero() || (s.RequeueIfBefore(now, b.Until) && running <= b.Running) {
				b.Running = running
			} else {
				s.resume(b)
			}
		}
	}
	for _, b := range s.All {
		next := plan.SchedulingBackoff{Need: b.Need, Offering: b.Offering, Domain: b.Domain, Pods: b.Pods, Closed: isFailure(b) && b.Failures > 0}
		if isSearch(b) {
			next.Closed = !b.Until.IsZero()
			next.HostPort = s.RequeueIfBefore(now, b.PortUntil)
		}
		if (b.Pods == 0 && searching[b.Need]) || s.RequeueIfBefore(now, b.Until) {
			out = append(out, next)
		}
	}
	return out
}

func (s *SchedulingBackoffs) remove(matches func(checkpoint.SchedulingBackoff) bool) {
	before := len(s.All)
	s.All = slices.DeleteFunc(s.All, matches)
	if len(s.All) != before {
		s.ScheduleSave()
	}
}

// prune removes the scheduling back-offs of needs that are gone, searches without pending pods, and failures of pools whose trial has got a pod.
func (s *SchedulingBackoffs) prune() {
	if len(s.All) == 0 {
		return
	}
	passed := map[checkpoint.SchedulingBackoff]bool{}
	for _, m := range s.machines.Sorted() {
		for _, need := range m.Trial {
			if s.demand.Last.Standing[m.ID][need] > 0 {
				passed[checkpoint.SchedulingBackoff{Need: need, Offering: m.Offering, Domain: m.Domain}] = true
			}
		}
	}
	s.remove(func(b checkpoint.SchedulingBackoff) bool {
		n := s.demand.Needs[b.Need]
		return n == nil || (isSearch(b) && n.Pending == 0) || (isFailure(b) && passed[checkpoint.SchedulingBackoff{
			Need:     b.Need,
			Offering: b.Offering,
			Domain:   b.Domain,
		}])
	})
}

// Inherit gives the failed pools of earlier needs to the needs that their pods have since their volumes were bound.
func (s *SchedulingBackoffs) Inherit(before []podneeds.Need) {
	if len(s.All) == 0 || len(before) == 0 {
		return
	}
	kindOf := func(n *podneeds.Need) string {
		p := n.Profile
		p.Requirements = nil
		p.Alternatives = nil
		return p.ID()
	}
	earlier := map[string]*podneeds.Need{}
	for i := range before {
		earlier[before[i].ID] = &before[i]
	}
	for i := range s.demand.Last.Needs {
		n := &s.demand.Last.Needs[i]
		if earlier[n.ID] != nil || n.Volumes == 0 || n.Pending > 0 {
			continue
		}
		for _, b := range s.All {
			if from := earlier[b.Need]; isFailure(b) && from != nil && from.Pending > 0 && kindOf(from) == kindOf(n) {
				b.Need = n.ID
				s.All = append(s.All, b)
				s.ScheduleSave()
			}
		}
	}
}

// forget removes all that was learned about the needs.
func (s *SchedulingBackoffs) forget(needs []string) {
	if len(needs) == 0 {
		return
	}
	forgotten := func(need string) bool { return slices.Contains(needs, need) }
	s.remove(func(b checkpoint.SchedulingBackoff) bool { return forgotten(b.Need) })
	for _, m := range s.machines.Sorted() {
		// A plan or a record in progress may share the slices.
		m.Trial = slices.DeleteFunc(slices.Clone(m.Trial), forgotten)
		if slices.ContainsFunc(m.Assignment.Full, forgotten) {
			m.Assignment.Full = slices.DeleteFunc(slices.Clone(m.Assignment.Full), forgotten)
			s.ScheduleSave()
		}
	}
}

// resume ends the pause of a search, and opens the pools that have been closed for longest.
func (s *SchedulingBackoffs) resume(search *checkpoint.SchedulingBackoff) {
	var closed []*checkpoint.SchedulingBackoff
	for i := range s.All {
		if b := &s.All[i]; b.Need == search.Need && isFailure(*b) && b.Failures > 0 {
			closed = append(closed, b)
		}
	}
	slices.SortStableFunc(closed, func(a, b *checkpoint.SchedulingBackoff) int { return a.Until.Compare(b.Until) })
	for _, b := range closed[:min(len(closed), retryPools)] {
		b.Failures = 0
	}
	search.Until = time.Time{}
	s.ScheduleSave()
}

// PausedUntil returns the end of the last pause of a need's search; zero if there is none.
func (s *SchedulingBackoffs) PausedUntil(need string) time.Time {
	for _, b := range s.All {
		if b.Need == need && isSearch(b) {
			return b.Until
		}
	}
	return time.Time{}
}

// Add stores the scheduling back-offs of a plan, after its assignments.
func (s *SchedulingBackoffs) Add(now time.Time, learned []plan.SchedulingBackoff) {
	for _, l := range learned {
		i := slices.IndexFunc(s.All, func(b checkpoint.SchedulingBackoff) bool {
			return b.Need == l.Need && b.Offering == l.Offering && b.Domain == l.Domain
		})
		again := i >= 0
		if !again {
			i = len(s.All)
			s.All = append(s.All, checkpoint.SchedulingBackoff{Need: l.Need, Offering: l.Offering, Domain: l.Domain})
		}
		b := &s.All[i]
		if (b.Pods == 0) != (l.Pods == 0) {
			b.Failures = 0
			b.Until = time.Time{}
			again = false
		}
		b.Pods = l.Pods
		switch {
		case isFailure(*b):
			// A single node may be broken. If more fail, there is a rule, and consolidations must not evict pods to test it every few minutes.
			b.Until = s.RequeueAfter(now, retryFirst)
			if again || l.Closed || s.emptyMachines(l.Need) > 1 {
				b.Until = s.RequeueAfter(now, retryMax)
			}
			if l.Closed {
				b.Failures++
			}
		case l.Closed || l.Pods > 0:
			if !now.Before(b.Until) {
				b.Failures++
			}
			b.Until = s.RequeueAfter(now, retryPause(b.Failures))
		}
		if l.HostPort {
			b.PortUntil = now.Add(retryMax)
		}
		b.Running = s.demand.Running(l.Need)
		s.stalls.missed(now, l.Need, s.demand)
		s.ScheduleSave()
	}
}

// Tried reports whether a node of the machine's pool got no pod of a need for which the machine counts as full. Its reclaim says nothing about the load.
func (s *SchedulingBackoffs) Tried(m *machine.Machine) bool {
	return slices.ContainsFunc(s.All, func(b checkpoint.SchedulingBackoff) bool {
		return isFailure(b) && m.Pool() == inventory.Pool{Offering: b.Offering, Domain: b.Domain} && slices.Contains(m.Assignment.Full, b.Need)
	})
}

// emptyMachines returns how many machines got no pod of a need although they had room.
func (s *SchedulingBackoffs) emptyMachines(need string) int {
	return s.machines.Count(func(m *machine.Machine) bool {
		return m.Assignment.Pods[need] == 0 && slices.Contains(m.Assignment.Full, need)
	})
}

// Missed records that pods of a need have stayed pending although a machine had room.
func (s *SchedulingBackoffs) Missed(now time.Time, need string) { s.stalls.missed(now, need, s.demand) }

// NeedsSurvey reports whether a survey may still show that the scheduler had stalled.
func (s *SchedulingBackoffs) NeedsSurvey() bool { return len(s.stalls.last) > 0 }
