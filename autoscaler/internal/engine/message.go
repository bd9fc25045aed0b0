package engine

import (
	"cmp"
	"fmt"
	"maps"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"go.opentelemetry.io/otel/trace"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/wire"
)

// RollUp is a validated roll-up of a cluster.
type RollUp struct {
	Cluster  string
	Session  string
	Sequence uint64
	Needs    []capacity.Need
	Daemons  []capacity.Daemon
	Quotas   []capacity.Quota
	// Standing and EvictionWeights as in plan.Cluster.
	Standing        map[string]map[string]int32
	EvictionWeights map[string]float64
	// Unprotected as in capacity.Survey.
	Unprotected map[string]int32
	// UntriedNodes as in capacity.Snapshot.
	UntriedNodes int32
	// Message is the received message, which is stored.
	Message *fleetpb.ClusterCapacityNeeds
	// Trace is the span of the call with the roll-up.
	Trace trace.SpanContext

	// jobs, transient and local are those of capacity.Survey.
	jobs, transient, local map[string]int32
	nodes                  *nodeStates
	// devices is nil if the cluster has no DeviceClass, or its manager is of an earlier release.
	devices *clusterDevices
}

// late reports whether the same sender has sent a later message that was received before.
func (r *RollUp) late(stored *RollUp) bool {
	return r.Session != "" && r.Session == stored.Session && r.Sequence < stored.Sequence
}

// fromOtherCluster reports whether two roll-ups are known to come from different clusters.
func (r *RollUp) fromOtherCluster(o *RollUp) bool {
	own, other := r.Message.GetClusterUid(), o.Message.GetClusterUid()
	return own != "" && other != "" && own != other
}

// sameSurvey reports whether two roll-ups say the same about the pods on each machine.
func (r *RollUp) sameSurvey(o *RollUp) bool {
	return reflect.DeepEqual(r.Standing, o.Standing) && maps.Equal(r.EvictionWeights, o.EvictionWeights) && maps.Equal(r.Unprotected, o.Unprotected) &&
		maps.Equal(r.jobs, o.jobs) && maps.Equal(r.transient, o.transient) && maps.Equal(r.local, o.local)
}

// untriedUsable is UntriedUsableNodes of capacity.Snapshot.
func (r *RollUp) untriedUsable() int32 { return r.Message.GetNodes().GetUntried() }

// pods returns the number of pods in the roll-up.
func (r *RollUp) pods() int64 {
	var n int64
	for _, need := range r.Needs {
		n += int64(need.Count)
	}
	return n
}

// locatesAllPods reports whether the roll-up says on which machine each running pod is. That is also so if no pod runs.
func (r *RollUp) locatesAllPods() bool {
	located := map[string]int32{}
	for _, pods := range r.Standing {
		for id, n := range pods {
			located[id] += n
		}
	}
	return !slices.ContainsFunc(r.Needs, func(n capacity.Need) bool { return n.Count-n.Pending-n.Headroom > located[n.ID] })
}

const (
	// maxClusterID bounds an escaped cluster ID: with the store's suffix it has to fit into a file name of 255 bytes.
	maxClusterID = 200

	// maxPods bounds the demand of a cluster. It is more than Kubernetes supports, and small enough that sums do not overflow.
	maxPods = 100_000_000
	// maxText bounds texts that are only stored or logged.
	maxText = 1024
	// MaxObservations bounds a report. maxNodeName and maxNodeResources bound what is stored of an observation.
	MaxObservations, maxNodeName, maxNodeResources = 10_000, 253, 100
	// maxNodeLabels bounds the labels of an observation, and maxLabel the bytes of a key, an equals sign and a value.
	maxNodeLabels, maxLabel = 256, 317 + 1 + 63
)

func oddInClusterID(r rune) bool {
	return !unicode.IsPrint(r) || r == '/' || r == unicode.ReplacementChar
}

// CheckClusterID returns an error that names the field and the value.
func CheckClusterID(id string) error {
	switch {
	case id == "":
		return fmt.Errorf("cluster_id: %q: must not be empty", id)
	case len(url.PathEscape(id)) > maxClusterID:
		return fmt.Errorf("cluster_id: %.40q: must not be longer than %d bytes, escaped as in a URL", id, maxClusterID)
	case id == ".", id == "..": // a store has a directory for each cluster
		return fmt.Errorf("cluster_id: %q: must not be the name of a directory", id)
	case strings.ContainsFunc(id, oddInClusterID):
		return fmt.Errorf("cluster_id: %q: must consist of printable characters other than /", id)
	}
	return nil
}

// RollUpFromProto converts and validates a roll-up. Errors name the field and the value.
func RollUpFromProto(in *fleetpb.ClusterCapacityNeeds) (*RollUp, error) {
	if err := CheckClusterID(in.GetClusterId()); err != nil {
		return nil, err
	}
	if err := cmp.Or(checkText("session", in.GetSession(), maxText), checkText("cluster_uid", in.GetClusterUid(), maxText)); err != nil {
		return nil, err
	}
	if period := in.GetPeriod().AsDuration(); period < 0 {
		return nil, fmt.Errorf("period: %s: must not be negative", period)
	}
	nodes, err := nodeStatesFromProto(in.GetNodes())
	if err != nil {
		return nil, err
	}
	snapshot, err := wire.SnapshotFromProto(in)
	if err != nil {
		return nil, err
	}
	survey, err := wire.SurveyFromProto(in.GetStanding())
	if err != nil {
		return nil, err
	}
	devices, err := clusterDevicesFromProto(in.GetDevices())
	if err != nil {
		return nil, fmt.Errorf("devices.%w", err)
	}
	r := &RollUp{Cluster: in.GetClusterId(), Session: in.GetSession(), Sequence: in.GetSequence(),
		Needs: snapshot.Needs, Daemons: snapshot.Daemons, Quotas: snapshot.Quotas, UntriedNodes: snapshot.UntriedNodes,
		Standing: survey.Pods, EvictionWeights: survey.EvictionWeights, Unprotected: survey.Unprotected, Message: in,
		jobs: survey.Jobs, transient: survey.Transient, local: survey.Local, nodes: nodes, devices: devices}
	if pods := r.pods(); pods > maxPods {
		return nil, fmt.Errorf("needs: %d pods in total: must be at most %d", pods, maxPods)
	}
	return r, nil
}

func checkText(field, text string, limit int) error {
	if len(text) > limit {
		return fmt.Errorf("%s: %.40q: must not be longer than %d bytes", field, text, limit)
	}
	return nil
}

func checkLabels(labels map[string]string) error {
	if len(labels) > maxNodeLabels {
		return fmt.Errorf("labels: %d labels: must be at most %d", len(labels), maxNodeLabels)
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

// Observation is what a cluster reports about a machine.
type Observation struct {
	ID string
	// State: Registered, Ready, Draining, Drained, Kept or Gone.
	State       string
	NodeName    string
	ReclaimID   string
	Message     string
	Allocatable capacity.Resources
	// Labels of the Node, in the state Ready. A manager of an earlier release sends none.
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
		if n := len(m.GetAllocatable()); n > maxNodeResources {
			return nil, fmt.Errorf("machines[%d].allocatable: %d resources: must be at most %d", i, n, maxNodeResources)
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
