package rollups

import (
	"google.golang.org/protobuf/proto"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/protocol/delta"
)

// WithoutSurvey returns the part of Message that is stored. It shares its rows with Message.
func (r Detailed) WithoutSurvey() *fleetpb.ClusterCapacityNeeds {
	out := delta.ShallowCopy(r.Message)
	out.Standing = nil
	out.Successors = nil
	if out.GetNodes().GetReady() != nil { // only a current roll-up is evidence
		out.Nodes = proto.CloneOf(out.GetNodes())
		out.Nodes.Ready = nil
	}
	return out
}

// SurveyOmitted reports whether the roll-up is a stored one that had a survey.
func (r Detailed) SurveyOmitted() bool { return r.surveyOmitted }

// SetSurveyOmitted is for the store that has read the roll-up.
func (r Detailed) SetSurveyOmitted() { r.surveyOmitted = true }
