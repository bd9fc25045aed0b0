package comparison_test

import (
	"slices"
	"testing"

	"github.com/drover-sh/drover/internal/harness/comparison"
)

func sum(values []int) (total int) {
	for _, v := range values {
		total += v
	}
	return total
}

func TestCountsAddUp(t *testing.T) {
	for _, pods := range []int{1, 12, 499, 500, 2000, 5001} {
		counts := comparison.Counts(pods)
		if sum(counts) != pods || slices.Min(counts) < 0 {
			t.Errorf("%d pods are %v, together %d", pods, counts, sum(counts))
		}
	}
	if requests := comparison.Requests(comparison.Counts(500)); requests.Cpu().String() != "565850m" {
		t.Errorf("500 pods need %s cores, want 565850m", requests.Cpu())
	}
}
