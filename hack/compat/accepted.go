package main

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"
)

const (
	// acceptedFile lists the changes since the release that the gate lets pass.
	acceptedFile  = "hack/compat/accepted.yaml"
	changelogFile = "CHANGELOG.md"
)

// acceptedList is the form of acceptedFile.
type acceptedList struct {
	// Breaks has one change in each line of a text. The key is the heading of an entry in the changelog.
	Breaks   map[string]string `json:"breaks"`
	Harmless []struct {
		Change string `json:"change"`
		Why    string `json:"why"`
	} `json:"harmless"`
}

// acceptance lets one change pass.
type acceptance struct {
	// harmless: the change has no entry in the changelog, so it has to be reviewable.
	harmless bool
	used     bool
}

// accepted has the acceptances by the line that the gate prints for their change.
type accepted map[string]*acceptance

// readAccepted reads acceptedFile. It fails if a break has no entry in the changelog's section for the released commit.
func readAccepted(root, commit string) (accepted, error) {
	data, err := readIfExists(filepath.Join(root, acceptedFile))
	if err != nil {
		return nil, err
	}
	var list acceptedList
	if err := yaml.UnmarshalStrict(data, &list); err != nil {
		return nil, fmt.Errorf("%s: %w", acceptedFile, err)
	}
	changelog, err := readIfExists(filepath.Join(root, changelogFile))
	if err != nil {
		return nil, err
	}
	entries := entriesSince(string(changelog), commit)

	all := accepted{}
	var errs []error
	for _, heading := range slices.Sorted(maps.Keys(list.Breaks)) {
		if !slices.Contains(entries, heading) {
			errs = append(errs, fmt.Errorf("%s: %s has no entry %q under \"## Since %.8s\"", acceptedFile, changelogFile, "### "+heading, commit))
		}
		for line := range strings.Lines(list.Breaks[heading]) {
			line = strings.TrimSpace(line)
			if line != "" {
				errs = append(errs, all.add(line, &acceptance{}))
			}
		}
	}
	for _, h := range list.Harmless {
		if strings.TrimSpace(h.Why) == "" {
			errs = append(errs, fmt.Errorf("%s: change %q: why is required", acceptedFile, h.Change))
		}
		errs = append(errs, all.add(h.Change, &acceptance{harmless: true}))
	}
	return all, errors.Join(errs...)
}

// readIfExists returns no data for a missing file.
func readIfExists(path string) ([]byte, error) {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return data, err
}

// entriesSince returns the texts of the headings "### TEXT" in the section "## Since COMMIT". The section may abbreviate the commit.
func entriesSince(changelog, commit string) (headings []string) {
	inSection := false
	inCode := false
	for line := range strings.Lines(changelog) {
		line = strings.TrimRight(line, " \r\n")
		switch {
		case strings.HasPrefix(line, "```"):
			inCode = !inCode
		case inCode:
		case strings.HasPrefix(line, "## "):
			since, ok := strings.CutPrefix(line, "## Since ")
			inSection = ok && strings.HasPrefix(commit, since)
		case inSection && strings.HasPrefix(line, "### "):
			headings = append(headings, strings.TrimPrefix(line, "### "))
		}
	}
	return headings
}

func (all accepted) add(line string, a *acceptance) error {
	if all[line] != nil {
		return fmt.Errorf("%s: change %q: it is listed twice", acceptedFile, line)
	}
	all[line] = a
	return nil
}

// use reports whether a change that a check has found may pass.
func (all accepted) use(c check, found change) bool {
	a := all[c.line(found)]
	if a == nil || (a.harmless && !found.reviewable) {
		return false
	}
	a.used = true
	return true
}

// unused returns an error for each acceptance that has let nothing pass.
func (all accepted) unused() (errs []error) {
	for _, line := range slices.Sorted(maps.Keys(all)) {
		switch a := all[line]; {
		case a.used:
		case a.harmless:
			errs = append(errs, fmt.Errorf("%s: change %q: there is no such change of a rule or default; remove it from harmless", acceptedFile, line))
		default:
			errs = append(errs, fmt.Errorf("%s: change %q: there is no such break; remove the line", acceptedFile, line))
		}
	}
	return errs
}
