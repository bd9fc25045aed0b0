package store

import (
	"slices"
	"testing"

	"github.com/drover-sh/drover/internal/base/blobstore"
)

func TestForgetLeavesOnlyAMark(t *testing.T) {
	eachBucket(t, "", func(t *testing.T, b *blobstore.Bucket) {
		owner, _, _, later := backedUp(t, b)
		state, err := maintain(b).Describe(t.Context(), "east")
		if err != nil || len(state.Record.Machines) == 0 || !must(owner.HasRecord(t.Context(), "east")) {
			t.Fatalf("the cluster is described as %+v (%v)", state, err)
		}
		must(0, maintain(b).Forget(t.Context(), "east", true))
		if left := keys(t, b); !slices.Equal(left, []string{"v1/forgotten/east.json"}) || must(owner.HasRecord(t.Context(), "east")) {
			t.Fatalf("got the objects %v", left)
		}
		if marks := must(owner.Marks(t.Context())); len(marks) != 1 || !marks["east"].Forced {
			t.Fatalf("the marks are %v", marks)
		}

		must(0, later.saveTo(t, owner)) // before it has seen the mark
		must(0, owner.DeleteCluster(t.Context(), "east"))
		must(0, owner.Unmark(t.Context(), "east"))
		if left := keys(t, b); len(left) > 0 {
			t.Fatalf("after the autoscaler has followed, got the objects %v", left)
		}
		must(0, later.saveTo(t, owner)) // the cluster has returned
		later.wantState(t, smallStore(b))
	})
}
