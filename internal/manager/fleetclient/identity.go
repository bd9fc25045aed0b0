package fleetclient

import (
	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func (m *Machine) failed() bool { return m.Status.Phase == fleetv1alpha1.UpcomingNodeFailed }

// add adds a machine. A host keeps its name and its provider ID, so these stand for a failed machine only if no other has them.
func (s *State) add(m *Machine) {
	s.Machines[m.ID] = m
	if !m.failed() || s.byProviderID[m.Status.ProviderID] == nil {
		s.byProviderID[m.Status.ProviderID] = m
	}
	if !m.failed() || s.byNodeName[m.NodeName] == nil {
		s.byNodeName[m.NodeName] = m
	}
}

// matches reports whether a Node has the machine's ID in the provider's label, or its provider ID, or its name if either has no provider ID.
func (m *Machine) matches(node *corev1.Node) bool {
	switch {
	case m == nil || node.DeletionTimestamp != nil:
		return false
	case node.Labels[fleetv1alpha1.LabelProvisioned] == m.ID:
		return true
	case node.Spec.ProviderID != "" && m.Status.ProviderID != "":
		return node.Spec.ProviderID == m.Status.ProviderID
	}
	return node.Name == m.NodeName
}

// match returns the machine of the feed that matches a Node; nil if none does.
func (s *State) match(node *corev1.Node) (found *Machine) {
	for _, m := range []*Machine{s.byProviderID[node.Spec.ProviderID], s.byNodeName[node.Name], s.Machines[node.Labels[fleetv1alpha1.LabelProvisioned]]} {
		if m.matches(node) && (found == nil || found.failed()) {
			found = m
		}
	}
	return found
}

// MachineOf returns the ID of a Node's machine; empty if that is unknown. s may be nil.
func (s *State) MachineOf(node *corev1.Node) string {
	labelled := node.Labels[fleetv1alpha1.LabelMachine]
	if s == nil {
		return labelled
	}
	if m := s.match(node); m != nil && (labelled == "" || (s.succeeds(m, labelled) && m.hasStarted(node))) {
		return m.ID
	}
	// The kubelet of a cancelled launch may still register. Without a machine, its Node would never be deleted.
	if id := node.Labels[fleetv1alpha1.LabelProvisioned]; labelled == "" && s.Drains.Terminating[id] && !podneeds.IsReady(node) {
		return id
	}
	return labelled
}

// hasStarted reports whether a Node has been reported as Ready since the machine was requested. It stays Ready for a while after its host is off.
func (m *Machine) hasStarted(node *corev1.Node) bool {
	ready := conditions.NodeReady(node)
	if ready == nil {
		return false
	}
	return ready.LastHeartbeatTime.IsZero() || !ready.LastHeartbeatTime.Before(m.Status.ProvisioningStartTime)
}

// Awaits reports whether a machine on its way is going to use a Node.
func (s *State) Awaits(node *corev1.Node) bool {
	m := s.match(node)
	return m != nil && !m.failed()
}

// succeeds reports whether a machine may take over the Node of another one, as a host does that is switched on again.
func (s *State) succeeds(m *Machine, previous string) bool {
	ended := !s.Drains.Terminating[previous] && (s.Machines[previous] == nil || s.Machines[previous].failed())
	return ended && m.ownsHost
}
