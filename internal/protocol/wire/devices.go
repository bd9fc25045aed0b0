package wire

import (
	corev1 "k8s.io/api/core/v1"

	pb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// deviceClaimsToProto leaves out the text of the claims.
func deviceClaimsToProto(c *podneeds.DeviceClaims) *pb.DeviceClaims {
	if c == nil {
		return nil
	}
	out := &pb.DeviceClaims{Id: c.ID, Counts: map[string]int64{}, Selective: c.Selective}
	for name, n := range c.Counts {
		out.Counts[string(name)] = n
	}
	return out
}

func deviceClaimsFromProto(in *pb.DeviceClaims) *podneeds.DeviceClaims {
	if in == nil {
		return nil
	}
	c := &podneeds.DeviceClaims{ID: in.GetId(), Counts: capacity.Resources{}, Selective: in.GetSelective()}
	for name, n := range in.GetCounts() {
		c.Counts[corev1.ResourceName(name)] = n
	}
	return c
}
