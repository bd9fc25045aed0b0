package karpenter

import (
	"regexp"
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
)

const labelCategory = groupAWS + "/instance-category"

// overQuota matches EC2's errors for the quotas on the vCPUs of a region.
var overQuota = regexp.MustCompile(`VcpuLimitExceeded|MaxSpotInstanceCountExceeded`)

// noSpotRole matches the error of an account that lacks the service-linked role for spot, and may not create it.
var noSpotRole = regexp.MustCompile(`ServiceLinkedRoleCreationNotPermitted|SpotSLRCreationFailed`)

// noSpotRolePause is how long Karpenter then refuses all spot launches, without saying why.
const noSpotRolePause = 3 * time.Minute

// sharedQuotas are the categories of instance types that share such a quota. Each other category has its own.
var sharedQuotas = [][]string{{"a", "c", "d", "h", "i", "im", "is", "m", "r", "t", "z"}, {"g", "gr", "vt"}}

// Quota implements an optional method of objects.Kind. Spot and on-demand have separate quotas.
func (k *claims) Quota(request provider.Request, failure string) *provider.Quota {
	if noSpotRole.MatchString(failure) {
		allSpot := capacity.Requirement{Key: labelCapacityType, Operator: capacity.OperatorIn, Values: []string{"spot"}}
		return &provider.Quota{Requirements: []capacity.Requirement{allSpot}, RefusedFor: noSpotRolePause}
	}
	category := request.Labels[labelCategory]
	capacityType := request.Labels[labelCapacityType]
	if category == "" || capacityType == "" || !overQuota.MatchString(failure) {
		return nil
	}
	categories := []string{category}
	for _, shared := range sharedQuotas {
		if slices.Contains(shared, category) {
			categories = shared
		}
	}
	return &provider.Quota{Requirements: []capacity.Requirement{
		{Key: labelCapacityType, Operator: capacity.OperatorIn, Values: []string{capacityType}},
		{Key: labelCategory, Operator: capacity.OperatorIn, Values: categories},
	}}
}
