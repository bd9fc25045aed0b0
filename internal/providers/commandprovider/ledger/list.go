package ledger

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/base/maputil"
)

// rememberedFor is how long an ended machine is kept. No request is that late.
const rememberedFor = 24 * time.Hour

// Compare takes the machines of a cluster that exist according to a list command, by ID. started is when that command began.
func (l *Ledger) Compare(now, started time.Time, cluster string, listed map[string]provider.Instance) {
	l.listed[cluster] = true
	for id, instance := range listed {
		if l.machines[id] == nil { // it is foreign
			l.machines[id] = &Machine{Request: instance.Request, Phase: Started, Since: now}
		}
	}
	lost := 0
	for id, m := range l.machines {
		_, exists := listed[id]
		if m.foreign() {
			m.noteListing(cluster, exists)
		}
		if !exists && m.Request.Cluster == cluster && m.Phase == Running {
			lost++
		}
	}
	for _, m := range l.Machines() {
		if m.Request.Cluster != cluster {
			continue
		}
		instance, exists := listed[m.Request.ID]
		if m.Phase == Launching && (exists || lost > 0) {
			m.mayRun = true
		}
		switch {
		case m.busy || started.Before(m.doneAt):
		case exists:
			l.found(now, m, instance)
		default:
			l.missing(now, m, lost == 1)
		}
	}
	for _, group := range l.startingGroups(cluster) {
		l.settle(now, group)
	}
}

// noteListing records whether the list of a cluster shows a foreign machine. If its own cluster's list does not, it moves to that cluster.
func (m *Machine) noteListing(cluster string, exists bool) {
	if !exists {
		delete(m.listedBy, cluster)
		return
	}
	maputil.Put(&m.listedBy, cluster, true)
	if !m.listedBy[m.Request.Cluster] && m.Phase != Ending {
		m.Request.Cluster = cluster
	}
}

func (l *Ledger) found(now time.Time, m *Machine, instance provider.Instance) {
	m.NodeName = instance.NodeName
	m.ProviderID = instance.ProviderID
	m.untouched = false
	m.missingSince = time.Time{}
	if m.Request.Offering == "" {
		m.Request = instance.Request
	}
	endsAfterFailedLaunch := m.Phase == Ending && m.Failure != ""
	switch {
	case m.Phase == Launching: // its launch command has failed late, or an earlier process has run it
		m.Failure = ""
		l.enter(now, m, Started)
	case m.Phase == Ended || endsAfterFailedLaunch: // pods may run there, so the autoscaler has to decide
		m.Failure = ""
		m.terminations = 0
		m.terminateErr = nil
		l.enter(now, m, Running)
	case m.Phase == Ending:
		m.due = m.due || now.Sub(m.doneAt) >= l.period
	}
}

// missing never ends a machine by a command unless that was asked for, or its launch has failed: a wrong list must not switch hosts off. So a
// Started one is left to the autoscaler's deadline, which looks at its Node. alone: no other running machine is missing.
func (l *Ledger) missing(now time.Time, m *Machine, alone bool) {
	if m.missingSince.IsZero() {
		m.missingSince = now
	}
	confirmed := now.Sub(m.missingSince) >= l.period
	switch {
	case m.Phase == Ending && !m.due && (m.terminated || confirmed):
		l.enter(now, m, Ended)
	case m.Phase == Running && confirmed && alone:
		m.Failure = ""
		l.enter(now, m, Ended)
		l.events[len(l.events)-1].Message = "the list command no longer shows it"
	case m.Phase == Running && confirmed:
		m.Phase = Ended // without an event, which the autoscaler would trust more than a list
		m.Since = now
		m.Failure = ""
	case m.Phase == Launching && m.noStock: // no command follows, so one list is enough
		m.untouched = true
		m.neverStarted = true
	case m.Phase == Launching && confirmed && m.Failure != "":
		m.neverStarted = true
	case m.Phase == Launching && confirmed: // its launch was interrupted
		m.due = true
	case m.Phase == Ended && now.Sub(m.Since) >= rememberedFor:
		delete(l.machines, m.Request.ID)
	}
}

// Unlisted returns the machines of a cluster that the last list lacks, although their launch has succeeded.
func (l *Ledger) Unlisted(cluster string) (ids []string) {
	for _, m := range l.Machines() {
		if m.Request.Cluster == cluster && m.Phase == Started && !m.missingSince.IsZero() {
			ids = append(ids, m.Request.ID)
		}
	}
	return ids
}

// Unknown returns the listed machines that the ledger does not have.
func (l *Ledger) Unknown(listed map[string]provider.Instance) (ids []string) {
	for id := range listed {
		if l.machines[id] == nil {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}
