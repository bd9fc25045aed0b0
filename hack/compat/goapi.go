package main

import (
	"maps"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

// compareGo compares the exported names of all packages that another module can import.
func compareGo(released, current *tree) ([]change, error) {
	before, now, err := both(released, current, (*tree).packages)
	if err != nil {
		return nil, err
	}
	// A removed package is one change. Its types are still compared where a remaining package exposes them.
	var changes []change
	remaining := maps.Clone(before)
	for path, p := range before {
		if importable(path, p) && !importable(path, now[path]) {
			changes = append(changes, change{name: path, what: "package removed"})
			delete(remaining, path)
		}
	}
	for _, c := range apidiff.Changes(merge(remaining), merge(now)).Changes {
		if c.Compatible {
			continue
		}
		name, what, _ := strings.Cut(strings.ReplaceAll(c.Message, exportMark, ""), ": ")
		if what == "added" {
			what = "added to an interface that users implement"
		}
		changes = append(changes, change{name: name, what: what})
	}
	return changes, nil
}

func importable(path string, p *packages.Package) bool {
	return p != nil && p.Name != "main" && !isInternal(path)
}
