package store

import (
	"strings"
	"testing"

	"gocloud.dev/blob/memblob"
)

func TestAStateThatIsOnlyPartlyMovedIsNotLoaded(t *testing.T) {
	target := New(memblob.OpenBucket(nil))
	if err := target.bucket.Write(t.Context(), "drover-move-in-progress", nil); err != nil {
		t.Fatal(err)
	}
	if _, err := target.Load(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "Set previousState again") {
		t.Errorf("got the error %v, want one that says how to complete the move", err)
	}
	if _, err := target.MoveFrom(t.Context(), "mem://"); err != nil {
		t.Fatal(err)
	}
	if _, err := target.Load(t.Context(), nil); err != nil {
		t.Errorf("after the move: %v", err)
	}
}
