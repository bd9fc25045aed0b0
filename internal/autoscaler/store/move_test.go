package store

import (
	"errors"
	"io/fs"
	"strings"
	"testing"

	"gocloud.dev/blob/memblob"

	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
)

func TestAStateThatIsOnlyPartlyMovedIsNotLoaded(t *testing.T) {
	target := New(memblob.OpenBucket(nil))
	must(0, target.bucket.Write(t.Context(), "drover-move-in-progress", []byte("mem://")))
	if _, err := target.Load(t.Context(), nil); err == nil || !strings.Contains(err.Error(), `Set previousState to "mem://" again`) {
		t.Errorf("got the error %v, want one that says how to complete the move", err)
	}
	must(target.MoveFrom(t.Context(), "mem://"))
	if _, err := target.Load(t.Context(), nil); err != nil {
		t.Errorf("after the move: %v", err)
	}
}

func TestARollbackAfterAMoveDoesNotStartWithoutTheState(t *testing.T) {
	ctx := t.Context()
	old := "file://" + t.TempDir()
	next := "file://" + t.TempDir()
	with := func(address string, f func(*Store)) {
		s := must(Open(ctx, address))
		f(s)
		must(0, s.Close())
	}
	c := newCluster(1, 5, 3, 10)
	moveFrom := func(address string) func(*Store) {
		return func(s *Store) {
			must(s.MoveFrom(ctx, address))
			saved := must(s.Load(ctx, nil))
			if len(saved.Corrupt) > 0 || len(saved.Records) != 1 || recordText(t, saved.Records[0]) != recordText(t, c.record()) {
				t.Fatalf("after the move from %s: %d records, or another one: %v", address, len(saved.Records), saved.Corrupt)
			}
		}
	}
	with(old, func(s *Store) { must(0, s.SaveRecord(ctx, c.record())) })
	with(next, moveFrom(old))
	with(old, func(s *Store) {
		if _, err := s.Load(ctx, nil); err == nil || !strings.Contains(err.Error(), `previousState to "`+next) {
			t.Errorf("got the error %v, want one that says how to move the state back", err)
		}
		// The placeholders hold the cluster also without a look at the marks.
		held := map[string]error{}
		must(load(ctx, s, recordPrefix, nil, held, checkpoint.Decode))
		if err := held["east"]; err == nil || !strings.Contains(err.Error(), "the state was moved") {
			t.Errorf("without the marks, got the error %v for the cluster, want one that says that the state was moved", err)
		}
	})
	with(next, moveFrom(old))
	with(old, moveFrom(next))
}

func TestAMoveFromADirectoryThatDoesNotExistFails(t *testing.T) {
	s, err := Open(t.Context(), "file://"+t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	if _, err := s.MoveFrom(t.Context(), "file://"+t.TempDir()+"/typo"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v, want an error for the missing directory", err)
	}
}
