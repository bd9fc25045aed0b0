package docs

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/drover-sh/drover/internal/harness/controlplane"
)

// TestEveryProgramPrintsItsVersion runs the programs that `make binaries` has built.
func TestEveryProgramPrintsItsVersion(t *testing.T) {
	root, _ := pagesOf(t)
	page, err := os.ReadFile(filepath.Join(root, "docs/install.md"))
	if err != nil {
		t.Fatal(err)
	}
	kubernetes := regexp.MustCompile(`\| Kubernetes \| ([\d.]+) \|`).FindSubmatch(page)
	if kubernetes == nil {
		t.Fatal("docs/install.md has no version of Kubernetes")
	}
	commit := `[0-9a-f]{40,}(-dirty)?`
	if _, err := os.Stat(filepath.Join(root, ".git")); err != nil {
		commit = "unknown"
	}
	want := regexp.MustCompile(`^[a-z -]+ version (devel|v\S+), commit ` + commit + `, Kubernetes v` + regexp.QuoteMeta(string(kubernetes[1])) + `\n$`)

	commands, err := os.ReadDir(filepath.Join(root, "cmd"))
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, command := range commands {
		names = append(names, command.Name())
	}
	for _, name := range names {
		path, err := controlplane.Program("drover-" + name)
		if errors.Is(err, os.ErrNotExist) {
			path, err = controlplane.Program(name)
		}
		if err != nil {
			t.Fatal(err)
		}
		if out, err := exec.CommandContext(t.Context(), path, "--version").Output(); err != nil || !want.Match(out) {
			t.Errorf("%s --version: %q, %v, want %s", path, out, err, want)
		}
	}
}

// Users copy the sample, so it prints the version of its own module.
func TestTheSamplePrintsAVersion(t *testing.T) {
	path, err := controlplane.Program("parentchild")
	if err != nil {
		t.Fatal(err)
	}
	want := regexp.MustCompile(`^parentchild version (\(devel\)|v\S+)\n$`)
	if out, err := exec.CommandContext(t.Context(), path, "--version").Output(); err != nil || !want.Match(out) {
		t.Errorf("%s --version: %q, %v, want %s", path, out, err, want)
	}
}
