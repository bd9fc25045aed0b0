package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"maps"

	"golang.org/x/tools/go/packages"
	"golang.org/x/tools/go/types/typeutil"
)

// source tells where the variables of a tree get their values.
type source struct {
	files *token.FileSet
	info  *types.Info
	// assigned has all expressions that are assigned to a variable or to a part of it; nil for one that is not known.
	assigned   map[types.Object][]ast.Expr
	ranged     map[types.Object]ast.Expr // the list of a loop's variable
	parameters map[types.Object]parameter
	results    map[types.Object]ast.Expr // of functions that only return an expression
	calls      map[types.Object][]*ast.CallExpr
}

type parameter struct {
	function types.Object // a function, or the variable of a function literal
	index    int
	variadic bool
}

func newSource(all map[string]*packages.Package) *source {
	s := &source{
		info:     &types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}},
		assigned: map[types.Object][]ast.Expr{}, ranged: map[types.Object]ast.Expr{}, parameters: map[types.Object]parameter{},
		results: map[types.Object]ast.Expr{}, calls: map[types.Object][]*ast.CallExpr{},
	}
	for path, p := range all {
		if forDevelopers(path) {
			continue
		}
		s.files = p.Fset
		maps.Copy(s.info.Types, p.TypesInfo.Types)
		maps.Copy(s.info.Defs, p.TypesInfo.Defs)
		maps.Copy(s.info.Uses, p.TypesInfo.Uses)
		for _, file := range p.Syntax {
			for node := range ast.Preorder(file) {
				s.add(node)
			}
		}
	}
	return s
}

func (s *source) add(node ast.Node) {
	switch n := node.(type) {
	case *ast.CallExpr:
		callee := typeutil.Callee(s.info, n)
		s.calls[callee] = append(s.calls[callee], n)
	case *ast.FuncDecl:
		s.addFunction(s.info.Defs[n.Name], n.Type, n.Body)
	case *ast.ValueSpec:
		for i, name := range n.Names {
			s.assign(name, n.Values, i, len(n.Values) == len(n.Names))
		}
	case *ast.AssignStmt:
		for i, target := range n.Lhs {
			s.assign(target, n.Rhs, i, len(n.Lhs) == len(n.Rhs) && n.Tok == token.DEFINE)
		}
	case *ast.RangeStmt:
		if name, ok := n.Value.(*ast.Ident); ok {
			s.ranged[s.info.ObjectOf(name)] = n.X
		}
	}
}

// assign records an assignment. If declares is set, values[i] is the first value of the variable.
func (s *source) assign(target ast.Expr, values []ast.Expr, i int, declares bool) {
	switch target := target.(type) {
	case *ast.SelectorExpr:
		s.assign(target.X, nil, 0, false)
	case *ast.IndexExpr:
		s.assign(target.X, nil, 0, false)
	case *ast.Ident:
		variable := s.info.ObjectOf(target)
		var value ast.Expr
		if declares {
			value = values[i]
		}
		s.assigned[variable] = append(s.assigned[variable], value)
		if literal, ok := value.(*ast.FuncLit); ok {
			s.addFunction(variable, literal.Type, literal.Body)
		}
	}
}

func (s *source) addFunction(function types.Object, signature *ast.FuncType, body *ast.BlockStmt) {
	index := 0
	for _, field := range signature.Params.List {
		_, variadic := field.Type.(*ast.Ellipsis)
		for _, name := range field.Names {
			s.parameters[s.info.Defs[name]] = parameter{function, index, variadic}
			index++
		}
	}
	if body != nil && len(body.List) == 1 {
		if r, ok := body.List[0].(*ast.ReturnStmt); ok && len(r.Results) == 1 {
			s.results[function] = r.Results[0]
		}
	}
}
