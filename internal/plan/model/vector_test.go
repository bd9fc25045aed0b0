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
