package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"golang.org/x/tools/go/packages"
	"sigs.k8s.io/yaml"
)

const modulePath = "github.com/drover-sh/drover"

// tree is one version of the repository.
type tree struct {
	dir    string
	commit string // empty for the work tree
	// load reads the Go packages once.
	load func() (map[string]*packages.Package, error)
}

func newTree(dir, commit string) *tree {
	return &tree{dir: dir, commit: commit, load: sync.OnceValues(func() (map[string]*packages.Package, error) { return load(dir) })}
}

// packages returns the packages of the root module, by their path in it.
func (t *tree) packages() (map[string]*packages.Package, error) { return t.load() }

// buildFlags make the result of a build independent of its directory, so that both trees use the same entries of the build cache.
var buildFlags = []string{"-trimpath", "-buildvcs=false"}

func load(dir string) (map[string]*packages.Package, error) {
	list, err := packages.Load(&packages.Config{
		Dir: dir, BuildFlags: buildFlags,
		Mode: packages.NeedName | packages.NeedImports | packages.NeedTypes | packages.NeedSyntax | packages.NeedTypesInfo,
	}, "./...")
	if err != nil {
		return nil, fmt.Errorf("loading the Go packages: %w", err)
	}
	byPath := map[string]*packages.Package{}
	for _, p := range list {
		if len(p.Errors) > 0 {
			return nil, fmt.Errorf("package %s does not compile: %w", p.PkgPath, p.Errors[0])
		}
		if path, _ := inModule(p.PkgPath); len(p.Syntax) > 0 {
			byPath[path] = p
		}
	}
	return byPath, nil
}

// inModule returns the path of a package relative to the module, if it is in it.
func inModule(importPath string) (string, bool) {
	if importPath == modulePath {
		return ".", true
	}
	return strings.CutPrefix(importPath, modulePath+"/")
}

func isInternal(path string) bool { return slices.Contains(strings.Split(path, "/"), "internal") }

// forDevelopers tells whether a package only serves the development of Drover.
func forDevelopers(path string) bool {
	first, _, _ := strings.Cut(path, "/")
	return first == "hack" || first == "test" || first == "bench"
}

// output runs a command in dir. It returns the standard output also if the command fails.
func output(dir, name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	out, err := cmd.Output()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
		err = fmt.Errorf("%s %s: %w: %s", filepath.Base(name), args[0], err, strings.TrimSpace(string(exit.Stderr)))
	}
	return string(out), err
}

func readYAML(path string, into any) error {
	data, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if err := yaml.Unmarshal(data, into); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}
