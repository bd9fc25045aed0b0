package main

import (
	"slices"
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
	var changes []change
	for path, p := range before {
		if importable(path, p) && !importable(path, now[path]) {
			changes = append(changes, change{name: path, what: "package removed"})
		}
	}
	removed := slices.Clone(changes)
	for _, c := range apidiff.Changes(merge(before), merge(now)).Changes {
		name, what, _ := strings.Cut(strings.ReplaceAll(c.Message, exportMark, ""), ": ")
		inRemoved := slices.ContainsFunc(removed, func(p change) bool { return strings.HasPrefix(name, p.name+".") })
		if c.Compatible || inRemoved {
			continue
		}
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
