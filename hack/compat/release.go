package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

const releasedFile = "hack/released"

// releasedCommit returns the commit that releasedFile names.
func releasedCommit(root string) (string, error) {
	data, err := os.ReadFile(filepath.Join(root, releasedFile))
	if err != nil {
		return "", err
	}
	commit := strings.TrimSpace(string(data))
	if !regexp.MustCompile(`^[0-9a-f]{40}$`).MatchString(commit) {
		return "", fmt.Errorf("%s: %q: must be the full hash of a commit", releasedFile, commit)
	}
	if _, err := output(root, "git", "cat-file", "-e", commit+"^{commit}"); err != nil {
		return "", fmt.Errorf("%s: this clone does not have the commit %s; in a shallow clone, run `git fetch --unshallow`: %w", releasedFile, commit, err)
	}
	return commit, nil
}

// extract writes the files of a commit into dir.
func extract(root, commit, dir string) error {
	archive := filepath.Join(dir, "release.tar")
	if _, err := output(root, "git", "archive", "-o", archive, commit); err != nil {
		return err
	}
	_, err := output(dir, "tar", "-xf", archive)
	return err
}
