package architecture

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const modulePath = "github.com/drover-sh/drover"

// goPackage is the part of `go list -json` that the rules read.
type goPackage struct {
	ImportPath   string
	Name         string
	Dir          string
	Export       string
	GoFiles      []string
	Imports      []string
	TestImports  []string
	XTestImports []string
	Deps         []string
	// ImportMap has the packages whose import path differs from the one in the source, such as those that the standard library vendors.
	ImportMap map[string]string
}

const goPackageFields = "-json=ImportPath,Name,Dir,Export,GoFiles,Imports,TestImports,XTestImports,Deps,ImportMap"

// folder returns the path of a package in the module, and "" for the root.
func folder(importPath string) string {
	return strings.TrimPrefix(strings.TrimPrefix(importPath, modulePath), "/")
}

// importing returns a package that imports some folders of the module.
func importing(own string, folders ...string) goPackage {
	p := goPackage{ImportPath: modulePath + "/" + own}
	for _, f := range folders {
		p.Imports = append(p.Imports, modulePath+"/"+f)
	}
	return p
}

// checkOneFault expects one fault that contains want, or none if want is empty.
func checkOneFault(t *testing.T, got []string, want string) {
	t.Helper()
	if want == "" && len(got) > 0 {
		t.Errorf("got %q, want no fault", got)
	}
	if want != "" && (len(got) != 1 || !strings.Contains(got[0], want)) {
		t.Errorf("got %q, want one fault with %q", got, want)
	}
}

func within(path, dir string) bool { return path == dir || strings.HasPrefix(path, dir+"/") }

func anyWithin(path string, dirs []string) bool {
	for _, d := range dirs {
		if within(path, d) {
			return true
		}
	}
	return false
}

func list(t *testing.T, args ...string) []goPackage {
	t.Helper()
	out := run(t, repositoryRoot(t), nil, "go", append([]string{"list", goPackageFields}, args...)...)
	return decodePackages(t, out)
}

func decodePackages(t *testing.T, out []byte) []goPackage {
	t.Helper()
	var packages []goPackage
	for dec := json.NewDecoder(bytes.NewReader(out)); ; {
		var p goPackage
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			return packages
		} else if err != nil {
			t.Fatalf("reading go list: %v", err)
		}
		packages = append(packages, p)
	}
}

func repositoryRoot(t *testing.T) string {
	t.Helper()
	return filepath.Dir(strings.TrimSpace(string(run(t, ".", nil, "go", "env", "GOMOD"))))
}

func run(t *testing.T, dir string, env []string, name string, args ...string) []byte {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), env...)
	var stdout, stderr bytes.Buffer
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr
	if err := cmd.Run(); err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, stderr.String())
	}
	return stdout.Bytes()
}
