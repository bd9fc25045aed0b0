package store

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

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
func textsOf(t *testing.T, s *Store) map[string]string {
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
		texts["survey of "+r.Cluster] = fmt.Sprintf("omitted: %t", r.SurveyOmitted)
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
				if _, err := maintain(b).Restore(t.Context(), bytes.NewReader(must(os.ReadFile(path))), DefaultMaxBackupSize); err != nil {
					t.Fatal(err)
				}
				if diff := cmp.Diff(want, textsOf(t, newStore(b))); diff != "" {
					t.Errorf("the restored state differs from %s (-want +got):\n%s", source, diff)
				}
			})
		}
	}
}

func TestTheContactsAndMarksOfAReleaseKeepTheirForm(t *testing.T) {
	stored := os.DirFS(filepath.Join(fixtures, "e632f1fe", "roster"))
	reportedAt := time.Date(2026, 4, 14, 10, 30, 0, 0, time.UTC)
	contacts := map[string]Contacts{
		"": {Version: 1, SilentAfterSeconds: 300, ReportedAt: map[string]time.Time{"east": reportedAt}},
		"replica 1%": {Version: 1, SilentAfterSeconds: 90.5,
			ReportedAt: map[string]time.Time{"north": reportedAt.Add(time.Minute), "west 1%": reportedAt.Add(time.Hour)}},
	}
	marks := map[string]Mark{"east": {Version: 1}, "west 1%": {Version: 1, Forced: true}}

	eachBucket(t, "read from a ", func(t *testing.T, b *blobstore.Bucket) {
		for key, text := range objectsOf(stored) {
			must(0, b.Write(t.Context(), key, []byte(text)))
		}
		s := newStore(b)
		for replica, want := range contacts {
			if diff := cmp.Diff(want, must(s.Contacts(t.Context(), replica))); diff != "" {
				t.Errorf("the contacts of %q (-want +got):\n%s", replica, diff)
			}
		}
		if diff := cmp.Diff(marks, must(s.Marks(t.Context()))); diff != "" {
			t.Errorf("the marks (-want +got):\n%s", diff)
		}
	})

	t.Run("written again", func(t *testing.T) {
		dir := t.TempDir()
		b := must(blobstore.Open(t.Context(), "file://"+dir))
		defer func() { _ = b.Close() }()
		s := newStore(b)
		for replica, c := range contacts {
			must(0, s.SaveContacts(t.Context(), replica, c))
		}
		saveWork(t, newStore(b), newCluster(1, 2, 2, 1)) // only a known cluster is forgotten without force
		for cluster, mark := range marks {
			must(0, maintain(b).Forget(t.Context(), cluster, mark.Forced))
		}
		if diff := cmp.Diff(objectsOf(stored), objectsOf(os.DirFS(dir))); diff != "" {
			t.Errorf("a new form needs a new version: see test/stored/README.md (-stored +written):\n%s", diff)
		}
	})
}

// objectsOf returns the text of each object in the directory of a state, by its key.
func objectsOf(dir fs.FS) map[string]string {
	texts := map[string]string{}
	for _, key := range must(fs.Glob(dir, "v1/*/*.json")) {
		texts[key] = string(must(fs.ReadFile(dir, key)))
	}
	return texts
}
