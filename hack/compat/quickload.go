package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"

	"golang.org/x/tools/go/packages"
)

// loadWithoutCompiling is like load, but takes seconds with an empty build cache. It knows only the types of the module and of the given
// libraries. Expressions that depend on other packages have no type, so an evaluation that needs one of them fails.
func loadWithoutCompiling(dir string, libraries []string) (map[string]*packages.Package, error) {
	list, err := packages.Load(&packages.Config{
		Dir: dir, BuildFlags: buildFlags, Mode: packages.NeedName | packages.NeedFiles | packages.NeedImports | packages.NeedDeps,
	}, "./...")
	if err != nil {
		return nil, fmt.Errorf("listing the Go packages: %w", err)
	}
	files := token.NewFileSet()
	checked := checkedPackages{}
	byPath := map[string]*packages.Package{}
	for p := range packages.Postorder(list) {
		path, own := inModule(p.PkgPath)
		if !own && !slices.Contains(libraries, p.PkgPath) {
			continue
		}
		if err := checked.add(p, files); err != nil {
			return nil, err
		}
		if own {
			byPath[path] = p
		}
	}
	return byPath, nil
}

// checkedPackages is a types.Importer. It has the packages by their import path.
type checkedPackages map[string]*types.Package

func (c checkedPackages) Import(path string) (*types.Package, error) {
	if c[path] == nil {
		return nil, fmt.Errorf("package %s is not loaded", path)
	}
	return c[path], nil
}

// add sets the syntax and the types of p.
func (c checkedPackages) add(p *packages.Package, files *token.FileSet) error {
	if len(p.Errors) > 0 {
		return fmt.Errorf("package %s: %w", p.PkgPath, p.Errors[0])
	}
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(files, name, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		p.Syntax = append(p.Syntax, file)
	}
	p.Fset = files
	p.TypesInfo = &types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}}
	config := types.Config{Importer: c, Error: func(error) {}} // continue after the errors that the missing imports cause
	c[p.PkgPath], _ = config.Check(p.PkgPath, files, p.Syntax, p.TypesInfo)
	return nil
}
