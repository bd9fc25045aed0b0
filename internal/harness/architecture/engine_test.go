package architecture

import (
	"fmt"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const engine = "autoscaler/internal/engine"

// listedParts matches the names in a line such as "  - offering, stock: what the provider offers".
var listedParts = regexp.MustCompile(`(?m)^ +- ([\w/, ]+):`)

// Only the engine's package comment states the order.
func TestTheEnginesPackagesImportOnlyEarlierOnes(t *testing.T) {
	path := filepath.Join(repositoryRoot(t), engine, "engine.go")
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.PackageClauseOnly|parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	for _, fault := range engineOrderFaults(file.Doc.Text(), list(t, modulePath+"/"+engine+"/...")) {
		t.Error(fault)
	}
}

func engineOrderFaults(comment string, packages []goPackage) (faults []string) {
	const where = "the list in the package comment of " + engine
	var order []string
	for _, line := range listedParts.FindAllStringSubmatch(comment, -1) {
		for name := range strings.SplitSeq(line[1], ", ") {
			order = append(order, engine+"/"+name)
		}
	}
	for _, part := range order {
		if !slices.ContainsFunc(packages, func(p goPackage) bool { return folder(p.ImportPath) == part }) {
			faults = append(faults, fmt.Sprintf("%s does not exist: remove it from %s", part, where))
		}
	}
	order = append(order, engine)
	for _, p := range packages {
		own := folder(p.ImportPath)
		at := slices.Index(order, own)
		if at < 0 {
			faults = append(faults, fmt.Sprintf("%s is not in %s: add it after the packages that it imports", own, where))
			continue
		}
		for _, i := range p.Imports {
			if slices.Index(order, folder(i)) > at {
				faults = append(faults, fmt.Sprintf("%s imports %s, which is not earlier in %s: move the code, or change the order", own, folder(i), where))
			}
		}
	}
	return faults
}

func TestTheEnginesOrderIsReadFromItsComment(t *testing.T) {
	const (
		a = engine + "/a"
		b = engine + "/b"
		c = engine + "/c"
	)
	for _, test := range []struct {
		packages []goPackage
		want     string
	}{
		{[]goPackage{importing(a), importing(b, a), importing(c, a, b), importing(engine, c)}, ""},
		{[]goPackage{importing(a, b), importing(b), importing(c)}, "/a imports " + b},
		{[]goPackage{importing(a), importing(b, c), importing(c)}, "/b imports " + c},
		{[]goPackage{importing(a), importing(b), importing(c, engine)}, "/c imports " + engine},
		{[]goPackage{importing(a), importing(b), importing(c), importing(engine + "/d")}, "/d is not in the list"},
		{[]goPackage{importing(a), importing(b)}, "/c does not exist"},
	} {
		checkOneFault(t, engineOrderFaults("Its parts:\n\n  - a, b: two parts\n  - c: one more\n", test.packages), test.want)
	}
}
