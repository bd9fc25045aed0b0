package karpenter

import (
	"testing"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
)

func TestAQuotaCoversOnlyTheTypesThatShareIt(t *testing.T) {
	kind := func(category, capacityType string) map[string]string {
		return map[string]string{labelCategory: category, labelCapacityType: capacityType}
	}
	for _, c := range []struct {
		failure       string
		failed, other map[string]string
		want          bool
	}{
		{"VcpuLimitExceeded", kind("m", "on-demand"), kind("c", "on-demand"), true},
		{"VcpuLimitExceeded", kind("m", "on-demand"), kind("m", "spot"), false},
		{"VcpuLimitExceeded", kind("p", "on-demand"), kind("g", "on-demand"), false},
		{"VcpuLimitExceeded", kind("", "on-demand"), kind("", "on-demand"), false},
		{"MaxSpotInstanceCountExceeded", kind("p", "spot"), kind("p", "spot"), true},
		{"AuthFailure.ServiceLinkedRoleCreationNotPermitted", kind("m", "spot"), kind("g", "spot"), true},
		{"AuthFailure.ServiceLinkedRoleCreationNotPermitted", kind("m", "spot"), kind("m", "on-demand"), false},
		{"InsufficientInstanceCapacity", kind("m", "spot"), kind("m", "spot"), false},
	} {
		quota := (&claims{}).Quota(provider.Request{Labels: c.failed}, c.failure)
		if got := quota != nil && capacity.MatchesAll(quota.Requirements, c.other); got != c.want {
			t.Errorf("%s for %v pauses %v: got %t, want %t", c.failure, c.failed, c.other, got, c.want)
		}
	}
}
