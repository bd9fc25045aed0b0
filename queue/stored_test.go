package queue

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/drover-sh/drover/internal/base/blobstore"
)

// fixtures has the queues of the releases. Its README says how they are written.
const fixtures = "../test/stored/testdata"

// releaseOfVersion names the fixture of each version of the queue.
var releaseOfVersion = map[int]string{1: "afa68fa"}

// filesOf returns the objects of a release's queue, by name.
func filesOf(t *testing.T, release string) map[string][]byte {
	t.Helper()
	root := os.DirFS(filepath.Join(fixtures, release, "queue"))
	files := map[string][]byte{}
	if err := fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			files[name], err = fs.ReadFile(root, name)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return files
}

func TestTheQueueOfEveryReleaseIsProcessed(t *testing.T) {
	dirs, err := filepath.Glob(filepath.Join(fixtures, "*", "queue"))
	if err != nil || len(dirs) < 2 {
		t.Fatalf("queues %v: %v", dirs, err)
	}
	for _, dir := range dirs {
		release := filepath.Base(filepath.Dir(dir))
		t.Run(release, func(t *testing.T) {
			onEveryBackend(t, func(t *testing.T, bucket *blobstore.Bucket, _ int) {
				for name, data := range filesOf(t, release) {
					if err := bucket.Write(t.Context(), name, data); err != nil {
						t.Fatal(err)
					}
				}
				w := newWorld(t, bucket)
				start := w.clock.Now()
				p := w.start("successor", bucket)
				var got []string
				p.dispatcher.Reconciler = Func(func(_ context.Context, r Request) (Result, error) {
					got = append(got, fmt.Sprintf("%s: %s, attempt %d", r.Key, r.Priority, r.Attempt))
					return Result{}, nil
				})
				if err := p.queue.Add(t.Context(), Item{Key: "normal"}); err != nil { // it is queued already
					t.Fatal(err)
				}
				for _, step := range []struct {
					at   time.Duration
					want []string
				}{
					{0, []string{"east/a b.json: High, attempt 1", "normal: Normal, attempt 1"}},
					{time.Minute, []string{"failed: Normal, attempt 2"}},
					{2 * time.Minute, nil}, // the lease has expired, and the claim is queued with back-off
					{3 * time.Minute, []string{"claimed: Normal, attempt 2"}},
					{time.Hour, []string{"later: Low, attempt 1"}},
				} {
					w.clock.SetTime(start.Add(step.at))
					got = nil
					if _, err := p.dispatcher.Pass(t.Context()); err != nil {
						t.Fatal(err)
					}
					if !slices.Equal(got, step.want) {
						t.Errorf("after %s: processed %q, want %q", step.at, got, step.want)
					}
				}
				var dead []DeadLetter
				for letter, err := range p.queue.DeadLetters(t.Context()) {
					if err != nil {
						t.Fatal(err)
					}
					dead = append(dead, letter)
				}
				if diff := cmp.Diff([]DeadLetter{{Key: "dead", Priority: High, Attempts: 1, Time: start, Error: "never"}}, dead); diff != "" {
					t.Errorf("dead letters (-want +got):\n%s", diff)
				}
			})
		})
	}
}

// random matches the parts of names and content that differ between two runs: IDs, and the jitter of the failed key.
var random = regexp.MustCompile(`[A-Z2-7]{12,}|\d\.\d{3}(/1-failed)`)

func TestAChangeOfTheStoredFormNeedsANewVersion(t *testing.T) {
	const todo = "raise formVersion, convert the earlier versions when they are read, and add a fixture: see test/stored/README.md"
	for version := 1; version <= formVersion; version++ {
		if releaseOfVersion[version] == "" {
			t.Fatalf("version %d has no fixture: %s", version, todo)
		}
	}
	form := func(files map[string][]byte) (lines []string) {
		for name, data := range files {
			lines = append(lines, random.ReplaceAllString(name+" "+string(data), "*$1"))
		}
		slices.Sort(lines)
		return lines
	}
	if diff := cmp.Diff(form(filesOf(t, releaseOfVersion[formVersion])), form(everyObject(t))); diff != "" {
		t.Errorf("the objects differ from version %d (-fixture +written): %s\n%s", formVersion, todo, diff)
	}
}
