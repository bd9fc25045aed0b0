package ec2

import (
	"testing"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
)

func TestBareMetalAndAcceleratorsAreOneClass(t *testing.T) {
	for name, c := range map[string]struct {
		gpus int64
		want int32
	}{"m5.large": {0, 0}, "m5.metal": {0, 1}, "g6.48xlarge": {8, 1}, "g4dn.metal": {8, 1}} {
		o := provider.Offering{InstanceType: name, Offering: capacity.Offering{Allocatable: capacity.Resources{"nvidia.com/gpu": c.gpus}}}
		if got := Specialization(&o); got != c.want {
			t.Errorf("%s has the specialization %d, want %d", name, got, c.want)
		}
	}
}
