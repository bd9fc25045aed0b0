package architecture

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

// ownModule is the module of a user who copies programs.
const ownModule = "example.com/own"

// ownPlugin is the package that the scheduler in the docs imports.
const ownPlugin = `package myplugin

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/kube-scheduler/framework"
)

const Name = "MyPlugin"

type plugin struct{}

func (plugin) Name() string { return Name }

func New(context.Context, runtime.Object, framework.Handle) (framework.Plugin, error) { return plugin{}, nil }
`

// The examples are copied with their subpackages and tests.
func TestProgramsThatUsersCopyCompileInAnotherModule(t *testing.T) {
	root := repositoryRoot(t)
	own := t.TempDir()
	add := func(name, content string) {
		if err := os.MkdirAll(filepath.Join(own, path.Dir(name)), 0o755); err != nil {
			t.Fatal(err)
		}
		write(t, filepath.Join(own, name), content)
	}
	for _, name := range goFilesBelow(t, root, "examples") {
		add(name, strings.ReplaceAll(textOf(t, root, name), modulePath+"/examples/", ownModule+"/examples/"))
	}
	add("scheduler/main.go", textOf(t, root, "cmd/scheduler/main.go"))
	add("withplugin/main.go", programIn(t, root, "docs/configuration.md"))
	add("myplugin/plugin.go", ownPlugin)

	// Drover's requirements keep the versions of all modules, so their packages are in the build cache.
	add("go.mod", textOf(t, root, "go.mod"))
	add("go.sum", textOf(t, root, "go.sum"))
	env := []string{"GOWORK=off"}
	run(t, own, env, "go", "mod", "edit", "-module", ownModule, "-require", modulePath+"@v0.0.0", "-replace", modulePath+"="+root)
	// With -export, go list compiles the packages and their tests. Unlike go build, it links no program.
	compiled := string(run(t, own, env, "go", "list", "-export", "-test", "-f", "{{if .Export}}{{.ImportPath}}{{end}}", "./..."))
	for _, program := range []string{"scheduler", "withplugin", "examples/parentchild", "examples/provider", "examples/provider.test"} {
		if !strings.Contains(compiled, ownModule+"/"+program+"\n") {
			t.Errorf("%s is not among the compiled packages:\n%s", program, compiled)
		}
	}
}

// goFilesBelow returns paths that are relative to root.
func goFilesBelow(t *testing.T, root, dir string) (names []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(root), dir, func(name string, _ fs.DirEntry, err error) error {
		if path.Ext(name) == ".go" {
			names = append(names, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// programIn returns the first block of a page that is a main package.
func programIn(t *testing.T, root, page string) string {
	t.Helper()
	const start = "package main\n"
	_, rest, found := strings.Cut(textOf(t, root, page), "```go\n"+start)
	if !found {
		t.Fatalf("%s shows no program", page)
	}
	body, _, _ := strings.Cut(rest, "```")
	return start + body
}

func textOf(t *testing.T, root, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(root, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}
