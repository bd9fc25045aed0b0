package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// repository is a work tree of git. All paths are relative to its root.
type repository struct{ root string }

func findRepository(dir string) (repository, error) {
	root, err := repository{root: dir}.git("rev-parse", "--show-toplevel")
	return repository{root: strings.TrimSpace(root)}, err
}

func (r repository) has(commit string) bool {
	_, err := r.git("rev-parse", "--verify", "--end-of-options", commit+"^{commit}")
	return err == nil
}

// changedSince includes changes that are not committed, new files, and both names of a moved file.
func (r repository) changedSince(commit string) ([]string, error) {
	tracked, err := r.files("diff", "-z", "--name-only", "--no-renames", commit, "--")
	if err != nil {
		return nil, err
	}
	untracked, err := r.files("ls-files", "-z", "--others", "--exclude-standard")
	return append(tracked, untracked...), err
}

// packages reads the Go files itself, as `go list` leaves out other modules and files with build tags.
func (r repository) packages() (packages, error) {
	files, err := r.files("ls-files", "-z", "--cached", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}
	all := packages{}
	for _, file := range files {
		if !isSource(file) {
			continue
		}
		source, err := os.ReadFile(filepath.Join(r.root, file))
		if errors.Is(err, fs.ErrNotExist) { // deleted, but still in the index
			continue
		}
		if err != nil {
			return nil, err
		}
		if err := all.add(file, source); err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (r repository) files(args ...string) ([]string, error) {
	out, err := r.git(args...)
	return strings.FieldsFunc(out, func(c rune) bool { return c == 0 }), err
}

func (r repository) git(args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command("git", args...)
	cmd.Dir = r.root
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", strings.Join(args, " "), err, &stderr)
	}
	return string(out), nil
}
