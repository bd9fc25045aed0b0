package message

import (
	"google.golang.org/protobuf/reflect/protoreflect"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

// WithoutSurvey returns the part of Message that is stored. It shares its rows with Message.
func (r Detailed) WithoutSurvey() *fleetpb.ClusterCapacityNeeds {
	out := &fleetpb.ClusterCapacityNeeds{}
	r.Message.ProtoReflect().Range(func(field protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		out.ProtoReflect().Set(field, value)
		return true
	})
	out.Standing = nil
	return out
}

// SurveyOmitted reports whether the roll-up is a stored one that had a survey.
func (r Detailed) SurveyOmitted() bool { return r.surveyOmitted }

// SetSurveyOmitted is for the store that has read the roll-up.
func (r Detailed) SetSurveyOmitted() { r.surveyOmitted = true }
