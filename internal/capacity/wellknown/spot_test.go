package wellknown

import (
	"testing"

	"github.com/drover-sh/drover/capacity"
)

func TestWhichRequirementsAskForOnDemand(t *testing.T) {
	for _, test := range []struct {
		key      string
		operator capacity.Operator
		values   []string
		want     bool
	}{
		{"karpenter.sh/capacity-type", capacity.OperatorIn, []string{"on-demand", "reserved"}, true},
		{"karpenter.sh/capacity-type", capacity.OperatorIn, []string{"on-demand", "spot"}, false},
		{"karpenter.sh/capacity-type", capacity.OperatorNotIn, []string{"on-demand"}, false},
		{"cloud.google.com/gke-spot", capacity.OperatorDoesNotExist, nil, true},
		{"cloud.google.com/gke-spot", capacity.OperatorExists, nil, false},
		{"lifecycle", capacity.OperatorIn, []string{"OnDemand"}, true},
		{"lifecycle", capacity.OperatorIn, []string{"ON_DEMAND", "SPOT"}, false},
		{"lifecycle", capacity.OperatorNotIn, []string{"Ec2Spot"}, true},
		{"disk", capacity.OperatorNotIn, []string{"hdd"}, false},
	} {
		if r := (capacity.Requirement{Key: test.key, Operator: test.operator, Values: test.values}); AsksForOnDemand(r) != test.want {
			t.Errorf("%v: want %t", r, test.want)
		}
	}
}
