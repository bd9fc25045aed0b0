package main

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
)

// reviewedFile lists, by released commit, the reviewable changes that break no user.
const reviewedFile = "hack/compat/reviewed.yaml"

type review struct {
	Change string `json:"change"` // as the gate prints it, without the title of the check
	Why    string `json:"why"`
	used   bool
}

type reviews []review

// readReviewed returns the reviews for a release. Those for other releases have no effect.
func readReviewed(root, commit string) (reviews, error) {
	var all map[string]reviews
	if err := readYAML(filepath.Join(root, reviewedFile), &all); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, r := range all[commit] {
		if strings.TrimSpace(r.Why) == "" {
			return nil, fmt.Errorf("%s: change %q: why is required", reviewedFile, r.Change)
		}
	}
	return all[commit], nil
}

func (rs reviews) accepts(c change) bool {
	for i := range rs {
		if c.reviewable && rs[i].Change == c.String() {
			rs[i].used = true
			return true
		}
	}
	return false
}

// unused returns an error for each review that has accepted nothing.
func (rs reviews) unused() (errs []error) {
	for _, r := range rs {
		if !r.used {
			errs = append(errs, fmt.Errorf("%s: change %q: there is no such change of a rule or default; remove the entry", reviewedFile, r.Change))
		}
	}
	return errs
}
