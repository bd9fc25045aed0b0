package blobstore

import (
	"errors"
	"maps"
	"os"
	"strings"
	"sync/atomic"
	"testing"
)

type objects = map[string]string

var testLayout = Layout{Folders: []string{"a/", "b/"}, Leaves: func(key string) bool { return strings.HasPrefix(key, "a/") }, Placeholder: []byte("gone")}

func directoryWith(t *testing.T, address string, content objects) *Bucket {
	t.Helper()
	bucket, err := Open(t.Context(), "file://"+t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bucket.Close() })
	bucket.address = address
	bucket.directory.sync = func(*os.File) error { return nil }
	for key, text := range content {
		if err := bucket.Write(t.Context(), key, []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	return bucket
}

func wantObjects(t *testing.T, which string, bucket *Bucket, want map[string]string) {
	t.Helper()
	got := map[string]string{}
	for key, err := range bucket.List(t.Context(), "", 0) {
		data, _, readErr := bucket.Read(t.Context(), key)
		if err := errors.Join(err, readErr); err != nil {
			t.Fatal(err)
		}
		got[key] = string(data)
	}
	if !maps.Equal(got, want) {
		t.Errorf("the %s has %v, want %v", which, got, want)
	}
}

func TestMove(t *testing.T) {
	const moving, moved = "drover-move-in-progress", "drover-moved-to" // stored names
	for name, c := range map[string]struct {
		// Without wantSource and wantTarget, nothing may change.
		source, target, wantSource, wantTarget objects
		wantErr                                error
	}{
		"leaves other folders alone": {source: objects{"a/1": "1", "b/2/3": "2", "c/1": "x"}, target: objects{"d": "y"},
			wantSource: objects{"a/1": "gone", "c/1": "x", moved: "T"}, wantTarget: objects{"a/1": "1", "b/2/3": "2", "d": "y"}},
		"marks an empty source":               {wantSource: objects{moved: "T"}},
		"changes nothing once it is complete": {source: objects{"a/1": "gone", "b/1": "later", moved: "T"}, target: objects{"a/1": "new"}},
		"accepts another URL of the target":   {source: objects{"a/1": "gone", moved: "T?x"}, target: objects{"a/1": "new"}},
		"does not mix two states":             {source: objects{"a/1": "old"}, target: objects{"b/1": "new"}, wantErr: ErrOccupied},
		"keeps what the source has got since": {source: objects{"a/1": "1", moved: "T"}, target: objects{"a/1": "2"}, wantErr: ErrOccupied},
		"keeps what the target has got since": {source: objects{"a/1": "1"}, target: objects{"a/1": "2", moved: "S"}, wantErr: ErrOccupied},
		"moves back": {source: objects{"a/2": "2"}, target: objects{"a/1": "gone", "b/1": "later", moved: "S"},
			wantSource: objects{"a/2": "gone", moved: "T"}, wantTarget: objects{"a/2": "2"}},
		"moves back from a place that is lost": {target: objects{"a/1": "gone", moved: "S"}, wantSource: objects{moved: "T"}},
		"keeps the mark for a wrong source":    {target: objects{"a/1": "gone", moved: "X"}},
		"keeps the copies of a lost source":    {target: objects{"a/1": "1", moving: "S"}},
		"follows a source that was used after a crash": {source: objects{"a/1": "new"}, target: objects{"a/1": "old", "a/2": "old", moving: "S"},
			wantSource: objects{"a/1": "gone", moved: "T"}, wantTarget: objects{"a/1": "new"}},
		"refuses a source that was moved elsewhere": {source: objects{moved: "X"}, target: objects{"a/1": "1", moving: "S"}, wantErr: MovedError{To: "X"}},
		"refuses a source that is not complete":     {source: objects{"a/1": "1", moving: "X"}, wantErr: MovingError{From: "X"}},
		"refuses the target of another move":        {source: objects{"a/1": "1"}, target: objects{"a/1": "2", moving: "X"}, wantErr: MovingError{From: "X"}},
	} {
		t.Run(name, func(t *testing.T) {
			source := directoryWith(t, "S", c.source)
			target := directoryWith(t, "T", c.target)
			if _, err := Move(t.Context(), source, target, testLayout); !errors.Is(err, c.wantErr) {
				t.Errorf("got the error %v, want %v", err, c.wantErr)
			}
			if c.wantSource == nil && c.wantTarget == nil {
				c.wantSource = c.source
				c.wantTarget = c.target
			}
			wantObjects(t, "source", source, c.wantSource)
			wantObjects(t, "target", target, c.wantTarget)
		})
	}
}

func TestAfterAFailedMoveNoPartCountsAsTheWhole(t *testing.T) {
	all := objects{"a/1": "1", "a/2": "2", "b/1": "3"}
	full := errors.New("no space left")
	for failAt := int32(1); ; failAt++ {
		source := directoryWith(t, "S", all)
		target := directoryWith(t, "T", objects{"a/3": "gone", movedKey: "S"})
		var syncs atomic.Int32
		target.directory.sync = func(*os.File) error {
			if syncs.Add(1) == failAt {
				return full
			}
			return nil
		}
		source.directory.sync = target.directory.sync
		if _, err := Move(t.Context(), source, target, testLayout); err == nil {
			if int(failAt) <= len(all) {
				t.Errorf("the move has only %d steps", failAt-1)
			}
			return
		}
		if source.CheckWhole(t.Context()) == nil {
			wantObjects(t, "source", source, all)
		}
		if target.CheckWhole(t.Context()) == nil {
			t.Errorf("step %d: the target counts as whole", failAt)
		}
		if _, err := Move(t.Context(), source, target, testLayout); err != nil {
			t.Fatal(err)
		}
		wantObjects(t, "source", source, objects{"a/1": "gone", "a/2": "gone", movedKey: "T"})
		wantObjects(t, "target", target, all)
	}
}

func TestAMoveThatGoesOnWritesNoCopyAgain(t *testing.T) {
	source := directoryWith(t, "S", objects{"a/1": "1", "a/2": "2"})
	target := directoryWith(t, "T", objects{"a/1": "1", movingKey: "S"})
	target.directory.sync = func(f *os.File) error {
		if strings.HasPrefix(f.Name(), target.directory.path("a/1")) {
			t.Error("a/1 is written again")
		}
		return nil
	}
	if _, err := Move(t.Context(), source, target, testLayout); err != nil {
		t.Fatal(err)
	}
	wantObjects(t, "target", target, objects{"a/1": "1", "a/2": "2"})
}
