package plan

import (
	"slices"
	"testing"
)

// Three of the pods fit on a new node of six cores. The fourth needs a node like the one that it has.
func TestAMergeKeepsAMachineThatEqualsANewNode(t *testing.T) {
	offerings, c := clusterOf([]int64{3, 6}, slices.Repeat([]running{{3, "a", pods(cpuNeedOf(2, 1))}}, 4)...)
	c.Review = &Review{Merge: true, EvictionPrice: new(0.0)}
	plan := Make(offerings, c)
	if len(plan.Launches) != 1 || plan.Launches[0].Offering != "cpu-6" {
		t.Fatalf("launches %v, want one of cpu-6", plan.Launches)
	}
	staying := 0
	for id, a := range plan.Allotments {
		if a.Leaving == (len(a.Pods) > 0) {
			t.Errorf("%s has the pods %v, and Leaving is %t", id, a.Pods, a.Leaving)
		}
		if !a.Leaving {
			staying++
		}
	}
	if staying != 1 {
		t.Errorf("%d machines stay, want 1", staying)
	}
}
