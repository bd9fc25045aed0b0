package model

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// A pass that assigns to such a field would make a change that Try cannot undo. The test knows the fields by name, so it leaves out the
// names that other types have, too.
func TestPassesChangeAPlacementOnlyThroughTheJournal(t *testing.T) {
	journaled := map[string]bool{}
	for _, state := range []any{Marks{}, Placement{}, Tally{}, Setbacks{}} {
		for field := range reflect.TypeOf(state).Fields() {
			journaled[field.Name] = field.IsExported()
		}
	}
	for _, name := range []string{"Pools", "Setbacks"} {
		delete(journaled, name)
	}
	passes, _ := filepath.Glob("../../*.go")
	packers, _ := filepath.Glob("../packers/*.go")
	if len(passes) == 0 || len(packers) == 0 {
		t.Fatal("the sources of the passes are missing")
	}
	positions := token.NewFileSet()
	for _, name := range append(passes, packers...) {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(positions, name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			for _, target := range targetsOf(node) {
				if field, owner := fieldOf(target); journaled[field] && owner != "plan" {
					t.Errorf("%s assigns to %s: use model.Assign", positions.Position(target.Pos()), field)
				}
			}
		}
	}
}

func targetsOf(node ast.Node) []ast.Expr {
	switch statement := node.(type) {
	case *ast.AssignStmt:
		return statement.Lhs
	case *ast.IncDecStmt:
		return []ast.Expr{statement.X}
	}
	return nil
}

// fieldOf returns the field in x.field or x.field[i], and x if that is a variable.
func fieldOf(target ast.Expr) (field, owner string) {
	switch e := target.(type) {
	case *ast.IndexExpr:
		return fieldOf(e.X)
	case *ast.SelectorExpr:
		if variable, ok := e.X.(*ast.Ident); ok {
			owner = variable.Name
		}
		return e.Sel.Name, owner
	}
	return "", ""
}
