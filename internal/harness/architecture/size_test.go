package architecture

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"testing"
)

// maxSourceFiles limits the files of a package. Tests and generated files do not count.
const maxSourceFiles = 40

func TestNoPackageHasTooManyFiles(t *testing.T) {
	for _, p := range list(t, modulePath+"/...") {
		own := folder(p.ImportPath)
		if count := sourceFiles(t, p); count > maxSourceFiles {
			t.Errorf("%s has %d source files, want at most %d: move a part that needs little of the rest into its own package", own, count, maxSourceFiles)
		}
	}
}

func sourceFiles(t *testing.T, p goPackage) (count int) {
	t.Helper()
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, parser.PackageClauseOnly|parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		if !ast.IsGenerated(file) {
			count++
		}
	}
	return count
}
