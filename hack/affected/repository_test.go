package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// scratch is a repository for one test.
type scratch struct {
	repository
	t *testing.T
}

func newScratch(t *testing.T) scratch {
	// In a hook of git, these would name the developer's own repository.
	for _, name := range []string{"GIT_DIR", "GIT_INDEX_FILE", "GIT_WORK_TREE"} {
		t.Setenv(name, "")
		must(t, os.Unsetenv(name))
	}
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	s := scratch{repository{t.TempDir()}, t}
	s.mustGit("init --initial-branch=main")
	return s
}

func (s scratch) mustGit(command string) string {
	s.t.Helper()
	out, err := s.git(strings.Fields("-c user.name=test -c user.email=test@example.com " + command)...)
	must(s.t, err)
	return strings.TrimSpace(out)
}

func (s scratch) write(file, text string) {
	s.t.Helper()
	file = filepath.Join(s.root, file)
	must(s.t, os.MkdirAll(filepath.Dir(file), 0o750))
	must(s.t, os.WriteFile(file, []byte(text), 0o700))
}

func TestEachKindOfChangeSinceTheCommitCounts(t *testing.T) {
	repo := newScratch(t)
	git := repo.mustGit
	write := repo.write
	for _, dir := range []string{"committed", "deleted", "edited", "from", "same", "to"} {
		write(dir+"/a.go", "package p")
		write(dir+"/b.go", "package p // "+dir)
	}
	write(".gitignore", "/out/")
	git("add .")
	git("commit -m first")
	write("committed/a.go", "package q")
	git("mv from/b.go to/c.go")
	git("commit -am second")
	write("edited/a.go", "package q")
	write("new/ä b.go", "package p")
	write("out/ignored", "")
	must(t, os.Remove(filepath.Join(repo.root, "deleted/a.go")))

	const everything = "committed deleted edited from new same to"
	for commit, want := range map[string]string{
		"HEAD":                  "deleted edited new",
		"HEAD~":                 "committed deleted edited from new to",
		"":                      everything,
		strings.Repeat("1", 40): everything,
	} {
		affected, err := affectedSince(filepath.Join(repo.root, "same"), commit)
		if err != nil || affected.dirs() != want {
			t.Errorf("since %q: got %q and %v, want %q", commit, affected.dirs(), err, want)
		}
	}
}
