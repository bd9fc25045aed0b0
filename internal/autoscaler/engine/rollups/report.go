package rollups

import (
	"fmt"
	"strings"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
)

const (
	// MaxObservations bounds a report.
	MaxObservations = 10_000
	// MaxNodeResources bounds the resources of an observation.
	MaxNodeResources = 100
	// MaxNodeLabels bounds its labels.
	MaxNodeLabels = 256
	// maxNodeName bounds the name of its Node, and maxLabel the bytes of a key, an equals sign and a value.
	maxNodeName = 253
	maxLabel    = 317 + 1 + 63
)

// Observation is what a cluster reports about a machine.
type Observation struct {
	ID string
	// State: Registered, Ready, Draining, Drained, Kept or Gone.
	State       string
	NodeName    string
	ReclaimID   string
	Message     string
	Allocatable capacity.Resources
	// Labels of the Node, in the state Ready. A client does not have to send them.
	Labels map[string]string
}

// Observation states, as in the protocol.
const (
	ObservedRegistered = "Registered"
	ObservedReady      = "Ready"
	ObservedDraining   = "Draining"
	ObservedDrained    = "Drained"
	ObservedKept       = "Kept"
	ObservedGone       = "Gone"
)

// ObservationsFromProto converts and validates a report. Errors name the field and the value.
func ObservationsFromProto(in *fleetpb.MachineReport) ([]Observation, error) {
	if err := CheckClusterID(in.GetClusterId()); err != nil {
		return nil, err
	}
	if n := len(in.GetMachines()); n > MaxObservations {
		return nil, fmt.Errorf("machines: %d observations: must be at most %d", n, MaxObservations)
	}
	out := make([]Observation, 0, len(in.GetMachines()))
	for i, m := range in.GetMachines() {
		if err := checkText("node_name", m.GetNodeName(), maxNodeName); err != nil {
			return nil, fmt.Errorf("machines[%d].%w", i, err)
		}
		if n := len(m.GetAllocatable()); n > MaxNodeResources {
			return nil, fmt.Errorf("machines[%d].allocatable: %d resources: must be at most %d", i, n, MaxNodeResources)
		}
		for name := range m.GetAllocatable() {
			if err := checkText("allocatable", name, maxText); err != nil {
				return nil, fmt.Errorf("machines[%d].%w", i, err)
			}
		}
		if err := checkLabels(m.GetLabels()); err != nil {
			return nil, fmt.Errorf("machines[%d].%w", i, err)
		}
		if m.GetId() == "" {
			return nil, fmt.Errorf("machines[%d].id: %q: must not be empty", i, m.GetId())
		}
		switch m.GetState() {
		case ObservedRegistered, ObservedReady, ObservedGone:
		case ObservedDraining, ObservedDrained, ObservedKept:
			if m.GetReclaimId() == "" {
				return nil, fmt.Errorf("machines[%d].reclaim_id: %q: must name the instruction in state %s", i, "", m.GetState())
			}
		default:
			return nil, fmt.Errorf("machines[%d].state: %q: must be Registered, Ready, Draining, Drained, Kept or Gone", i,
				m.GetState())
		}
		o := Observation{ID: m.GetId(), State: m.GetState(), NodeName: m.GetNodeName(), ReclaimID: m.GetReclaimId(), Labels: m.GetLabels(),
			Message: strings.ToValidUTF8(m.GetMessage()[:min(len(m.GetMessage()), maxText)], "")}
		if len(m.GetAllocatable()) > 0 {
			allocatable, err := capacity.ParseResources(m.GetAllocatable())
			if err != nil {
				return nil, fmt.Errorf("machines[%d].allocatable: %w", i, err)
			}
			o.Allocatable = allocatable
		}
		out = append(out, o)
	}
	return out, nil
}

func checkLabels(labels map[string]string) error {
	if len(labels) > MaxNodeLabels {
		return fmt.Errorf("labels: %d labels: must be at most %d", len(labels), MaxNodeLabels)
	}
	for key, value := range labels {
		if key == "" || strings.Contains(key, "=") {
			return fmt.Errorf("labels: %.40q: must be the key of a label", key)
		}
		if err := checkText("labels", key+"="+value, maxLabel); err != nil {
			return err
		}
	}
	return nil
}
