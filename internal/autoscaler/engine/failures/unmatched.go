package failures

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

// The manager cannot match a Node to its machine if the kubelet and the provider disagree on its name or its provider ID. Such a machine
// seems to have no Node, although pods may run on it.

// clockSkew is how far the clock of an API server may be behind that of the autoscaler.
const clockSkew = time.Minute

// PossibleNode is an unmatched Node that may belong to a machine. It is zero if there is none.
type PossibleNode struct {
	Name string
	// Likely: it has the machine's name, provider ID or ID.
	Likely bool
}

func (n PossibleNode) String() string {
	return "the Ready Node " + n.Name + " matches no machine, and may be its Node"
}

// PossibleNode returns the best of the unmatched Nodes for a machine without a Node. One that has protected it for long may be not Ready for as
// long as any other.
func (e NodeHealth) PossibleNode(m *machine.Machine) PossibleNode {
	node := e.ReadyPossibleNode(m)
	if last := m.Unmatched; node.Name == "" && last != nil && e.Contact.HeardAt.Before(e.Contact.Deadline(last.At, e.Policy.UnreadyAfter)) {
		return PossibleNode{Name: last.Name}
	}
	return node
}

// ReadyPossibleNode is PossibleNode among those of the last roll-up.
func (e NodeHealth) ReadyPossibleNode(m *machine.Machine) PossibleNode {
	nodes := e.ready().GetUnmatched()
	if len(nodes) == 0 || (m.Drained && !m.Revocable()) || m.InGracePeriod() || e.demand.Last.Nodes.NotReady.Has(m.ID) {
		return PossibleNode{}
	}
	for _, node := range nodes {
		if names(node, m) {
			return PossibleNode{Name: node.GetName(), Likely: true}
		}
	}
	if hadNode := m.NodeGone || (m.Cause != "" && m.State == machine.Terminating); hadNode {
		return PossibleNode{}
	}
	taken := sets.New[string]()
	for _, other := range e.machines.Sorted() {
		taken.Insert(other.ID, other.NodeName, other.ProviderID)
	}
	taken.Delete("")
	for _, node := range nodes {
		if !taken.HasAny(node.GetName(), node.GetProviderId(), node.GetProvisioned()) && e.resembles(node, m) {
			return PossibleNode{Name: node.GetName()}
		}
	}
	return PossibleNode{}
}

func names(node *fleetpb.UnmatchedNode, m *machine.Machine) bool {
	return node.GetName() == m.NodeName || node.GetProvisioned() == m.ID || (m.ProviderID != "" && node.GetProviderId() == m.ProviderID)
}

// resembles reports whether neither the age nor the labels of a Node rule out a machine. The age of one that was found may be unknown.
func (e NodeHealth) resembles(node *fleetpb.UnmatchedNode, m *machine.Machine) bool {
	older := !m.Found && node.GetCreationTime().AsTime().Before(m.RequestedAt.Add(-clockSkew))
	elsewhere := len(m.OtherDomains) == 0 && e.contradicts(m, corev1.LabelTopologyZone, node.GetZone())
	if older || elsewhere {
		return false
	}
	return len(m.Alternatives) > 0 || !e.contradicts(m, corev1.LabelInstanceTypeStable, node.GetInstanceType())
}

// contradicts reports whether a label is that of other pools. A value that no pool has shows nothing: k3s writes its own instance type.
func (e NodeHealth) contradicts(m *machine.Machine, key, value string) bool {
	if value == "" || m.Labels[key] == "" || m.Labels[key] == value {
		return false
	}
	return slices.ContainsFunc(e.Stock.Offerings, func(o provider.Offering) bool {
		return o.Labels[key] == value || slices.ContainsFunc(o.Domains, func(d capacity.Domain) bool { return d.Labels[key] == value })
	})
}

// UnmatchedNodes counts the Ready Nodes without a machine. It includes those with the label of a machine that the autoscaler does not have.
func (e NodeHealth) UnmatchedNodes() (n int) {
	if e.ready() == nil {
		return 0
	}
	for _, node := range e.ready().GetUnmatched() {
		if e.Contact.HeardAt.Sub(node.GetCreationTime().AsTime()) > machine.ReportPeriod { // the feed may not have its name yet
			n++
		}
	}
	return max(n, int(e.ready().GetInService())-e.machines.Count(e.inService))
}
