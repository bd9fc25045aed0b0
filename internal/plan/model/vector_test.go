package model

import (
	"math/rand/v2"
	"testing"
)

func TestFitCountIsExactUpToUnlimited(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 100_000 {
		pods := 1 + random.Int64N(1<<random.IntN(24))
		request := 1 + random.Int64N(Unlimited/pods)
		need := &Need{Footprint: Footprint{Request: Vector{request}}, RequestedIndexes: []int{0}}
		for _, free := range []int64{pods*request - 1, pods * request} {
			if got := FitCount(Vector{free}, need); int64(got) != free/request {
				t.Fatalf("%d pods of %d fit into %d, want %d", got, request, free, free/request)
			}
		}
	}
}

func TestFitCountIsThatOfTheScarcestResource(t *testing.T) {
	need := &Need{Footprint: Footprint{Request: Vector{1, 0, 10}}, RequestedIndexes: []int{0, 2}}
	for _, test := range []struct {
		free Vector
		want int32
	}{
		{free: Vector{3, -1, 100}, want: 3},
		{free: Vector{30, 0, 109}, want: 10},
		{free: Vector{30, 0, -100}, want: 0},
		{free: Vector{Unlimited, 0, Unlimited}, want: ManyPods},
	} {
		if got := FitCount(test.free, need); got != test.want {
			t.Errorf("%d pods fit into %v, want %d", got, test.free, test.want)
		}
	}
}
