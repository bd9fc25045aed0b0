package rollups

import (
	"google.golang.org/protobuf/proto"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/protocol/delta"
)

// WithoutSurvey returns the part of Message that is stored. It shares its rows with Message.
func (r *RollUp) WithoutSurvey() *fleetpb.ClusterCapacityNeeds {
	out := delta.ShallowCopy(r.Message)
	out.Standing = nil
	out.Successors = storedPart(out.GetSuccessors())
	out.StaticRoom = nil
	out.Attempts = nil
	if out.GetNodes().GetReady() != nil || out.GetNodes().GetKept() != nil { // only a current roll-up is evidence
		out.Nodes = proto.CloneOf(out.GetNodes())
		out.Nodes.Ready = nil
		out.Nodes.Kept = nil
	}
	return out
}

// storedPart returns what a new manager cannot find out from the cluster, and the reason of a stop. It returns nil if no successor is missing.
func storedPart(s *fleetpb.Successors) *fleetpb.Successors {
	if len(s.GetAwaited()) == 0 {
		return nil
	}
	return &fleetpb.Successors{Awaited: s.GetAwaited(), StopReason: s.GetStopReason()}
}

// RollUpToStore returns the last roll-up. If that is from a manager that has not read the feed yet, the result has the earlier successors.
func (d *Demand) RollUpToStore() *RollUp {
	if d.Last.Message.GetSuccessors() != nil || len(d.Successors.Awaited()) == 0 {
		return d.Last
	}
	r := *d.Last
	r.Message = delta.ShallowCopy(r.Message)
	r.Message.Successors = d.Successors.message
	return &r
}
