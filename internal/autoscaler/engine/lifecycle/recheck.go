package lifecycle

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/autoscaler/engine/failures"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// A call may reach the provider long after its decision: the store or the provider has failed, or the state is from a backup. This file
// compares such decisions with what the cluster reports now.

// recheckTermination is for a machine that the provider still lists.
func (s *Machines) recheckTermination(now time.Time, m *machine.Machine) {
	switch node := s.NodeHealth.PossibleNode(m); {
	case s.NodeHealth.IsKeptAfterAll(m):
		s.revoke(now, m, "it has a local volume, or an annotation protects it")
		s.keepInService(now, m)
	case s.NodeHealth.HasPodsAgain(m):
		s.revoke(now, m, "its Node has pods")
	case !s.Tombstones[m.ID].IsZero() && s.NodeHealth.InService(m):
		s.revoke(now, m, "the provider was wrong about its end, and its Node is in service")
	case node.Name == "" || !m.AcceptedAt.IsZero():
	case node.Likely && !s.HostsInService().HasAny(m.ProviderID, m.NodeName):
		s.revoke(now, m, node.String())
	default:
		m.Delay(now)
		s.noteUnmatched(m, node)
	}
}

// revoke takes back a termination that has not reached the provider, as pods may run on the machine by now.
func (s *Machines) revoke(now time.Time, m *machine.Machine, why string) {
	m.Cancel()
	m.Message = ""
	m.Recovered = false
	m.NodeGone = false
	m.AcceptedAt = now
	m.LaunchedAt = now
	delete(s.Tombstones, m.ID)
	delete(s.errors.terminations, m.ID)
	s.Enter(now, m, machine.Launched, "it is not terminated: "+why)
}

// HostsInService returns the provider IDs and the node names of the machines that are up.
func (s *Machines) HostsInService() sets.Set[string] {
	hosts := sets.New[string]()
	for _, m := range s.Sorted() {
		if m.Up() {
			hosts.Insert(m.ProviderID, m.NodeName)
		}
	}
	return hosts.Delete("")
}

// servesUnmatched reports whether a machine that has missed its deadline seems to run its pods under an unmatched Node. It remains capacity
// then, as the next one would do the same.
func (s *Machines) servesUnmatched(now time.Time, m *machine.Machine) bool {
	node := s.NodeHealth.PossibleNode(m)
	waits := func(n *podneeds.Need) bool {
		moves := func(from *machine.Machine) bool {
			return (from.Leaving() || from.Assignment.Leaving || from.Due()) && s.demand.Last.Standing[from.ID][n.ID] > 0
		}
		return s.demand.PendingFor(n.ID) >= s.Policy.RegistrationDeadline || slices.ContainsFunc(s.Sorted(), moves)
	}
	if node.Name == "" || (!node.Likely && s.demand.NeedOf(m.Assignment.Pods, waits) != nil) {
		return false
	}
	s.noteUnmatched(m, node)
	s.RequeueAfter(now, machine.ReportPeriod)
	return true
}

// noteUnmatched records that a Node protects the machine.
func (s *Machines) noteUnmatched(m *machine.Machine, node failures.PossibleNode) {
	heardAt := s.Contact.HeardAt
	if heardAt.Sub(m.RequestedAt) >= s.Policy.RegistrationDeadline && s.NodeHealth.ReadyPossibleNode(m) == node {
		m.Unmatched = &machine.LastSeenNode{Name: node.Name, At: heardAt}
	}
	if text := "it is not terminated: " + node.String(); m.Message != text {
		m.Message = text
		s.Remark(m, text)
		s.ScheduleSaveAndPublish()
	}
}

// DropStalePlans precedes the plan that checks the delayed launches. The planner leaves pods where they were planned, although they may run
// elsewhere by now. So an old stored launch that the provider does not list keeps its planned pods only if that many are pending.
// A recent one is from a restart, and may be for a consolidation or for requests without pods.
func (s *Machines) DropStalePlans(now time.Time) {
	planned := map[string]int32{}
	for _, m := range s.Sorted() {
		old := m.Loaded && now.Sub(m.Since) >= s.Policy.RegistrationDeadline
		if !old || !m.InFlight() || m.LaunchCheck != machine.LaunchUnchecked || m.Listed {
			continue
		}
		for id, pods := range m.Assignment.Pods {
			planned[id] += pods
		}
		if s.demand.NeedOf(m.Assignment.Pods, func(n *podneeds.Need) bool { return planned[n.ID] > n.Pending }) != nil {
			m.Assignment.Pods = nil
			s.ScheduleSaveAndPublish()
		}
	}
}

// RecheckLaunches follows a plan. current: it was made for a roll-up that this process has received, from a cluster that is not silent.
func (s *Machines) RecheckLaunches(current bool) {
	for _, m := range s.Sorted() {
		switch {
		case !m.InFlight() || (!m.AcceptedAt.IsZero() && m.LaunchCheck == machine.LaunchNeeded):
		case !current:
			m.LaunchCheck = machine.LaunchUnchecked
		case m.LaunchCheck == machine.LaunchNeeded && !m.Retried && s.Pending.NotBefore.IsZero(): // its call is not late
		case m.PlannedPods() == 0 && len(m.Trial) == 0:
			m.LaunchCheck = machine.LaunchUnneeded
		case m.LaunchCheck != machine.LaunchNeeded:
			m.LaunchCheck = machine.LaunchNeeded
			if m.State == machine.Requested { // the next list shows whether a launched one exists
				s.Call(m)
			}
		}
	}
}
