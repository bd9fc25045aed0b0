package rollups

import (
	"fmt"
	"maps"

	"k8s.io/apimachinery/pkg/util/sets"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

// maxListedNodes bounds each list of NodeStates.
const maxListedNodes = 100_000

// NodeStates is a validated fleetpb.NodeStates. It is nil if the roll-up has none: see RollUp.Nodes.
type NodeStates struct {
	Absent, NotReady, Cordoned sets.Set[string]
	// Drained and Draining are empty unless the message has ReadyNodes.
	Drained, Draining sets.Set[string]
	AttachLimits      map[string]int32
}

func nodeStatesFromProto(in *fleetpb.NodeStates) (*NodeStates, error) {
	ready := in.GetReady()
	if n := max(len(ready.GetDrained()), len(ready.GetDraining()), len(ready.GetUnnamed()), len(ready.GetUnmatched())); n > maxListedNodes {
		return nil, fmt.Errorf("nodes.ready: a list of %d entries: must have at most %d", n, maxListedNodes)
	}
	for name, limit := range ready.GetAttachLimits() {
		if limit <= 0 {
			return nil, fmt.Errorf("nodes.ready.attach_limits[%.63q]: %d: must be positive", name, limit)
		}
	}
	for i, node := range ready.GetUnmatched() {
		if err := checkText("name", node.GetName(), maxNodeName); err != nil {
			return nil, fmt.Errorf("nodes.ready.unmatched[%d].%w", i, err)
		}
	}
	if n := max(len(in.GetAbsent()), len(in.GetNotReady()), len(in.GetCordoned())); n > maxListedNodes {
		return nil, fmt.Errorf("nodes: a list of %d machines: must have at most %d", n, maxListedNodes)
	}
	if n := in.GetManaged(); n < 0 {
		return nil, fmt.Errorf("nodes.managed: %d: must not be negative", n)
	}
	if n := in.GetUntried(); n < 0 {
		return nil, fmt.Errorf("nodes.untried: %d: must not be negative", n)
	}
	if err := checkKeptNodes(in.GetKept()); err != nil {
		return nil, fmt.Errorf("nodes.kept.%w", err)
	}
	var out *NodeStates
	if in != nil {
		out = &NodeStates{Absent: sets.New(in.GetAbsent()...).Insert(ready.GetUnnamed()...), NotReady: sets.New(in.GetNotReady()...),
			Cordoned: sets.New(in.GetCordoned()...), Drained: sets.New(ready.GetDrained()...), Draining: sets.New(ready.GetDraining()...),
			AttachLimits: ready.GetAttachLimits()}
	}
	return out, nil
}

// ConfirmsDown reports whether the machine has no Ready Node. Without states, that follows from a cluster that reports nothing else.
func (n *NodeStates) ConfirmsDown(machineID string) bool {
	return n == nil || n.Absent.Has(machineID) || n.NotReady.Has(machineID)
}

// SameRoom reports whether the same nodes can get pods.
func (n *NodeStates) SameRoom(o *NodeStates) bool {
	if n == nil || o == nil {
		return n == o
	}
	return n.NotReady.Equal(o.NotReady) && n.Cordoned.Equal(o.Cordoned) && maps.Equal(n.AttachLimits, o.AttachLimits)
}
