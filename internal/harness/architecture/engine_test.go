package architecture

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const engine = "internal/autoscaler/engine"

// listedParts matches the names in a line such as "  - offering, stock: what the provider offers".
var listedParts = regexp.MustCompile(`(?m)^ +- ([\w/, ]+):`)

// listedFiles matches the names in a line such as "  - save.go, restore.go: converts the state".
var listedFiles = regexp.MustCompile(`(?m)^ +- (\w+\.go(?:, \w+\.go)*):`)

// engineComment returns the engine's package comment, which is the only place that states the order of its packages and files.
func engineComment(t *testing.T) string {
	t.Helper()
	path := filepath.Join(repositoryRoot(t), engine, "doc.go")
	file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.PackageClauseOnly|parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	return file.Doc.Text()
}

func TestTheEnginesPackagesImportOnlyEarlierOnes(t *testing.T) {
	for _, fault := range engineOrderFaults(engineComment(t), list(t, modulePath+"/"+engine+"/...")) {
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

func TestTheEnginesFilesUseOnlyEarlierOnes(t *testing.T) {
	p := list(t, modulePath+"/"+engine)[0]
	c := newTypeChecker(t, p.Imports...)
	var files []*ast.File
	for _, name := range p.GoFiles {
		if name != "doc.go" {
			files = append(files, c.parse(t, filepath.Join(p.Dir, name), nil))
		}
	}
	for _, fault := range c.fileOrderFaults(t, engineComment(t), files) {
		t.Error(fault)
	}
}

// fileOrderFaults compares the files of a package with the list in its comment. A file uses another file if it names a type, function,
// method, field, variable or constant that is declared there.
func (c *typeChecker) fileOrderFaults(t *testing.T, comment string, files []*ast.File) []string {
	t.Helper()
	const where = "the list in " + engine + "/doc.go"
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
	checked, err := c.config.Check(engine, c.positions, files, info)
	if err != nil {
		t.Fatal(err)
	}
	fileOf := func(at token.Pos) string { return filepath.Base(c.positions.Position(at).Filename) }

	var listed, existing, faults []string
	for _, line := range listedFiles.FindAllStringSubmatch(comment, -1) {
		listed = append(listed, strings.Split(line[1], ", ")...)
	}
	for _, file := range files {
		name := fileOf(file.Pos())
		existing = append(existing, name)
		if !slices.Contains(listed, name) {
			faults = append(faults, fmt.Sprintf("%s is not in %s: add it after the files that it uses", name, where))
		}
	}
	for _, name := range listed {
		if !slices.Contains(existing, name) {
			faults = append(faults, fmt.Sprintf("%s does not exist: remove it from %s", name, where))
		}
	}
	for use, object := range info.Uses {
		if object.Pkg() != checked {
			continue
		}
		user := fileOf(use.Pos())
		declarer := fileOf(object.Pos())
		if at := slices.Index(listed, user); at >= 0 && slices.Index(listed, declarer) > at {
			faults = append(faults, fmt.Sprintf("%s uses %s of %s, which is later in %s: move the code, or change the order", user, use.Name, declarer, where))
		}
	}
	slices.Sort(faults)
	return slices.Compact(faults)
}

func TestTheOrderOfTheEnginesFilesIsReadFromItsComment(t *testing.T) {
	const comment = "Its files:\n\n  - a.go, b.go: two files\n  - c.go: one more\n\nIts packages:\n\n  - d: a package\n"
	for _, test := range []struct {
		rule    string
		sources map[string]string
		want    string
	}{
		{"earlier files may be used", map[string]string{"a.go": "type A int", "b.go": "type B A", "c.go": "var _, _ = A(0), B(0)"}, ""},
		{"a later file in the same line", map[string]string{"a.go": "type A B", "b.go": "type B int", "c.go": ""}, "a.go uses B of b.go"},
		{"a method in a later file", map[string]string{"a.go": "type A int", "b.go": "var _ = A.m", "c.go": "func (A) m() {}"}, "b.go uses m of c.go"},
		{"a file that is not listed", map[string]string{"a.go": "", "b.go": "", "c.go": "", "d.go": ""}, "d.go is not in the list"},
		{"a listed file that is missing", map[string]string{"a.go": "", "b.go": ""}, "c.go does not exist"},
	} {
		t.Run(test.rule, func(t *testing.T) {
			c := &typeChecker{positions: token.NewFileSet()}
			var files []*ast.File
			for name, source := range test.sources {
				files = append(files, c.parse(t, name, "package p; "+source))
			}
			checkOneFault(t, c.fileOrderFaults(t, comment, files), test.want)
		})
	}
}
