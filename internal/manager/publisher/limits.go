package publisher

import (
	"k8s.io/apimachinery/pkg/util/sets"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/protocol"
)

// limitSurvey leaves out a survey for which the autoscaler would refuse the roll-up, and returns the limit that it exceeds. It never leaves
// a part, as a machine that is missing from a survey counts as lost.
func limitSurvey(msg *fleetpb.ClusterCapacityNeeds) []*podneeds.FieldError {
	exceeded := protocol.SurveyOf(msg.GetStanding()).Exceeded()
	if exceeded == nil {
		return nil
	}
	msg.Standing = nil
	return []*podneeds.FieldError{exceeded}
}

// showExceeded reports the limits that a roll-up exceeds, and for which no single object is responsible. It logs a field once, and again
// only after it has been within its limit.
func (s *sender) showExceeded(exceeded []*podneeds.FieldError) {
	fields := sets.New[string]()
	for _, e := range exceeded {
		fields.Insert(e.Field)
		if !s.exceeded.Has(e.Field) {
			s.outage.Log.Error(e, "A field of the demand report exceeds its limit; the autoscaler gets the demand, but plans less exactly")
		}
	}
	s.exceeded = fields
	s.env.Metrics.ExceededLimits.Set(float64(len(fields)))
}
