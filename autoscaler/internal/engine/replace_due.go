package engine

import (
	"fmt"
	"time"
)

// replacementKind is why a machine is replaced. The values are stored.
type replacementKind string

const (
	replacedExpired  replacementKind = "Expired"
	replacedTemplate replacementKind = "Template"
	// replacedOutdated: the provider has given the reason.
	replacedOutdated replacementKind = "Outdated"
	// replacedNoRoom: the pod of a DaemonSet is pending on it.
	replacedNoRoom  replacementKind = "NoRoom"
	replacedUnready replacementKind = "Unready"
)

var replacementKinds = []replacementKind{replacedExpired, replacedTemplate, replacedOutdated, replacedNoRoom, replacedUnready}

// replacementReason is a kind with its details for people.
type replacementReason struct {
	Kind   replacementKind `json:"kind"`
	Detail string          `json:"detail,omitempty"`
}

func (d *departure) replaced() bool { return d.Replaced.Kind != "" }

// replacedText describes a replacement; empty if there is none.
func (d *departure) replacedText() string {
	text := d.Replaced.Detail
	if d.Replaced.Kind == replacedOutdated {
		text = "it is outdated: " + text
	}
	if d.Renewed {
		text += "; its prepaid stock is used up, so its pods wait for the new machine"
	}
	return text
}

// dueState is what the last pass has found about a machine that has to be replaced. It is zero for other machines.
type dueState struct {
	dueFor   replacementReason
	dueSince time.Time
	// held: its pods forbid the replacement.
	held bool
}

func (d *dueState) due() bool { return d.dueFor.Kind != "" }

// examine updates the dueState of a machine.
func (s replacer) examine(now time.Time, m *machine, lacksRoom bool) {
	since := earliest(m.dueSince, now)
	m.dueState = dueState{}
	if !m.up() || m.unready(now) {
		return
	}
	why, due := s.due(now, m, lacksRoom)
	if why.Kind == replacedExpired {
		since = earliest(since, m.RequestedAt.Add(s.policy.ExpireAfter))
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
	return !s.demand.unprotected(m) || m.sparesJobs(kind) && s.demand.last.jobs[m.ID] > 0
}

// knowsPods reports whether heldByPods can be trusted. Without it, a new machine would be paid for while the cluster refuses the drain.
func (s replacer) knowsPods(now time.Time, m *machine, kind replacementKind) bool {
	_, surveyed := s.demand.last.Standing[m.ID]
	if s.demand.last.nodes == nil { // that sender may never send a survey
		return surveyed || kind != replacedOutdated
	}
	if !surveyed || kind != replacedOutdated {
		return surveyed
	}
	// The provider and the manager learn of a protection at different times, so each has to have reported after the other.
	return s.reportedSince(now, m.outdatedAt) && m.grace.confirmed(now, !s.demand.unprotected(m))
}
