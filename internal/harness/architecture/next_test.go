package architecture

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// taggedFile is part of the scheduler only with the build tag of the next version.
const taggedFile = "plugins/capacityrequest/podgroups.go"

// TestTheProgramsCompileForTheNextKubernetes covers the files with the build tag of the version in hack/next. `make images` needs them, and
// no other test of `make test` compiles them. It only checks types, as compiling that version's libraries would take minutes.
// The first run downloads them.
func TestTheProgramsCompileForTheNextKubernetes(t *testing.T) {
	root := repositoryRoot(t)
	next, err := os.ReadFile(filepath.Join(root, "hack/next"))
	if err != nil {
		t.Fatal(err)
	}
	args := append(strings.Fields(string(next)), "list", goPackageFields, "-deps", "./cmd/...")
	out := run(t, root, []string{"CGO_ENABLED=0"}, filepath.Join(root, "hack/kubernetes.sh"), args...)

	checker := &typeChecker{positions: token.NewFileSet()}
	checked := map[string]*types.Package{"unsafe": types.Unsafe}
	var parsed []string
	for _, p := range decodePackages(t, out) { // go list prints a package after its dependencies
		if checked[p.ImportPath] != nil {
			continue
		}
		var files []*ast.File
		for _, name := range p.GoFiles {
			path := filepath.Join(p.Dir, name)
			files = append(files, checker.parse(t, path, nil))
			parsed = append(parsed, path)
		}
		config := types.Config{
			Importer:         checkedImports{checked: checked, renamed: p.ImportMap},
			IgnoreFuncBodies: !within(p.ImportPath, modulePath),
			Error:            func(err error) { t.Error(err) },
		}
		checked[p.ImportPath], _ = config.Check(p.ImportPath, checker.positions, files, nil) // Error has reported each error
	}
	if !slices.Contains(parsed, filepath.Join(root, taggedFile)) {
		t.Errorf("%s was not checked", taggedFile)
	}
}

// checkedImports is the types.Importer of one package.
type checkedImports struct {
	checked map[string]*types.Package
	renamed map[string]string
}

func (c checkedImports) Import(path string) (*types.Package, error) {
	found := c.checked[cmp.Or(c.renamed[path], path)]
	if found == nil {
		return nil, fmt.Errorf("package %s was not checked", path)
	}
	return found, nil
}
