package engine

import (
	"fmt"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/times"
)

// examine updates the dueState of a machine.
func (s replacer) examine(now time.Time, m *machine, lacksRoom bool) {
	since := times.Earliest(m.dueSince, now)
	m.dueState = dueState{}
	if !m.up() || m.unready(now) {
		return
	}
	why, due := s.due(now, m, lacksRoom)
	if why.Kind == replacedExpired {
		since = times.Earliest(since, m.RequestedAt.Add(s.policy.ExpireAfter))
	}
	if due {
		m.dueState = dueState{why, since, s.heldByPods(m, why.Kind)}
	}
}

// due returns why a machine has to be replaced although its Node is Ready.
func (s replacer) due(now time.Time, m *machine, lacksRoom bool) (why replacementReason, due bool) {
	age, template := s.policy.ExpireAfter, ""
	if o := s.offering(m.Offering); o != nil && m.Template != "" {
		template = o.TemplateFor(s.id)
	}
	hasGang := func() bool { return s.demand.needOf(m.Allotment.Pods, isGang) != nil }
	switch {
	case m.outdated != "" && m.grace.granted:
		return replacementReason{replacedOutdated, m.outdated}, true
	case age > 0 && !s.before(now, m.RequestedAt.Add(age)):
		return replacementReason{replacedExpired, fmt.Sprintf("it is older than %s", age)}, true
	case m.outdated != "" && !hasGang():
		return replacementReason{replacedOutdated, m.outdated}, true
	case template != "" && template != m.Template && !hasGang():
		return replacementReason{replacedTemplate, fmt.Sprintf("it was created from %s, and the offering now has %s", m.Template, template)}, true
	}
	return replacementReason{replacedNoRoom, "it has no room for the pod of a DaemonSet"}, lacksRoom
}

// heldByPods reports whether the survey shows pods that forbid a replacement.
func (s replacer) heldByPods(m *machine, kind replacementKind) bool {
	if _, surveyed := s.demand.last.Standing[m.ID]; !surveyed || kind == replacedOutdated && m.grace.granted {
		return false
	}
	return !s.demand.unprotected(m) || m.sparesJobs(kind) && s.demand.last.Jobs()[m.ID] > 0
}

// knowsPods reports whether heldByPods can be trusted. Without it, a new machine would be paid for while the cluster refuses the drain.
func (s replacer) knowsPods(now time.Time, m *machine, kind replacementKind) bool {
	_, surveyed := s.demand.last.Standing[m.ID]
	if s.demand.last.Nodes() == nil { // that sender may never send a survey
		return surveyed || kind != replacedOutdated
	}
	if !surveyed || kind != replacedOutdated {
		return surveyed
	}
	// The provider and the manager learn of a protection at different times, so each has to have reported after the other.
	return s.reportedSince(now, m.outdatedAt) && m.grace.confirmed(now, !s.demand.unprotected(m))
}
