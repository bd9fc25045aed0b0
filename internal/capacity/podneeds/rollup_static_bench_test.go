package podneeds

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// The cluster has 2,500 machines and 2,500 static nodes. It has 10,000 zonal volumes, and some sizes of pods that select the static nodes.
func BenchmarkReservations(b *testing.B) {
	for _, sizes := range []int{0, 1000} {
		b.Run(fmt.Sprint(sizes, " pinned sizes"), func(b *testing.B) {
			r := NewRollup()
			r.SetOfferings([]Template{{Labels: map[string]string{zone: "a"}, Allocatable: capacity.Resources{corev1.ResourceCPU: 8000}}})
			for i := range 2500 {
				r.UpsertNode(builders.Node(fmt.Sprint("m", i)).Machine(fmt.Sprint("m", i)).Zone("a").Allocatable("cpu", "8").Ready().Obj())
				r.UpsertNode(builders.Node(fmt.Sprint("s", i)).Label("pool", "static").Allocatable("cpu", "8").Ready().Obj())
			}
			for i := range 10_000 {
				inZone := capacity.Requirement{Key: zone, Operator: capacity.OperatorIn, Values: []string{"a"}}
				r.UpsertVolume(fmt.Sprint("v", i), "ns", Volume{Claim: fmt.Sprint("c", i), Requirements: []capacity.Requirement{inZone}})
			}
			for i := range sizes {
				r.UpsertPod(builders.Pod("ns", fmt.Sprint("p", i)).Requests("cpu", fmt.Sprint(1+i, "m")).NodeSelector("pool", "static").Obj())
			}
			b.ReportAllocs()
			for b.Loop() {
				if got := len(r.reservations().nodes); got != min(sizes, 1)*2500 {
					b.Fatalf("%d nodes are reserved", got)
				}
			}
		})
	}
}
