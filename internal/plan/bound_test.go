package plan_test

import (
	"math"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/plan"
)

func TestLowerBound(t *testing.T) {
	const gib = 1 << 30
	size := func(cpu, memory int64) capacity.Resources {
		return capacity.Resources{corev1.ResourceCPU: 1000 * cpu, corev1.ResourceMemory: memory * gib}
	}
	compute := capacity.Offering{Name: "compute", Cost: 4, Allocatable: size(4, 4)}
	memory := capacity.Offering{Name: "memory", Cost: 6, Allocatable: size(4, 16)}
	expensive := capacity.Offering{Name: "dear", Cost: 100, Allocatable: size(4, 64)}
	all := []capacity.Offering{compute, memory, expensive}
	device := capacity.Resources{"example.com/device": 1}
	for _, test := range []struct {
		name      string
		offerings []capacity.Offering
		need      capacity.Resources
		want      float64
	}{
		{"nothing", all, nil, 0},
		{"half a machine", all, size(2, 2), 2},
		{"cores only", all, size(8, 0), 8},
		{"memory only", all, size(0, 32), 12},
		{"one of each", all, size(8, 20), 10},
		{"one type", []capacity.Offering{memory}, size(4, 1), 6},
		{"a resource that no offering has", all, device, 0},
		{"no offering", nil, size(4, 4), 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			if got := plan.LowerBound(test.offerings, test.need); math.Abs(got-test.want) > 1e-6 {
				t.Errorf("got %v, want %v", got, test.want)
			}
		})
	}
}
