package plan

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/drover-sh/drover/capacity"
)

func TestTheSizeOfAPoolDoesNotGrowWithTheLimits(t *testing.T) {
	var offerings []capacity.Offering
	in := &Cluster{}
	for group := range 30 {
		name := fmt.Sprint(group)
		in.Limits = append(in.Limits, Limit{Unit: UnitResource, Resource: "cpu",
			Requirements: []capacity.Requirement{{Key: "group", Operator: capacity.OperatorIn, Values: []string{name}}}})
		for i := range int64(300) {
			offerings = append(offerings, capacity.Offering{Name: fmt.Sprint(name, "-", i), Labels: map[string]string{"group": name}, Cost: 1,
				Allocatable: capacity.Resources{"cpu": 1000 << (i % 8)}, Domains: []capacity.Domain{{Name: "a"}, {Name: "b"}, {Name: "c"}}})
		}
	}
	live := func() int {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	before := live()
	p := prepare(offerings, in, in.modelMachines(in.Machines), in.Needs).Problem
	used := live() - before
	if each := used / len(p.AllPools); each > 256 {
		t.Errorf("a pool takes %d bytes, want at most 256", each)
	}
}
