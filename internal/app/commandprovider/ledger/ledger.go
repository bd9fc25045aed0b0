// Package ledger decides which command a machine needs next, and what its result means. It runs no command, and has no clock and no lock.
// An exit code only says that a command is done: the next list shows whether the machine exists. Start reading at Phase, then Ledger.
package ledger

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
)

// Phase is a step in the life of a machine. The values are stored.
type Phase string

// Phases, in their usual order.
const (
	// Launching: its launch command has to run, or runs.
	Launching Phase = "Launching"
	// Started: that has succeeded. It waits for a list that shows it and the rest of its group.
	Started Phase = "Started"
	Running Phase = "Running"
	// Ending: its terminate command runs until a list lacks it.
	Ending Phase = "Ending"
	// Ended: it is remembered, so that a late request does not launch it again.
	Ended Phase = "Ended"
)

// Phases are all phases.
var Phases = []Phase{Launching, Started, Running, Ending, Ended}

// Machine is the state of a machine. Its exported fields are stored.
type Machine struct {
	Request provider.Request `json:"request"`
	Phase   Phase            `json:"phase"`
	Since   time.Time        `json:"since"`
	// NodeName and ProviderID are from the last list that had it.
	NodeName   string `json:"nodeName,omitempty"`
	ProviderID string `json:"providerID,omitempty"`
	// Failure is why its launch has failed.
	Failure string `json:"failure,omitempty"`

	// untouched: it is certain that no command has run for it.
	untouched bool
	// busy: a command runs. doneAt is when the last one has ended.
	busy   bool
	doneAt time.Time
	// due: it needs a command. terminated: the last one was a terminate command that has succeeded.
	due, terminated bool
	// missingSince is since when all lists have lacked it.
	missingSince time.Time
}

// Ledger has the machines of all clusters. Store Machines before you use the results of Events and Jobs.
type Ledger struct {
	// period is the least time between two lists that confirm each other, and between two terminate commands for a machine.
	period   time.Duration
	machines map[string]*Machine
	// listed has the clusters for which there was a list since the start.
	listed map[string]bool
	events []provider.Event
}

// New returns a ledger with the stored machines.
func New(stored []*Machine, period time.Duration) *Ledger {
	l := &Ledger{period: period, machines: map[string]*Machine{}, listed: map[string]bool{}}
	for _, m := range stored {
		m.due = m.Phase == Ending
		l.machines[m.Request.ID] = m
	}
	return l
}

// Machines returns all machines, those that were requested first at the front.
func (l *Ledger) Machines() []*Machine {
	return slices.SortedFunc(maps.Values(l.machines), func(a, b *Machine) int {
		return cmp.Or(a.Request.RequestedAt.Compare(b.Request.RequestedAt), cmp.Compare(a.Request.ID, b.Request.ID))
	})
}

// Events returns the events since the last call.
func (l *Ledger) Events() []provider.Event {
	events := l.events
	l.events = nil
	return events
}

// Instances returns the machines of a cluster that have not ended.
func (l *Ledger) Instances(cluster string) (out []provider.Instance) {
	for _, m := range l.Machines() {
		if m.Request.Cluster == cluster && m.Phase != Ended {
			launched := m.Phase == Running || (m.Phase == Ending && m.NodeName != "" && m.Failure == "")
			out = append(out, provider.Instance{Request: m.Request, Launched: launched, NodeName: m.NodeName, ProviderID: m.ProviderID})
		}
	}
	return out
}

// Launch accepts requests. refusal returns why n machines like r cannot be launched while some are in use; empty if they can.
func (l *Ledger) Launch(now time.Time, requests []provider.Request, refusal func(r *provider.Request, used, n int32) string) {
	groups := map[string][]provider.Request{}
	for _, r := range requests {
		if m := l.machines[r.ID]; m != nil {
			l.announce(m)
			continue
		}
		key := cmp.Or(r.Group, r.ID)
		groups[key] = append(groups[key], r)
	}
	for _, key := range slices.Sorted(maps.Keys(groups)) {
		group := groups[key]
		why := refusal(&group[0], l.used(&group[0]), int32(len(group)))
		for _, r := range group {
			m := &Machine{Request: r, Phase: Launching, Since: now, Failure: why, untouched: true, due: true}
			l.machines[r.ID] = m
			if why != "" {
				l.enter(now, m, Ended)
			}
		}
	}
}

// used counts the machines with the offering and the domain of a request.
func (l *Ledger) used(r *provider.Request) (n int32) {
	for _, m := range l.machines {
		if m.Phase != Ended && m.Request.Offering == r.Offering && m.Request.Domain == r.Domain {
			n++
		}
	}
	return n
}

// Terminate accepts the termination of a machine, which may be unknown.
func (l *Ledger) Terminate(now time.Time, ref provider.Ref) {
	m := l.machines[ref.ID]
	if m == nil {
		m = &Machine{Request: provider.Request{Ref: ref}}
		l.machines[ref.ID] = m
	}
	m.Failure = "" // the caller expects the event Terminated
	l.end(now, m)
}

func (l *Ledger) end(now time.Time, m *Machine) {
	switch {
	case m.Phase == Ended || m.untouched:
		l.enter(now, m, Ended)
	case m.Phase != Ending:
		l.enter(now, m, Ending)
	}
}

// fail ends a machine whose launch has failed, and the rest of its group.
func (l *Ledger) fail(now time.Time, m *Machine, why string) {
	for _, member := range l.startingWith(m) {
		member.Failure = why
		l.end(now, member)
	}
}

func (m *Machine) starting() bool { return m.Phase == Launching || m.Phase == Started }

// startingWith returns a machine that is starting, with those of its group that are.
func (l *Ledger) startingWith(m *Machine) (group []*Machine) {
	if m.Request.Group == "" {
		return []*Machine{m}
	}
	for _, other := range l.machines {
		if other.starting() && other.Request.Group == m.Request.Group {
			group = append(group, other)
		}
	}
	return group
}

func (l *Ledger) enter(now time.Time, m *Machine, phase Phase) {
	m.Phase = phase
	m.Since = now
	m.due = phase == Ending
	l.announce(m)
}

// announce adds the event for a machine's phase, if that has one.
func (l *Ledger) announce(m *Machine) {
	event := provider.Event{Ref: m.Request.Ref, NodeName: m.NodeName, ProviderID: m.ProviderID, Message: m.Failure}
	switch {
	case m.Phase == Running:
		event.Type = provider.Launched
	case m.Phase != Ended:
		return
	case m.Failure != "":
		event.Type = provider.LaunchFailed
	default:
		event.Type = provider.Terminated
	}
	l.events = append(l.events, event)
}
