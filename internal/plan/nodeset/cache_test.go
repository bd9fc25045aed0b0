package nodeset_test

import (
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/drover-sh/drover/internal/plan/nodeset"
)

func TestACacheAnswersLikeASearchAndSearchesOnce(t *testing.T) {
	var cache nodeset.Cache
	for seed := range uint64(20) {
		newProblem := func(spare float64) *nodeset.Problem {
			p := randomProblem(rand.New(rand.NewPCG(seed, 0)))
			p.Spare = spare
			return p
		}
		for _, spare := range []float64{0, 0.3} {
			for _, effort := range []int{1000, 20_000} {
				want, wantSpent := nodeset.Search(newProblem(spare), nodeset.Required, effort)
				first, _ := cache.Search(newProblem(spare), nodeset.Required, effort)
				second, spent := cache.Search(newProblem(spare), nodeset.Required, effort)
				if !reflect.DeepEqual(first, want) || second != first || spent != wantSpent {
					t.Fatalf("seed %d, spare %v, effort %d: got %v and %v for %d, want %v for %d", seed, spare, effort, first, second, spent, want, wantSpent)
				}
			}
		}
	}
}
