package main

import (
	"maps"
	"path"
	"slices"
	"strings"
)

// packages has the Go packages by their directories.
type packages map[string]*goPackage

// goPackage keeps the tests apart, as their inputs do not affect the packages that import this one.
type goPackage struct{ code, tests inputs }

// inputs are what some Go files depend on.
type inputs struct {
	// packages are imported, or started as programs.
	packages []string
	// paths are files, or directories with all that they contain. They need not exist.
	paths []string
}

func (in inputs) with(more inputs) inputs {
	return inputs{packages: slices.Concat(in.packages, more.packages), paths: slices.Concat(in.paths, more.paths)}
}

// reasons says for each affected package how a change reaches it, as in "cmd/autoscaler <- internal/plan <- internal/plan/merge.go".
type reasons map[string]string

// affectedBy returns the packages whose tests depend on one of the files.
func (all packages) affectedBy(changed []string) reasons {
	if i := slices.IndexFunc(changed, all.affectsAll); i >= 0 {
		return all.each(changed[i] + ", which can affect all packages")
	}
	code := all.changedCode(changed)
	affected := reasons{}
	for _, file := range changed {
		if dir, owned := all.ownerOf(file); owned {
			affected[dir] = file
		}
	}
	for dir, p := range all {
		if reason, reached := code[dir]; reached {
			affected[dir] = reason
		} else if reason, reached := p.tests.reachedBy(changed, code); reached {
			affected[dir] = reason
		} else if slices.Contains(alwaysAffected, dir) {
			affected[dir] = "its tests read the whole repository"
		}
	}
	return affected
}

// changedCode returns the packages that depend on one of the files without their tests. It includes deleted packages.
func (all packages) changedCode(changed []string) reasons {
	code := reasons{}
	for _, file := range changed {
		if isSource(file) && !isTest(file) {
			code[path.Dir(file)] = file
		}
	}
	for {
		next := reasons{}
		for dir, p := range all {
			if _, known := code[dir]; known {
				continue
			}
			if reason, reached := p.code.reachedBy(changed, code); reached {
				next[dir] = reason
			}
		}
		if len(next) == 0 {
			return code
		}
		maps.Copy(code, next)
	}
}

func (in inputs) reachedBy(changed []string, code reasons) (reason string, reached bool) {
	for _, file := range changed {
		if within(file, in.paths) {
			return file, true
		}
	}
	for _, dir := range in.packages {
		if reason, reached := code[dir]; reached {
			return dir + " <- " + reason, true
		}
	}
	return "", false
}

// affectsAll reports whether the users of a file are unknown, as those of the Makefile are.
func (all packages) affectsAll(file string) bool {
	if isSource(file) || path.Ext(file) == ".md" || within(file, outsideBuilds) {
		return false
	}
	for _, in := range declared {
		if within(file, in.paths) {
			return false
		}
	}
	_, owned := all.ownerOf(file)
	return !owned
}

// ownerOf returns the nearest package that contains a file.
func (all packages) ownerOf(file string) (dir string, owned bool) {
	for dir = path.Dir(file); dir != "."; dir = path.Dir(dir) {
		if all[dir] != nil {
			return dir, true
		}
	}
	return "", false
}

func (all packages) each(reason string) reasons {
	affected := reasons{}
	for dir := range all {
		affected[dir] = reason
	}
	return affected
}

func within(file string, paths []string) bool {
	return slices.ContainsFunc(paths, func(p string) bool {
		rest, found := strings.CutPrefix(file, p)
		return found && (rest == "" || rest[0] == '/')
	})
}
