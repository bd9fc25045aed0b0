package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"strconv"
	"strings"
)

const modulePrefix = "github.com/drover-sh/drover/"

func isSource(file string) bool {
	return path.Ext(file) == ".go" && !strings.Contains(file, "/testdata/")
}

func isTest(file string) bool { return strings.HasSuffix(file, "_test.go") }

// add adds the inputs of a Go file to its package.
func (all packages) add(file string, source []byte) error {
	syntax, err := parser.ParseFile(token.NewFileSet(), file, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	dir := path.Dir(file)
	if all[dir] == nil {
		all[dir] = &goPackage{code: declared[dir].with(inputs{paths: moduleFiles(dir)})}
	}
	p := all[dir]
	if isTest(file) {
		p.tests = p.tests.with(inputsOf(dir, syntax))
	} else {
		p.code = p.code.with(inputsOf(dir, syntax))
	}
	return nil
}

// moduleFiles returns the places of go.mod and go.sum if dir belongs to a nested module.
func moduleFiles(dir string) (files []string) {
	for ; dir != "."; dir = path.Dir(dir) {
		files = append(files, dir+"/go.mod", dir+"/go.sum")
	}
	return files
}

func inputsOf(dir string, syntax *ast.File) (in inputs) {
	for _, spec := range syntax.Imports {
		name, _ := stringOf(spec.Path)
		if imported, own := strings.CutPrefix(name, modulePrefix); own {
			in.packages = append(in.packages, imported)
		}
	}
	for _, pattern := range embedded(syntax) {
		in.paths = append(in.paths, path.Join(dir, fixedPart(pattern)))
	}
	for _, name := range namedPaths(syntax) {
		in.paths = append(in.paths, resolve(dir, fixedPart(name)))
	}
	return in
}

// resolve takes a path as relative to the package if it begins with "../", and otherwise to the root. Files within the package affect its
// tests in any case.
func resolve(dir, name string) string {
	if strings.HasPrefix(name, "../") {
		return path.Join(dir, name)
	}
	return path.Join(".", name)
}

// fixedPart returns the directories before the first wildcard or verb of fmt, or all of a path that has none.
func fixedPart(pattern string) string {
	i := strings.IndexAny(pattern, "*?[%")
	if i < 0 {
		return pattern
	}
	dirs, _ := path.Split(pattern[:i])
	return dirs
}

// embedded returns the patterns of go:embed directives.
func embedded(syntax *ast.File) (patterns []string) {
	for _, group := range syntax.Comments {
		for _, comment := range group.List {
			list, embeds := strings.CutPrefix(comment.Text, "//go:embed ")
			if !embeds {
				continue
			}
			for _, pattern := range strings.Fields(list) {
				patterns = append(patterns, strings.TrimPrefix(strings.Trim(pattern, "\"`"), "all:"))
			}
		}
	}
	return patterns
}

// namedPaths returns the strings that may be paths: those with a slash or a dot, and those that are given to filepath.Join.
func namedPaths(syntax *ast.File) (names []string) {
	for node := range ast.Preorder(syntax) {
		if text, is := stringOf(node); is && strings.ContainsAny(strings.TrimPrefix(text, "/"), "/.") {
			names = append(names, text)
		}
		if args, is := callOf(node, "filepath", "Join"); is {
			names = append(names, joinStrings(args))
		}
	}
	return names
}

// joinStrings joins the first run of string literals: "hack/kind" for (root, "hack", "kind", script).
func joinStrings(args []ast.Expr) string {
	var parts []string
	for _, arg := range args {
		if text, is := stringOf(arg); is {
			parts = append(parts, text)
		} else if len(parts) > 0 {
			break
		}
	}
	return path.Join(parts...)
}

func stringOf(node ast.Node) (text string, is bool) {
	literal, is := node.(*ast.BasicLit)
	if !is || literal.Kind != token.STRING {
		return "", false
	}
	text, err := strconv.Unquote(literal.Value)
	return text, err == nil
}

// callOf returns the arguments if the node is a call of pkg.function.
func callOf(node ast.Node, pkg, function string) (args []ast.Expr, is bool) {
	call, is := node.(*ast.CallExpr)
	if !is {
		return nil, false
	}
	return call.Args, types.ExprString(call.Fun) == pkg+"."+function
}
