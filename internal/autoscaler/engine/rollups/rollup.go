package rollups

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"go.opentelemetry.io/otel/trace"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

// RollUp is a validated roll-up of a cluster. It must not be modified, as consecutive ones share what has not changed.
type RollUp struct {
	Cluster  string
	Session  string
	Sequence uint64
	Needs    []podneeds.Need
	Daemons  []podneeds.Daemon
	Quotas   []podneeds.Quota
	// Standing, Replicas and EvictionWeights as in plan.Cluster.
	Replicas        map[string]podneeds.Replicas
	Standing        map[string]map[string]int32
	EvictionWeights map[string]float64
	// These count pods by machine, as in podneeds.Survey.
	Unprotected, Jobs, Transient, Local, Degraded, Indispensable map[string]int32
	// SurveyOmitted is true for a roll-up that was read from the store, and had a survey before it was stored.
	SurveyOmitted bool
	// Nodes is nil if the sender does not describe its Nodes. A client that knows only the paper's fields does not, and a stored roll-up may not.
	Nodes *NodeStates
	// Devices is nil if the cluster has no DeviceClass, or if the sender does not describe devices.
	Devices *Devices
	// StaticRoom is the free room on nodes that are not the autoscaler's. It is not stored.
	StaticRoom []podneeds.StaticNode
	// Message is the received message, which is stored.
	Message *fleetpb.ClusterCapacityNeeds
	// Trace is the span of the call with the roll-up.
	Trace trace.SpanContext

	// oldestJob is OldestJob of podneeds.Survey.
	oldestJob map[string]int64
	// attemptPositions has the index of each machine in the list of the attempts.
	attemptPositions map[string]int32
	// size is the sum of Profile.Size of the needs.
	size int
}

// OldestJob returns the entry of a machine in podneeds.Survey.OldestJob. It is zero if there is none.
func (r *RollUp) OldestJob(machine string) time.Time {
	if started, has := r.oldestJob[machine]; has {
		return time.Unix(started, 0)
	}
	return time.Time{}
}

// Late reports whether the same sender has sent a later message that was received before.
func (r *RollUp) Late(stored *RollUp) bool {
	return r.Session != "" && r.Session == stored.Session && r.Sequence < stored.Sequence
}

// FromOtherCluster reports whether two roll-ups are known to come from different clusters.
func (r *RollUp) FromOtherCluster(o *RollUp) bool {
	own := r.Message.GetClusterUid()
	other := o.Message.GetClusterUid()
	return own != "" && other != "" && own != other
}

// compareTerm is positive if the sender has become the leader later than that of o, and 0 if their order is unknown.
func (r *RollUp) compareTerm(o *RollUp) int {
	own := r.Message.GetTerm()
	other := o.Message.GetTerm()
	if own.GetLeaseUid() == "" || own.GetLeaseUid() != other.GetLeaseUid() {
		return 0
	}
	return cmp.Compare(own.GetTransitions(), other.GetTransitions())
}

// SameNeeds reports whether two roll-ups have the same rows. It compares the counts first, as most changes are there.
func (r *RollUp) SameNeeds(o *RollUp) bool {
	if len(r.Needs) != len(o.Needs) {
		return false
	}
	for i := range r.Needs {
		if r.Needs[i].Count != o.Needs[i].Count || r.Needs[i].Pending != o.Needs[i].Pending {
			return false
		}
	}
	return reflect.DeepEqual(r.Needs, o.Needs)
}

// Surveys reports whether the survey has a machine.
func (r *RollUp) Surveys(machine string) bool {
	_, has := r.Standing[machine]
	return has
}

// SameSurvey reports whether two roll-ups say the same about the pods on each machine.
func (r *RollUp) SameSurvey(o *RollUp) bool {
	return maps.EqualFunc(r.Standing, o.Standing, maputil.Equal) && maps.Equal(r.EvictionWeights, o.EvictionWeights) &&
		maps.EqualFunc(r.Replicas, o.Replicas, maputil.Equal) &&
		maps.Equal(r.Unprotected, o.Unprotected) && maps.Equal(r.Jobs, o.Jobs) && maps.Equal(r.Transient, o.Transient) && maps.Equal(r.Local, o.Local) &&
		maps.Equal(r.Degraded, o.Degraded) && maps.Equal(r.Indispensable, o.Indispensable) && maps.Equal(r.oldestJob, o.oldestJob)
}

// Pods returns the number of pods in the roll-up.
func (r *RollUp) Pods() int64 {
	var n int64
	for i := range r.Needs {
		n += int64(r.Needs[i].Count)
	}
	return n
}

// LocatesAllPods reports whether the roll-up says on which machine each running pod is. That is also so if no pod runs.
func (r *RollUp) LocatesAllPods() bool {
	located := map[string]int32{}
	for _, pods := range r.Standing {
		for id, n := range pods {
			located[id] += n
		}
	}
	return !slices.ContainsFunc(r.Needs, func(n podneeds.Need) bool { return n.Count-n.Pending-n.Headroom > located[n.ID] })
}

// maxPods bounds the demand of a cluster. It is more than Kubernetes supports, and small enough that sums do not overflow.
const maxPods = 100_000_000

// RollUpFromProto converts and validates a roll-up. Errors name the field and the value.
func RollUpFromProto(in *fleetpb.ClusterCapacityNeeds) (*RollUp, error) {
	if err := CheckClusterID(in.GetClusterId()); err != nil {
		return nil, err
	}
	if err := cmp.Or(checkText("session", in.GetSession(), maxText), checkText("cluster_uid", in.GetClusterUid(), maxText),
		checkText("term.lease_uid", in.GetTerm().GetLeaseUid(), maxText)); err != nil {
		return nil, err
	}
	if period := in.GetPeriod().AsDuration(); period < 0 {
		return nil, fmt.Errorf("period: %s: must not be negative", period)
	}
	nodes, err := nodeStatesFromProto(in.GetNodes())
	if err != nil {
		return nil, err
	}
	if err := checkSuccessors(in.GetSuccessors()); err != nil {
		return nil, fmt.Errorf("successors.%w", err)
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
	staticRoom, err := wire.StaticRoomFromProto(in.GetStaticRoom())
	if err != nil {
		return nil, err
	}
	positions, err := positionsOf(in.GetAttempts())
	if err != nil {
		return nil, fmt.Errorf("attempts.%w", err)
	}
	r := &RollUp{Cluster: in.GetClusterId(), Session: in.GetSession(), Sequence: in.GetSequence(),
		Needs: snapshot.Needs, Daemons: snapshot.Daemons, Quotas: snapshot.Quotas, attemptPositions: positions,
		Standing: survey.Pods, Replicas: survey.Replicas, EvictionWeights: survey.EvictionWeights, Unprotected: survey.Unprotected, Message: in,
		Jobs: survey.Jobs, Transient: survey.Transient, Local: survey.Local, Degraded: survey.Degraded, Indispensable: survey.Indispensable,
		oldestJob: survey.OldestJob, Nodes: nodes, Devices: devices, StaticRoom: staticRoom}
	if pods := r.Pods(); pods > maxPods {
		return nil, fmt.Errorf("needs: %d pods in total: must be at most %d", pods, maxPods)
	}
	for i := range r.Needs {
		r.size += r.Needs[i].Profile.Size()
	}
	return r, nil
}
