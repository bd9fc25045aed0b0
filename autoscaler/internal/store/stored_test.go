package store

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/drover-sh/drover/autoscaler/internal/engine/rollups"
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

// textsOf loads a state, and returns each record and roll-up as a text.
func textsOf(t *testing.T, s *BlobStore) map[string]string {
	t.Helper()
	saved := must(s.Load(t.Context(), nil))
	if len(saved.Corrupt) > 0 || len(saved.Records) == 0 || len(saved.RollUps) == 0 {
		t.Fatalf("loaded %d records and %d roll-ups, with the errors %v", len(saved.Records), len(saved.RollUps), saved.Corrupt)
	}
	texts := map[string]string{}
	for _, r := range saved.Records {
		texts["record of "+r.Cluster] = recordText(t, r)
	}
	for _, r := range saved.RollUps {
		texts["roll-up of "+r.Cluster] = rollUpText(t, r)
		texts["survey of "+r.Cluster] = fmt.Sprintf("omitted: %t", rollups.Detailed{RollUp: r}.SurveyOmitted())
	}
	return texts
}

// textsOfDirectory returns textsOf the state in a directory, which it does not change.
func textsOfDirectory(t *testing.T, dir string) map[string]string {
	t.Helper()
	copied := t.TempDir()
	must(0, os.CopyFS(copied, os.DirFS(dir)))
	s := must(Open(t.Context(), "file://"+copied))
	defer func() { _ = s.Close() }()
	return textsOf(t, s)
}

func TestTheBackupsOfEveryReleaseAreRestoredWhole(t *testing.T) {
	// These are the states that a release has backed up, relative to its folder. The second has bases.
	sources := map[string]string{"state.tar.gz": "state/directory", "changes.tar.gz": "../b2a0407a/changes"}
	for archive, source := range sources {
		paths := must(filepath.Glob(filepath.Join(fixtures, "*", "backups", archive)))
		if len(paths) == 0 {
			t.Fatalf("no release has the backup %q", archive)
		}
		for _, path := range paths {
			releaseDir := filepath.Dir(filepath.Dir(path))
			want := textsOfDirectory(t, filepath.Join(releaseDir, source))
			eachBucket(t, strings.TrimPrefix(path, fixtures+"/")+" into a ", func(t *testing.T, b *blobstore.Bucket) {
				if _, err := maintain(b).Restore(t.Context(), bytes.NewReader(must(os.ReadFile(path)))); err != nil {
					t.Fatal(err)
				}
				if diff := cmp.Diff(want, textsOf(t, newStore(b))); diff != "" {
					t.Errorf("the restored state differs from %s (-want +got):\n%s", source, diff)
				}
			})
		}
	}
}
