package architecture

import (
	"slices"
	"testing"
)

// group is a folder directly below internal/.
type group struct {
	folder string
	// outside are the folders outside internal/ that the group's packages may import.
	outside []string
}

// groups are in order, from the lowest to the highest. A package may import its own group and the lower ones. CONTRIBUTING.md says what
// belongs in each.
var groups = []group{
	{"internal/base", nil},
	{"internal/model", []string{"api", "capacity"}},
	{"internal/removal", []string{"api", "capacity"}},
	{"internal/scheduling", []string{"api", "capacity", "demand"}},
	{"internal/cloud", []string{"api", "capacity", "autoscaler/provider"}},
	{"internal/app", []string{"api", "capacity", "demand", "autoscaler/provider", "sharding", "transport", "tracing", "controllers", "kueue"}},
	{"internal/harness", []string{"api", "capacity", "demand", "autoscaler", "sharding", "transport", "tracing", "controllers", "kueue"}},
}

// groupOf returns the index of the group that contains a folder, or -1.
func groupOf(folder string) int {
	return slices.IndexFunc(groups, func(g group) bool { return within(folder, g.folder) })
}

func TestEachInternalPackageIsInAGroup(t *testing.T) {
	for _, p := range list(t, modulePath+"/internal/...") {
		if own := folder(p.ImportPath); groupOf(own) < 0 {
			t.Errorf("%s is in no group: see the table in CONTRIBUTING.md", own)
		}
	}
}

// Unlike TestImportsAreAllowed, this test follows imports through other packages, and no entry of allowedImports can make an exception.
func TestNoGroupDependsOnAHigherOne(t *testing.T) {
	for _, p := range list(t, modulePath+"/internal/...") {
		own := folder(p.ImportPath)
		at := groupOf(own)
		for _, dep := range p.Deps {
			if at >= 0 && within(dep, modulePath) && groupOf(folder(dep)) > at {
				t.Errorf("%s depends on %s, which is in a higher group", own, folder(dep))
			}
		}
	}
}
