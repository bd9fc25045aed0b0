package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// advice says how to mend a finding.
type advice string

const (
	stepInHeader  advice = "move the statement in front of the if or switch"
	severalValues advice = "give each variable its own statement"
	andWithinOr   advice = "put parentheses around && within ||, or name the parts"
)

type finding struct {
	position token.Position
	advice   advice
}

// checker collects the findings of one file.
type checker struct {
	positions *token.FileSet
	isTest    bool
	// exempt has the assignments in headers that may set several variables.
	exempt   map[ast.Stmt]bool
	findings []finding
}

func checkFile(name string, source []byte) ([]finding, error) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, name, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	if ast.IsGenerated(file) {
		return nil, nil
	}
	c := checker{positions: positions, isTest: strings.HasSuffix(name, "_test.go"), exempt: map[ast.Stmt]bool{}}
	for node := range ast.Preorder(file) {
		c.check(node)
	}
	return c.findings, nil
}

func (c *checker) check(node ast.Node) {
	switch n := node.(type) {
	case *ast.IfStmt:
		c.checkHeader(n.Init, n.Cond)
	case *ast.SwitchStmt:
		c.checkHeader(n.Init, n.Body)
	case *ast.ForStmt:
		// The header of a loop has room for only one statement before the condition, and one after it.
		c.exempt[n.Init] = true
		c.exempt[n.Post] = true
	case *ast.AssignStmt:
		if len(n.Rhs) > 1 && !c.exempt[n] && !isPairOfLiterals(n.Rhs) && !isSwap(n) {
			c.report(n, severalValues)
		}
	case *ast.ValueSpec:
		if len(n.Values) > 1 && !isPairOfLiterals(n.Values) {
			c.report(n, severalValues)
		}
	case *ast.BinaryExpr:
		if n.Op == token.LOR && (isAnd(n.X) || isAnd(n.Y)) {
			c.report(n, andWithinOr)
		}
	}
}

// checkHeader checks the statement before the semicolon of an if or a switch. It may declare a variable, or set err or ok for the condition.
func (c *checker) checkHeader(statement ast.Stmt, condition ast.Node) {
	if statement == nil {
		return
	}
	assignment, isAssignment := statement.(*ast.AssignStmt)
	switch {
	case !isAssignment:
		c.report(statement, stepInHeader)
	case assignment.Tok == token.DEFINE:
		c.exempt[statement] = c.isTest // as in `if got, want := f(), 1; got != want`
	case !setsStatusFor(assignment, condition):
		c.report(statement, stepInHeader)
	}
}

func (c *checker) report(node ast.Node, a advice) {
	c.findings = append(c.findings, finding{position: c.positions.Position(node.Pos()), advice: a})
}

// setsStatusFor reports whether an assignment sets err or ok, and the condition reads that variable.
func setsStatusFor(assignment *ast.AssignStmt, condition ast.Node) bool {
	return slices.ContainsFunc(assignment.Lhs, func(target ast.Expr) bool {
		name := types.ExprString(target)
		return (name == "err" || name == "ok") && contains(condition, target)
	})
}

// isPairOfLiterals is true for the values of `first, last := 0, 0`.
func isPairOfLiterals(values []ast.Expr) bool {
	return len(values) == 2 && isLiteral(values[0]) && isLiteral(values[1])
}

func isLiteral(value ast.Expr) bool {
	_, ok := value.(*ast.BasicLit)
	return ok
}

// isSwap reports whether each of two variables is computed from the other, as in `a, b = b, a%b`. Separate statements would need a third.
func isSwap(assignment *ast.AssignStmt) bool {
	targets := assignment.Lhs
	values := assignment.Rhs
	return assignment.Tok == token.ASSIGN && len(values) == 2 && contains(values[0], targets[1]) && contains(values[1], targets[0])
}

func isAnd(e ast.Expr) bool {
	binary, ok := e.(*ast.BinaryExpr)
	return ok && binary.Op == token.LAND
}

// contains reports whether a part of the tree has the same text as an expression.
func contains(tree ast.Node, wanted ast.Expr) bool {
	text := types.ExprString(wanted)
	for node := range ast.Preorder(tree) {
		if e, ok := node.(ast.Expr); ok && types.ExprString(e) == text {
			return true
		}
	}
	return false
}
