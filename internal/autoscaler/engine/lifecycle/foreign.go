package lifecycle

import (
	"maps"
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

// A provider may list machines that neither it nor the autoscaler has a record of: those of another cluster, or its own after both have lost
// their state. Only a Node tells them apart. The manager looks for the Nodes of the machines in the feed, so a foreign machine is adopted at
// first. If the cluster has no Node for it, it is dropped and left alone. Nothing is stored: after a restart, this is repeated.

// foreign has the listed machines for which neither a launch nor a Node is known.
type foreign struct {
	// onTrial are adopted until the cluster says whether they have a Node. They are never terminated.
	onTrial map[string]bool
	// leftAlone have none. They are not among the cluster's machines, and use no stock.
	leftAlone map[string]*machine.Machine
	// gotNode were left alone, and have a Node now. The next list adopts them.
	gotNode map[string]bool
}

// IsForeign reports whether a machine may belong to somebody else.
func (s *Machines) IsForeign(id string) bool { return s.foreign.onTrial[id] }

// LeftAlone counts the foreign machines without a Node.
func (s *Machines) LeftAlone() int { return len(s.foreign.leftAlone) }

// noteForeign takes the first list that has a machine.
func (s *Machines) noteForeign(m *machine.Machine, instance *provider.Instance) {
	mayLackNode := m.State == machine.Requested || m.State == machine.Launched
	if instance.Foreign && m.Found && mayLackNode && !s.foreign.gotNode[m.ID] {
		s.foreign.onTrial[m.ID] = true
	}
	delete(s.foreign.gotNode, m.ID)
}

// forgetUnlistedForeign drops the machines that are left alone, and that a list no longer has as foreign.
func (s *Machines) forgetUnlistedForeign(instances []provider.Instance) {
	if len(s.foreign.leftAlone) == 0 {
		return
	}
	listed := map[string]*machine.Machine{}
	for i := range instances {
		if m := s.foreign.leftAlone[instances[i].ID]; m != nil && instances[i].Foreign {
			listed[m.ID] = m
		}
	}
	s.foreign.leftAlone = listed
}

// NodeSeen records that the cluster has a Node for an ID. If that machine was left alone, the next list adopts it.
func (s *Machines) NodeSeen(now time.Time, id string) {
	delete(s.foreign.onTrial, id)
	if s.foreign.leftAlone[id] != nil {
		delete(s.foreign.leftAlone, id)
		s.foreign.gotNode[id] = true
		s.Handover.ListFirst(now, s.Scope)
	}
}

// UpdateForeign follows a roll-up, and precedes a plan.
func (s *Machines) UpdateForeign(now time.Time) {
	if !s.demand.Reported {
		return
	}
	for id, m := range s.foreign.leftAlone {
		if s.showsNode(m) {
			s.NodeSeen(now, id)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(s.foreign.onTrial)) {
		m := s.ByID[id]
		if s.showsNode(m) {
			s.NodeSeen(now, id)
		} else if s.NodeHealth.Absent(m) || m.Ending() || s.ReportedFor(now, m.Since, s.Policy.RegistrationDeadline) {
			s.remove(now, m, "it is left alone: the provider has not launched it, and the cluster has no Node for it")
			s.foreign.leftAlone[id] = m
		}
	}
}

// showsNode reports whether the last roll-up has a Node with the ID, the name or the provider ID of a machine.
func (s *Machines) showsNode(m *machine.Machine) bool {
	if s.demand.Last.Surveys(m.ID) || s.notReady().Has(m.ID) {
		return true
	}
	return s.NodeHealth.ReadyPossibleNode(m).Likely && !s.HostsInService().HasAny(m.ProviderID, m.NodeName)
}
