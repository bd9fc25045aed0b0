package blobstore

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The content has to be synced before the file is renamed, and the name before Write returns.
func TestObjectsAreDurable(t *testing.T) {
	dir := t.TempDir()
	bucket, err := Open(t.Context(), "file://"+dir)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = bucket.Close() }()
	var synced []string
	bucket.directory.sync = func(f *os.File) error {
		name, err := filepath.Rel(dir, f.Name())
		if strings.HasSuffix(name, ".tmp") {
			if content, _ := os.ReadFile(f.Name()); string(content) != "text" {
				t.Errorf("%s is synced with content %q", name, content)
			}
			if _, err := os.Stat(filepath.Join(dir, "a/b/c")); !errors.Is(err, fs.ErrNotExist) && len(synced) == 0 {
				t.Error("the object has its name before its content is durable")
			}
			name = "content"
		}
		synced = append(synced, name)
		return err
	}
	for range 2 {
		if err := bucket.Write(t.Context(), "a/b/c", []byte("text")); err != nil {
			t.Fatal(err)
		}
	}
	want := []string{"content", "a/b", "a", ".", "content", "a/b"}
	if !slices.Equal(synced, want) {
		t.Errorf("synced %q, want %q", synced, want)
	}
	// The name of a directory that is created again has to be synced again.
	synced = nil
	if err := bucket.Delete(t.Context(), "a/b/c"); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(dir, "a")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the empty directory is still there: %v", err)
	}
	if err := bucket.Write(t.Context(), "a/b/c", []byte("text")); err != nil {
		t.Fatal(err)
	}
	if want := want[:4]; !slices.Equal(synced, want) {
		t.Errorf("synced %q, want %q", synced, want)
	}
}

func TestObjectIsUnchangedIfSyncFails(t *testing.T) {
	bucket, err := Open(t.Context(), "file://"+t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = bucket.Close() }()
	if err := bucket.Write(t.Context(), "key", []byte("before")); err != nil {
		t.Fatal(err)
	}
	full := errors.New("no space left")
	bucket.directory.sync = func(*os.File) error { return full }
	if err := bucket.Write(t.Context(), "key", []byte("after")); !errors.Is(err, full) {
		t.Errorf("got %v, want %v", err, full)
	}
	if data, _, err := bucket.Read(t.Context(), "key"); err != nil || string(data) != "before" {
		t.Errorf("read %q, %v, want the old content", data, err)
	}
}

func TestOneProcessUsesADirectory(t *testing.T) {
	address := "file://" + t.TempDir()
	first, err := Open(t.Context(), address)
	if err != nil {
		t.Fatal(err)
	}
	if second, err := Open(t.Context(), address); err == nil || !strings.Contains(err.Error(), "another process") {
		t.Errorf("got %v, %v, want an error about another process", second, err)
	}
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	successor, err := Open(t.Context(), address)
	if err != nil {
		t.Fatal(err)
	}
	_ = successor.Close()
}

func TestListBefore(t *testing.T) {
	for _, scheme := range []string{"file://" + t.TempDir(), "mem://"} {
		opened, err := Open(t.Context(), scheme)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = opened.Close() }()
		bucket := opened.Sub("part/")
		for _, key := range []string{"a/1/1", "a/1/2", "a/2/1", "a/2/2", "a/3/1", "b/1/1"} {
			if err := bucket.Write(t.Context(), key, nil); err != nil {
				t.Fatal(err)
			}
		}
		for _, c := range []struct {
			prefix, end string
			want        []string
		}{
			{"a/", "2/2", []string{"a/1/1", "a/1/2", "a/2/1"}},
			{"a/", "1", nil},
			{"a/", "3", []string{"a/1/1", "a/1/2", "a/2/1", "a/2/2"}},
			{"b/", "9", []string{"b/1/1"}},
			{"none/", "9", nil},
		} {
			var got []string
			for key, err := range bucket.ListBefore(t.Context(), c.prefix, c.end, 1) {
				if err != nil {
					t.Error(err)
				}
				got = append(got, key)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("%s: %s before %s: got %q, want %q", scheme, c.prefix, c.end, got, c.want)
			}
		}
	}
}
