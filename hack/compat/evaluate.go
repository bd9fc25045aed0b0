package main

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"maps"
	"slices"

	"golang.org/x/tools/go/types/typeutil"
)

// bindings choose one call of a function, or one element for the variable of a loop.
type bindings map[types.Object]ast.Expr

// evaluation computes strings and lists of strings from the source. A nil expression stands for the zero value. The results are valid only
// if the evaluation is complete afterwards.
type evaluation struct {
	*source
	bound bindings
	steps int

	unknown ast.Expr     // an expression that it cannot compute
	unbound types.Object // needs a binding, which is one of choices
	choices []ast.Expr
}

// maxSteps ends the evaluation of a recursive function.
const maxSteps = 1000

func (e *evaluation) complete() bool { return e.unknown == nil && e.unbound == nil }

// each calls evaluate again for each caller of a function whose parameter it has needed, and for each element of such a loop.
func (s *source) each(bound bindings, evaluate func(*evaluation)) error {
	e := &evaluation{source: s, bound: maps.Clone(bound)}
	evaluate(e)
	if e.unknown != nil {
		return fmt.Errorf("%s: %s", s.files.Position(e.unknown.Pos()), types.ExprString(e.unknown))
	}
	for _, choice := range e.choices {
		more := maps.Clone(bound)
		more[e.unbound] = choice
		if err := s.each(more, evaluate); err != nil {
			return err
		}
	}
	return nil
}

func (e *evaluation) fail(x ast.Expr) {
	if x != nil && e.complete() {
		e.unknown = x
	}
}

func (e *evaluation) need(object types.Object, choices []ast.Expr) {
	if e.complete() {
		e.unbound = object
		e.choices = choices
	}
}

// resolve follows variables, parameters, fields and simple functions to the expression that computes the value.
func (e *evaluation) resolve(x ast.Expr) ast.Expr {
	e.steps++
	if e.steps > maxSteps {
		e.fail(x)
	}
	if x == nil || !e.complete() || e.info.Types[x].IsNil() {
		return nil
	}
	if e.info.Types[x].Value != nil {
		return x
	}
	switch x := x.(type) {
	case *ast.ParenExpr:
		return e.resolve(x.X)
	case *ast.UnaryExpr:
		if x.Op == token.AND {
			return e.resolve(x.X)
		}
	case *ast.Ident:
		return e.resolve(e.variable(x))
	case *ast.SelectorExpr:
		if v, ok := e.info.Uses[x.Sel].(*types.Var); ok && v.IsField() {
			return e.resolve(e.field(x.X, v.Name()))
		}
		return e.resolve(x.Sel)
	case *ast.CallExpr:
		if e.info.Types[x.Fun].IsType() {
			return e.resolve(x.Args[0])
		}
		if callee := typeutil.Callee(e.info, x); e.results[callee] != nil {
			e.bound[callee] = x
			return e.resolve(e.results[callee])
		}
	}
	return x
}

func (e *evaluation) variable(name *ast.Ident) ast.Expr {
	v := e.info.Uses[name]
	p, isParameter := e.parameters[v]
	switch values := e.assigned[v]; {
	case len(values) == 1 && values[0] != nil && !isParameter:
		return values[0]
	case len(values) == 0 && isParameter:
		return e.argument(p)
	case len(values) == 0 && e.ranged[v] != nil:
		if e.bound[v] == nil {
			e.need(v, e.elements(e.ranged[v]))
		}
		return e.bound[v]
	}
	e.fail(name)
	return nil
}

func (e *evaluation) argument(p parameter) ast.Expr {
	call, ok := e.bound[p.function].(*ast.CallExpr)
	switch {
	case !ok:
		var calls []ast.Expr
		for _, call := range e.calls[p.function] {
			calls = append(calls, call)
		}
		e.need(p.function, calls)
	case p.variadic && !call.Ellipsis.IsValid() && p.index <= len(call.Args):
		return &ast.CompositeLit{Lbrace: call.Lparen, Elts: call.Args[p.index:]}
	case p.index < len(call.Args):
		return call.Args[p.index]
	default:
		e.fail(call)
	}
	return nil
}

// field returns the expression of a field in a struct.
func (e *evaluation) field(x ast.Expr, name string) ast.Expr {
	x = e.resolve(x)
	literal, ok := x.(*ast.CompositeLit)
	if !ok {
		e.fail(x)
		return nil
	}
	fields, _ := pointee(e.info.TypeOf(literal)).Underlying().(*types.Struct)
	for i, element := range literal.Elts {
		if pair, ok := element.(*ast.KeyValueExpr); ok && types.ExprString(pair.Key) == name {
			return pair.Value
		} else if !ok && fields.Field(i).Name() == name {
			return element
		}
	}
	return nil
}

// elements returns the expressions in a slice or a map.
func (e *evaluation) elements(x ast.Expr) []ast.Expr {
	switch x := e.resolve(x).(type) {
	case *ast.CompositeLit:
		return x.Elts
	case *ast.CallExpr:
		if types.ExprString(x.Fun) != "append" {
			e.fail(x)
			return nil
		}
		first := e.elements(x.Args[0])
		rest := x.Args[1:]
		if x.Ellipsis.IsValid() {
			rest = e.elements(x.Args[1])
		}
		return slices.Concat(first, rest)
	default:
		e.fail(x)
		return nil
	}
}

func (e *evaluation) texts(x ast.Expr) (texts []string) {
	for _, element := range e.elements(x) {
		texts = append(texts, e.text(element))
	}
	return texts
}

// keys returns the keys of a map.
func (e *evaluation) keys(x ast.Expr) (keys []string) {
	for _, element := range e.elements(x) {
		if pair, ok := element.(*ast.KeyValueExpr); ok {
			keys = append(keys, e.text(pair.Key))
		}
	}
	return keys
}

func (e *evaluation) text(x ast.Expr) string {
	x = e.resolve(x)
	if value := e.info.Types[x].Value; value != nil && value.Kind() == constant.String {
		return constant.StringVal(value)
	}
	switch x := x.(type) {
	case *ast.BinaryExpr:
		return e.text(x.X) + e.text(x.Y)
	case *ast.CallExpr:
		switch callee := typeutil.StaticCallee(e.info, x); {
		case callee == nil:
		case callee.Name() == "BuildFQName":
			return e.fullName(x.Args...)
		case callee.FullName() == "fmt.Sprintf":
			var args []any
			for _, arg := range x.Args[1:] {
				args = append(args, e.text(arg))
			}
			return fmt.Sprintf(e.text(x.Args[0]), args...)
		}
	}
	e.fail(x)
	return ""
}
