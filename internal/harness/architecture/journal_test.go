package architecture

import (
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

const planModel = modulePath + "/internal/plan/model"

var (
	// passes are the packages that change a placement.
	passes = []string{modulePath + "/internal/plan", modulePath + "/internal/plan/packers", modulePath + "/internal/plan/alternatives"}
	// journaled are the types of the model whose changes Try has to undo.
	journaled = []string{"Node", "Marks", "Placement", "NeedState", "Backoffs"}
	// notJournaled are types that a placement points to, but that are no part of it.
	notJournaled = []string{"Problem", "Need", "Pool"}
)

// The test sees assignments, ++ and --. It does not see a write by a function such as delete, or through a variable that has got a
// field's slice, map or address.
func TestPassesChangeAPlacementOnlyThroughTheJournal(t *testing.T) {
	c := newTypeChecker(t, passes...)
	for _, p := range list(t, passes...) {
		var files []*ast.File
		for _, name := range p.GoFiles {
			files = append(files, c.parse(t, filepath.Join(p.Dir, name), nil))
		}
		for _, write := range c.directWrites(t, p.ImportPath, files...) {
			t.Errorf("%s, which Try cannot undo: use model.Assign or a method of the placement", write)
		}
	}
}

func TestDirectWritesToAPlacementAreFound(t *testing.T) {
	const source = `package pass
import "` + planModel + `"
type alias = model.Node
type pass struct{ *model.Placement; count int }
type other struct{ Pods int; Nodes []*model.Node; node *model.Node }
func _(p *model.Placement, h *model.Node, d *model.Need, a *alias, s *pass, o *other) { %s }`
	c := newTypeChecker(t, passes...)
	for statement, want := range map[string]string{
		"h.Marks = model.Marks{}":                "Node.Marks",
		"h.Pods++":                               "Node.Pods",
		"h.Free[0] -= 1":                         "Node.Free",
		"h.PodCounts = nil":                      "Node.PodCounts",
		"h.PodCounts[0].Pods--":                  "Node.PodCounts",
		"h.PodCounts[1:][0].Need = d":            "Node.PodCounts",
		"h.Pool = nil":                           "Node.NodeSpec",
		"h.Leaving = true":                       "Marks.Leaving",
		"h.FullFor[0] = d":                       "Marks.FullFor",
		"*h = model.Node{}":                      "Node",
		"_, ((*h).Pods) = 1, 2":                  "Node.Pods",
		"for h.Pods = range int64(2) {}":         "Node.Pods",
		"func() { a.Pods++ }()":                  "Node.Pods",
		"o.node.Pods++":                          "Node.Pods",
		"p.Nodes[0] = h":                         "Placement.Nodes",
		"p.Problem = nil":                        "Placement.Problem",
		"s.Stock[0]--":                           "Placement.Stock",
		`p.StateOf(d).Counts["a"]["b"]++`:        "NeedState.Counts",
		"p.StateOf(d).Pools = nil":               "Backoffs.Pools",
		"*p.StateOf(d).Search = model.Backoff{}": "Backoffs.Search",

		"p.Effort--":                    "",
		"s.Budget.Visits = 0":           "",
		"p.Budget = model.Budget{}":     "",
		"p.Shortlist = nil":             "",
		"p.Problem.Shortlist[0] = nil":  "",
		"h.Pool.Index++":                "",
		"*h.Pool = model.Pool{}":        "",
		"h.PodCounts[0].Need.Index = 1": "",
		"h = p.Nodes[0]":                "",
		"n := h.Pods; n++":              "",
		"o.Pods++":                      "",
		"o.Nodes[h.Pods] = h":           "",
		"s.count++":                     "",
		"s.Placement = p":               "",
		"for _, h = range p.Nodes {}":   "",
		"_ = model.Node{Pods: h.Pods}":  "",
	} {
		t.Run(statement, func(t *testing.T) {
			checkOneFault(t, c.directWrites(t, "pass", c.parse(t, "pass.go", fmt.Sprintf(source, statement))), want)
		})
	}
}

// typeChecker checks source code that imports only the packages that were given to newTypeChecker, and their dependencies.
type typeChecker struct {
	positions *token.FileSet
	config    types.Config
}

func newTypeChecker(t *testing.T, packages ...string) *typeChecker {
	t.Helper()
	exports := map[string]string{}
	for _, p := range list(t, append([]string{"-export", "-deps"}, packages...)...) {
		exports[p.ImportPath] = p.Export
	}
	positions := token.NewFileSet()
	open := func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) }
	return &typeChecker{positions, types.Config{Importer: importer.ForCompiler(positions, "gc", open)}}
}

func (c *typeChecker) parse(t *testing.T, path string, source any) *ast.File {
	t.Helper()
	file, err := parser.ParseFile(c.positions, path, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// directWrites describes each write to a journaled type in the files of a package.
func (c *typeChecker) directWrites(t *testing.T, importPath string, files ...*ast.File) (writes []string) {
	t.Helper()
	info := &types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Selections: map[*ast.SelectorExpr]*types.Selection{}}
	if _, err := c.config.Check(importPath, c.positions, files, info); err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		for node := range ast.Preorder(file) {
			for _, target := range targetsOf(node) {
				if part, found := journaledPart(stepsTo(target, info)); found {
					writes = append(writes, fmt.Sprintf("%s: the write to %s changes model.%s", c.positions.Position(target.Pos()), types.ExprString(target), part))
				}
			}
		}
	}
	return writes
}

func targetsOf(node ast.Node) []ast.Expr {
	switch statement := node.(type) {
	case *ast.AssignStmt:
		return statement.Lhs
	case *ast.IncDecStmt:
		return []ast.Expr{statement.X}
	case *ast.RangeStmt:
		return []ast.Expr{statement.Key, statement.Value}
	}
	return nil
}

// step leads from a value to one of its fields, or from a pointer to all that it points to.
type step struct {
	from types.Type
	// suffix is the field with a dot before it. It is empty for *pointer.
	suffix string
}

// stepsTo returns the steps from a variable or a call to the target, also those through embedded fields.
func stepsTo(target ast.Expr, info *types.Info) []step {
	switch e := ast.Unparen(target).(type) {
	case *ast.IndexExpr:
		return stepsTo(e.X, info)
	case *ast.SliceExpr:
		return stepsTo(e.X, info)
	case *ast.StarExpr:
		return append(stepsTo(e.X, info), step{from: info.TypeOf(e.X)})
	case *ast.SelectorExpr:
		selection := info.Selections[e]
		if selection == nil { // a variable of another package
			return nil
		}
		steps := stepsTo(e.X, info)
		from := selection.Recv()
		for _, index := range selection.Index() {
			owner, _ := dereference(from)
			field := owner.Underlying().(*types.Struct).Field(index)
			steps = append(steps, step{from, "." + field.Name()})
			from = field.Type()
		}
		return steps
	}
	return nil
}

// journaledPart returns the last field of a journaled type that the steps go through.
func journaledPart(steps []step) (part string, found bool) {
	for _, s := range steps {
		owner, isPointer := dereference(s.from)
		named, isNamed := types.Unalias(owner).(*types.Named)
		if !isNamed || named.Obj().Pkg() == nil || named.Obj().Pkg().Path() != planModel {
			continue
		}
		switch name := named.Obj().Name(); {
		case name+s.suffix == "Placement.Budget", isPointer && slices.Contains(notJournaled, name):
			return "", false
		case slices.Contains(journaled, name):
			part = name + s.suffix
			found = true
		}
	}
	return part, found
}

func dereference(t types.Type) (element types.Type, isPointer bool) {
	if pointer, is := t.Underlying().(*types.Pointer); is {
		return pointer.Elem(), true
	}
	return t, false
}
