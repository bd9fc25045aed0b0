package blobstore

import (
	"errors"
	"maps"
	"os"
	"sync/atomic"
	"testing"
)

var moved = []string{"a/", "b/"}

func directoryWith(t *testing.T, objects map[string]string) *Bucket {
	t.Helper()
	bucket, err := Open(t.Context(), "file://"+t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bucket.Close() })
	bucket.directory.sync = func(*os.File) error { return nil }
	for key, content := range objects {
		if err := bucket.Write(t.Context(), key, []byte(content)); err != nil {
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
	type objects = map[string]string
	for name, c := range map[string]struct {
		source, target, wantSource, wantTarget objects
		wantErr                                error
	}{
		"leaves other folders alone": {source: objects{"a/1": "1", "b/2/3": "2", "c/1": "x"}, target: objects{"d": "y"},
			wantSource: objects{"c/1": "x"}, wantTarget: objects{"a/1": "1", "b/2/3": "2", "d": "y"}},
		"changes nothing once it is complete": {target: objects{"a/1": "new"}, wantTarget: objects{"a/1": "new"}},
		"does not mix two states": {source: objects{"a/1": "old"}, target: objects{"b/1": "new"},
			wantSource: objects{"a/1": "old"}, wantTarget: objects{"b/1": "new"}, wantErr: ErrOccupied},
		"goes on after a crash between deletions": {source: objects{"a/2": "2"}, target: objects{"a/1": "1", "a/2": "2", movingKey: ""},
			wantTarget: objects{"a/1": "1", "a/2": "2"}},
		"goes on after a crash at its end": {target: objects{"a/1": "1", movingKey: ""}, wantTarget: objects{"a/1": "1"}},
	} {
		t.Run(name, func(t *testing.T) {
			source, target := directoryWith(t, c.source), directoryWith(t, c.target)
			if _, err := Move(t.Context(), source, target, moved); !errors.Is(err, c.wantErr) {
				t.Errorf("got the error %v, want %v", err, c.wantErr)
			}
			wantObjects(t, "source", source, c.wantSource)
			wantObjects(t, "target", target, c.wantTarget)
		})
	}
}

func TestAMoveThatFailsLosesNothing(t *testing.T) {
	all := map[string]string{"a/1": "1", "a/2": "2", "b/1": "3"}
	full := errors.New("no space left")
	for failAt := int32(1); ; failAt++ {
		source, target := directoryWith(t, all), directoryWith(t, nil)
		var syncs atomic.Int32
		target.directory.sync = func(*os.File) error {
			if syncs.Add(1) == failAt {
				return full
			}
			return nil
		}
		if _, err := Move(t.Context(), source, target, moved); err == nil {
			if int(failAt) <= len(all) {
				t.Errorf("the move has only %d steps", failAt-1)
			}
			return
		}
		wantObjects(t, "source", source, all)
		copied, _ := target.keysIn(t.Context(), moved)
		if err := target.CheckNoMove(t.Context()); len(copied) > 0 && !errors.Is(err, ErrMoving) {
			t.Errorf("step %d: the target has %v, and the error %v", failAt, copied, err)
		}
		if _, err := Move(t.Context(), source, target, moved); err != nil {
			t.Fatal(err)
		}
		wantObjects(t, "target", target, all)
	}
}
