package architecture

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/module"
	"golang.org/x/mod/zip"
)

func TestGoModHasNoReplace(t *testing.T) {
	path := filepath.Join(repositoryRoot(t), "go.mod")
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	f, err := modfile.Parse(path, data, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range f.Replace {
		t.Errorf("go.mod replaces %s: builds of other modules ignore this, and use another version", r.Old.Path)
	}
}

// TestConsumerModuleBuilds publishes this work tree to a module proxy in a directory, and builds another module that requires it with `go get`.
// That module, testdata/consumer, calls what a user's own controller, provider, scheduler and queue call.
func TestConsumerModuleBuilds(t *testing.T) {
	root := repositoryRoot(t)
	// The module cache never replaces a version, so each run has its own version, and removes it at the end.
	version := fmt.Sprintf("v0.0.1-consumer.%d", time.Now().UnixNano())
	t.Cleanup(func() { forget(t, version) })
	proxy := t.TempDir()
	publish(t, root, proxy, version)

	dir := t.TempDir()
	add := func(name string) {
		if err := os.CopyFS(filepath.Join(dir, name), os.DirFS(filepath.Join("testdata/consumer", name))); err != nil {
			t.Fatal(err)
		}
	}
	write(t, filepath.Join(dir, "go.mod"), "module example.test/consumer\n\ngo 1.26.0\n")
	add("library")

	upstream := strings.TrimSpace(string(run(t, root, nil, "go", "env", "GOPROXY")))
	env := []string{
		"GOPROXY=file://" + proxy + "," + upstream,
		"GONOSUMDB=" + modulePath,
		"GOFLAGS=-mod=mod -modcacherw " + os.Getenv("GOFLAGS"), // with -trimpath, to use the build cache of make
		"GOWORK=off",
	}
	run(t, dir, env, "go", "get", modulePath+"@"+version)
	run(t, dir, env, "go", "mod", "tidy", "-e")

	data, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	f, err := modfile.Parse("go.mod", data, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, limit := len(f.Require), 80; got > limit {
		t.Errorf("testdata/consumer/library requires %d modules, want at most %d:\n%s", got, limit, data)
	}
	for _, r := range f.Require {
		if want := requiredVersion(t, "k8s.io/api"); r.Mod.Path == "k8s.io/api" && r.Mod.Version != want {
			t.Errorf("a consumer resolves k8s.io/api to %s, want %s", r.Mod.Version, want)
		}
	}

	// The version is part of the keys of the build cache. With a constant one for the downloaded files, only changed packages are compiled.
	downloaded := strings.TrimSpace(string(run(t, dir, env, "go", "list", "-m", "-f", "{{.Dir}}", modulePath)))
	run(t, dir, env, "go", "mod", "edit", "-require", modulePath+"@v0.0.1", "-replace", modulePath+"="+downloaded)
	add("others") // the build adds the modules that the scheduler and the queue need
	run(t, dir, env, "go", "build", "-gcflags="+modulePath+"/...=-N -l -dwarf=false", "./...")
}

// requiredVersion returns the version of a module in go.mod.
func requiredVersion(t *testing.T, module string) string {
	t.Helper()
	return strings.TrimSpace(string(run(t, repositoryRoot(t), nil, "go", "list", "-m", "-f", "{{.Version}}", module)))
}

// publish writes the module in dir, as version, to a directory for GOPROXY.
func publish(t *testing.T, dir, proxy, version string) {
	t.Helper()
	at := filepath.Join(proxy, filepath.FromSlash(modulePath), "@v")
	if err := os.MkdirAll(at, 0o755); err != nil {
		t.Fatal(err)
	}
	gomod, err := os.ReadFile(filepath.Join(dir, "go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(at, "list"), version+"\n")
	write(t, filepath.Join(at, version+".info"), fmt.Sprintf(`{"Version":%q}`, version))
	write(t, filepath.Join(at, version+".mod"), string(gomod))
	out, err := os.Create(filepath.Join(at, version+".zip"))
	if err != nil {
		t.Fatal(err)
	}
	// Only files that git tracks, without local binaries. zip.Create leaves out nested modules.
	var files []zip.File
	for _, name := range strings.Split(strings.TrimSpace(string(run(t, dir, nil, "git", "ls-files"))), "\n") {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			files = append(files, treeFile{root: dir, name: name})
		}
	}
	if err := zip.Create(out, module.Version{Path: modulePath, Version: version}, files); err != nil {
		t.Fatalf("packing the module: %v", err)
	}
	if err := out.Close(); err != nil {
		t.Fatal(err)
	}
}

// forget removes version from the module cache.
func forget(t *testing.T, version string) {
	cache := strings.TrimSpace(string(run(t, ".", nil, "go", "env", "GOMODCACHE")))
	downloads, err := filepath.Glob(filepath.Join(cache, "cache/download", modulePath, "@v", version+".*"))
	if err != nil {
		t.Error(err)
	}
	for _, path := range append(downloads, filepath.Join(cache, modulePath+"@"+version)) {
		if err := os.RemoveAll(path); err != nil {
			t.Errorf("cleaning the module cache: %v", err)
		}
	}
}

// treeFile implements zip.File for a file of the work tree.
type treeFile struct{ root, name string }

func (f treeFile) Path() string                 { return f.name }
func (f treeFile) Lstat() (os.FileInfo, error)  { return os.Lstat(filepath.Join(f.root, f.name)) }
func (f treeFile) Open() (io.ReadCloser, error) { return os.Open(filepath.Join(f.root, f.name)) }

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}
