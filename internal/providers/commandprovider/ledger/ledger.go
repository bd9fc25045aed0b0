// Package ledger decides which command a machine needs next, and what its result means. It runs no command, and has no clock and no lock.
// An exit code only says that a command is done: the next list shows whether the machine exists. Start reading at Phase, then Ledger.
package ledger

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/protocol/providerevent"
)

// Phase is a step in the life of a machine. The values are stored.
type Phase string

// Phases, in their usual order.
const (
	// Launching: its launch command has to run, runs, or has failed. After a failure, only a list shows whether the machine runs.
	Launching Phase = "Launching"
	// Started: that command has succeeded, or a list has shown the machine. It waits for a list that shows it, and for the rest of its group.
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
	// Request has no RequestedAt if the machine is only known from a list: see foreign.
	Request provider.Request `json:"request"`
	Phase   Phase            `json:"phase"`
	Since   time.Time        `json:"since"`
	// NodeName and ProviderID are from the last list that had it.
	NodeName   string `json:"nodeName,omitempty"`
	ProviderID string `json:"providerID,omitempty"`
	// Failure is why its launch has failed. If the machine is Started or Running, it is why the launch of its group has.
	Failure string `json:"failure,omitempty"`

	// untouched: it is certain that no command has left anything of it. noStock: its launch command has returned ErrNoStock.
	untouched, noStock bool
	// mayRun: a list has shown it while its launch command ran, or a list that lacked it has also lacked running machines. It may have pods, so
	// no terminate command cleans up after its launch.
	mayRun bool
	// neverStarted: it is Launching, does not run, and gets no launch command any more. It waits for the rest of its group.
	neverStarted bool
	// busy: a command runs. doneAt is when the last one has ended.
	busy   bool
	doneAt time.Time
	// due: it needs a command. terminated: the last one was a terminate command that has succeeded.
	due, terminated bool
	// missingSince is since when all lists have lacked it.
	missingSince time.Time
	// terminations counts the terminate commands, and terminateErr is the error of the last one.
	terminations int
	terminateErr error
	// listedBy has the clusters whose last list shows a foreign machine. Only a Node can tell to which of them it belongs.
	listedBy map[string]bool
}

// foreign reports whether there is no record that this provider has launched the machine. It belongs to somebody else, or the state was lost.
func (m *Machine) foreign() bool { return m.Request.RequestedAt.IsZero() }

// Ledger has the machines of all clusters. Store Machines before you use the results of Events and Jobs.
type Ledger struct {
	// period is the least time between two lists that confirm each other, and between two terminate commands for a machine.
	period   time.Duration
	clusters []string
	machines map[string]*Machine
	// listed has the clusters for which there was a list since the start.
	listed map[string]bool
	events []provider.Event
}

// New returns a ledger with the stored machines, for a provider that serves these clusters.
func New(stored []*Machine, clusters []string, period time.Duration) *Ledger {
	l := &Ledger{period: period, clusters: clusters, machines: map[string]*Machine{}, listed: map[string]bool{}}
	for _, m := range stored {
		m.due = m.needsTerminate()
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
		if (m.Request.Cluster == cluster || m.listedBy[cluster]) && m.Phase != Ended {
			instance := m.instance()
			instance.Cluster = cluster
			out = append(out, instance)
		}
	}
	return out
}

func (m *Machine) instance() provider.Instance {
	instance := provider.Instance{Request: m.Request, NodeName: m.NodeName, ProviderID: m.ProviderID, Foreign: m.foreign()}
	switch m.Phase {
	case Running:
		instance.Launched = true
		if m.Failure != "" {
			instance.Outdated = providerevent.GroupFailed
		}
	case Ending:
		instance.Launched = m.NodeName != "" && m.Failure == ""
		instance.TerminateError = m.terminateError()
	}
	return instance
}

// Forget drops the machines of a cluster, and ends none. Those that a later list shows are foreign.
func (l *Ledger) Forget(cluster string) {
	maps.DeleteFunc(l.machines, func(_ string, m *Machine) bool { return m.Request.Cluster == cluster })
}

// Launch accepts requests. refusal returns why n machines like r cannot be launched while some are in use; empty if they can.
func (l *Ledger) Launch(now time.Time, requests []provider.Request, refusal func(r *provider.Request, used, n int32) string) {
	groups := map[string][]provider.Request{}
	for _, r := range requests {
		if m := l.machines[r.ID]; m != nil {
			l.announce(m)
			continue
		}
		r.RequestedAt = cmp.Or(r.RequestedAt, now)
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

// used counts the machines with the offering and the domain of a request. It leaves out foreign machines, and the machines of clusters that are
// no longer served, as no list would ever end them. If such a machine is the fleet's, the autoscaler counts it.
func (l *Ledger) used(r *provider.Request) (n int32) {
	for _, m := range l.machines {
		counts := m.Phase != Ended && !m.foreign() && slices.Contains(l.clusters, m.Request.Cluster)
		if counts && m.Request.Offering == r.Offering && m.Request.Domain == r.Domain {
			n++
		}
	}
	return n
}

// Terminate accepts the termination of a machine. An unknown one gets a command only if a list shows it.
func (l *Ledger) Terminate(now time.Time, ref provider.Ref) {
	m := l.machines[ref.ID]
	if m == nil {
		m = &Machine{Request: provider.Request{Ref: ref}, doneAt: now, terminated: true}
		l.machines[ref.ID] = m
	}
	if m.listedBy[ref.Cluster] {
		m.Request.Cluster = ref.Cluster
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

// needsTerminate reports whether a machine is Ending, and was launched or listed.
func (m *Machine) needsTerminate() bool {
	return m.Phase == Ending && (!m.foreign() || m.NodeName != "")
}

func (l *Ledger) enter(now time.Time, m *Machine, phase Phase) {
	m.Phase = phase
	m.Since = now
	m.due = m.needsTerminate()
	m.neverStarted = false
	l.announce(m)
}

// announce adds the event for a machine's phase, if that has one.
func (l *Ledger) announce(m *Machine) {
	event := provider.Event{Ref: m.Request.Ref, NodeName: m.NodeName, ProviderID: m.ProviderID, Message: m.Failure}
	switch {
	case m.Phase == Running:
		launched := event
		launched.Type = provider.Launched
		launched.Message = ""
		l.events = append(l.events, launched)
		if m.Failure == "" {
			return
		}
		event.Type = provider.LaunchFailed // each member of a failed group gets it
	case m.Phase != Ended:
		return
	case m.Failure != "":
		event.Type = provider.LaunchFailed
	default:
		event.Type = provider.Terminated
	}
	l.events = append(l.events, event)
}
