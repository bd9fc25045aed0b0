package wellknown

import (
	"slices"
	"strings"

	"github.com/drover-sh/drover/capacity"
)

const labelCapacityType = "karpenter.sh/capacity-type"

// spotLabels are the labels with which Karpenter, EKS, GKE and AKS mark nodes that the cloud may take back.
var spotLabels = map[string]string{
	labelCapacityType:                       "spot",
	"eks.amazonaws.com/capacityType":        "SPOT",
	"cloud.google.com/gke-spot":             "true",
	"cloud.google.com/gke-preemptible":      "true",
	"kubernetes.azure.com/scalesetpriority": "spot",
}

// IsSpot reports whether the labels of a node or an offering mark it as spot capacity.
func IsSpot(labels map[string]string) bool {
	for key, value := range spotLabels {
		if labels[key] == value {
			return true
		}
	}
	return false
}

// AsksForOnDemand reports whether a requirement selects nodes that are not spot capacity. Other labels than those of the clouds count by
// their values, such as on-demand, ON_DEMAND or Ec2Spot.
func AsksForOnDemand(r capacity.Requirement) bool {
	if spot, known := spotLabels[r.Key]; known {
		return !r.Matches(map[string]string{r.Key: spot})
	}
	names := func(word string) bool {
		return slices.ContainsFunc(r.Values, func(value string) bool {
			return strings.HasSuffix(withoutSeparators.Replace(strings.ToLower(value)), word)
		})
	}
	if r.Operator == capacity.OperatorNotIn {
		return names("spot") && !names("ondemand")
	}
	return r.Operator == capacity.OperatorIn && names("ondemand") && !names("spot")
}

var withoutSeparators = strings.NewReplacer("-", "", "_", "")
