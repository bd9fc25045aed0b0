package store

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/drover-sh/drover/internal/base/blobstore"
)

// fixtures has the state that each release has written. Its README says how.
const fixtures = "../../../test/stored/testdata"

// onEveryMove runs a test with a copy of what each release has left of a move. from and to are URLs.
func onEveryMove(t *testing.T, name string, test func(t *testing.T, from, to string)) {
	moves := must(filepath.Glob(filepath.Join(fixtures, "*", "moves", name)))
	if len(moves) == 0 {
		t.Fatalf("no release has the move %q", name)
	}
	for _, move := range moves {
		t.Run(strings.TrimPrefix(move, fixtures+"/"), func(t *testing.T) {
			dir := t.TempDir()
			must(0, os.CopyFS(dir, os.DirFS(move)))
			for _, mark := range must(filepath.Glob(dir + "/*/drover-*")) {
				must(0, os.WriteFile(mark, bytes.ReplaceAll(must(os.ReadFile(mark)), []byte("/var/lib"), []byte(dir)), 0o600))
			}
			test(t, "file://"+dir+"/old", "file://"+dir+"/new")
		})
	}
}

// wantRefusalUntilMove checks that a state is not loaded, and that it is complete after a move from previous.
func wantRefusalUntilMove(t *testing.T, state, previous string, refusal error) {
	t.Helper()
	s := must(Open(t.Context(), state))
	defer func() { _ = s.Close() }()
	if _, err := s.Load(t.Context(), nil); !errors.Is(err, refusal) {
		t.Errorf("got the error %v, want %v", err, refusal)
	}
	if _, err := s.MoveFrom(t.Context(), previous); err != nil {
		t.Fatal(err)
	}
	saved := must(s.Load(t.Context(), nil))
	if len(saved.Corrupt) > 0 || len(saved.RollUps) != 1 || len(saved.Records) != 1 || len(saved.Records[0].Machines) != 2 {
		t.Errorf("loaded %+v, want a roll-up and a record with two machines", saved)
	}
}

func TestAStateThatAReleaseHasMovedCanBeMovedBack(t *testing.T) {
	onEveryMove(t, "complete", func(t *testing.T, from, to string) {
		wantRefusalUntilMove(t, from, to, blobstore.MovedError{To: to})
	})
}

func TestAnInterruptedMoveOfAReleaseIsCompleted(t *testing.T) {
	onEveryMove(t, "interrupted", func(t *testing.T, from, to string) {
		wantRefusalUntilMove(t, to, from, blobstore.MovingError{From: from})
	})
}
