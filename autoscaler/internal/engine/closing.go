package engine

import (
	"maps"
	"slices"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/fit"
	"github.com/drover-sh/drover/capacity/plan"
)

// closing has the machines that have to be replaced, but whose drain cannot start. The cluster cordons them, so that the pods that
// hold them are the last ones. Machines that only wait for a budget stay open: a new template would close the whole cluster.
type closing struct {
	*scope
	demand   *demand
	machines *machines
	// anyDue: some machine has to be replaced. held are those to close. Each pass sets both.
	anyDue bool
	held   []*machine
	// openUntil has the held machines that pods need, by ID.
	openUntil map[string]time.Time
	closed    []string
}

// update follows a plan. A machine stays open while a pending pod could use it and gets no new node.
func (s *closing) update(now time.Time, verdicts []plan.Verdict) {
	maps.DeleteFunc(s.openUntil, func(_ string, until time.Time) bool { return !s.before(now, until) })
	var closed []string
	stuck := s.stuck(verdicts)
	for _, m := range s.held {
		empty := []fit.Node{fit.Cluster{}.New(m.ID, m.labels(), m.Taints, m.allocatable())}
		if slices.ContainsFunc(stuck, func(n *capacity.Need) bool { return fitsAny(empty, n) }) {
			put(&s.openUntil, m.ID, s.after(now, replanPeriod))
		}
		if _, open := s.openUntil[m.ID]; !open && m.up() {
			closed = append(closed, m.ID)
		}
	}
	if !slices.Equal(closed, s.closed) {
		s.closed = closed
		s.publish()
	}
}

// stuck returns the needs whose pending pods are short of machines, or wait for a probe.
func (s *closing) stuck(verdicts []plan.Verdict) (needs []*capacity.Need) {
	probed := map[string]int32{}
	for _, m := range s.machines.sorted() {
		if m.probe && m.inFlight() {
			maps.Copy(probed, m.Allotment.Pods)
		}
	}
	for _, v := range verdicts {
		if n := s.demand.needs[v.NeedID]; n != nil && n.Pending > 0 && (isShort(v) || probed[n.ID] > 0) {
			needs = append(needs, n)
		}
	}
	return needs
}
