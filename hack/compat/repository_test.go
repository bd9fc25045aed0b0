package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"
)

// repository is a git repository whose first commit, testdata/release.txtar, is released.
type repository struct {
	t   *testing.T
	dir string
}

func newRepository(t *testing.T) repository {
	t.Helper()
	r := repository{t, t.TempDir()}
	archive, err := txtar.ParseFile("testdata/release.txtar")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range archive.Files {
		r.write(f.Name, string(f.Data))
	}
	for _, name := range []string{"go.mod", "go.sum"} {
		data, err := os.ReadFile(filepath.Join("../..", name))
		if err != nil {
			t.Fatal(err)
		}
		r.write(name, string(data))
	}
	r.git("init", "-q")
	r.write(releasedFile, r.commit())
	return r
}

func (r repository) git(args ...string) string {
	r.t.Helper()
	out, err := output(r.dir, "git", append([]string{"-c", "user.name=test", "-c", "user.email=test@example.test", "-c", "commit.gpgsign=false"}, args...)...)
	if err != nil {
		r.t.Fatal(err)
	}
	return out
}

// commit returns the hash of a new commit, with a newline.
func (r repository) commit() string {
	r.t.Helper()
	r.git("add", ".")
	r.git("commit", "-q", "-m", "change")
	return r.git("rev-parse", "HEAD")
}

func (r repository) write(name, content string) {
	r.t.Helper()
	path := filepath.Join(r.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		r.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		r.t.Fatal(err)
	}
}

// move renames a folder.
func (r repository) move(from, to string) {
	r.t.Helper()
	target := filepath.Join(r.dir, to)
	if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil {
		r.t.Fatal(err)
	}
	if err := os.Rename(filepath.Join(r.dir, from), target); err != nil {
		r.t.Fatal(err)
	}
}

// edit replaces the first occurrence of old in a file. Without old, it writes the file, and without either text it deletes the file.
type edit struct{ file, old, new string }

func (r repository) apply(e edit) {
	r.t.Helper()
	path := filepath.Join(r.dir, e.file)
	switch {
	case e.old != "":
		data, err := os.ReadFile(path)
		if err != nil || !strings.Contains(string(data), e.old) {
			r.t.Fatalf("%s does not contain %q; error: %v", e.file, e.old, err)
		}
		r.write(e.file, strings.Replace(string(data), e.old, e.new, 1))
	case e.new != "":
		r.write(e.file, e.new)
	default:
		if err := os.Remove(path); err != nil {
			r.t.Fatal(err)
		}
	}
}

// gate runs the checks with these titles, or all. It returns what the program would print, and whether it would succeed.
func (r repository) gate(titles ...string) (text string, passed bool) {
	var chosen []check
	for _, c := range checks {
		if len(titles) == 0 || slices.Contains(titles, c.title) {
			chosen = append(chosen, c)
		}
	}
	var out strings.Builder
	if err := run(r.dir, chosen, &out); err != nil {
		return out.String() + err.Error(), false
	}
	return out.String(), true
}

// wantReport checks that the checks with these titles report exactly these changes, and pass only if there are none.
func (r repository) wantReport(titles, want []string) {
	r.t.Helper()
	text, passed := r.gate(titles...)
	var got []string
	for line := range strings.SplitSeq(text, "\n") {
		if title, _, _ := strings.Cut(line, ": "); slices.Contains(titles, title) {
			got = append(got, line)
		}
	}
	if !slices.Equal(got, want) || passed != (len(want) == 0) {
		r.t.Errorf("passed: %t, with:\n%s\nwant the changes %q", passed, text, want)
	}
}
