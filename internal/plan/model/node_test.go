package model

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

func TestPodCountsAreSortedInBothDirections(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, needs := range []int{0, 1, 30, 500} {
		node := &Node{}
		for _, index := range random.Perm(needs) {
			node.PodCounts = append(node.PodCounts, PodCount{Need: &Need{Index: index, byID: index}, Pods: random.Int32()})
		}
		want := slices.SortedFunc(slices.Values(node.PodCounts), ByNeed)
		SortByNeed(node.PodCounts)
		if !slices.Equal(node.PodCounts, want) {
			t.Errorf("%d needs: SortByNeed differs from ByNeed", needs)
		}
		random.Shuffle(needs, reflect.Swapper(node.PodCounts))
		node.SortPodCountsByID()
		if !slices.Equal(node.PodCounts, want) {
			t.Errorf("%d needs: SortPodCountsByID differs from the order of the IDs", needs)
		}
		slices.Reverse(want)
		node.SortPodCountsAsAfterFailedMove()
		if !slices.Equal(node.PodCounts, want) {
			t.Errorf("%d needs: the order after a failed move is not the reverse of ByNeed", needs)
		}
	}
}
