package adoption

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	_ "github.com/drover-sh/drover/controllers/sharded" // the edited programs import it
	"github.com/drover-sh/drover/internal/harness/controlplane"
)

// An edit replaces a text that must be in the file exactly once.
type edit struct{ file, old, new string }

// oneLine returns the change that docs/sharded-controller.md asks for, with its import.
func oneLine(file string) []edit {
	const imported = `ctrl "sigs.k8s.io/controller-runtime"`
	return []edit{
		{file, imported, imported + "\n\t" + `"github.com/drover-sh/drover/controllers/sharded"`},
		{file, "ctrl.NewManager(", "sharded.NewManager("},
	}
}

// upgradeValidator returns the edits for the webhook builder of controller-runtime, whose API changed in v0.23.
func upgradeValidator(file string) []edit {
	return []edit{
		{file, "NewWebhookManagedBy(mgr).\n\t\tFor(", "NewWebhookManagedBy(mgr, "},
		{file, "WithValidator(", "WithCustomValidator("},
	}
}

// upgradeWebhook is upgradeValidator for a webhook that also sets defaults.
func upgradeWebhook(file string) []edit {
	return append(upgradeValidator(file), edit{file, "WithDefaulter(", "WithCustomDefaulter("})
}

// A build is an upstream's source and its two programs.
type build struct{ source, unsharded, sharded string }

// build copies the upstream's source from the module cache, and builds it without and with sharding.
func (u upstream) build(t testing.TB) build {
	t.Helper()
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(root, "bin", "adoption", u.name)
	b := build{source: filepath.Join(dir, "source"), unsharded: filepath.Join(dir, "unsharded"), sharded: filepath.Join(dir, "sharded")}
	var module struct{ Dir string }
	if err := json.Unmarshal(goCommand(t, "mod", "download", "-json", u.module), &module); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(b.source); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(b.source, os.DirFS(module.Dir)); err != nil {
		t.Fatal(err)
	}
	// The program uses the dependencies of this module.
	for _, file := range []string{"go.mod", "go.sum"} {
		data, err := os.ReadFile(file)
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, file), data, 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	modfile := filepath.Join(dir, "go.mod")
	goCommand(t, "mod", "edit", "-replace="+u.module+"="+b.source, modfile)
	for _, program := range []struct {
		path  string
		edits []edit
	}{{b.unsharded, u.fixes}, {b.sharded, oneLine(filepath.Join(u.main, "main.go"))}} {
		for _, e := range program.edits {
			e.apply(t, b.source)
		}
		goCommand(t, "build", "-modfile="+modfile, "-buildvcs=false", "-ldflags=-s -w", "-o", program.path, u.module+u.main)
	}
	return b
}

func (e edit) apply(t testing.TB, dir string) {
	t.Helper()
	path := filepath.Join(dir, e.file)
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(string(text), e.old); n != 1 {
		t.Fatalf("%s has %q %d times, want once", path, e.old, n)
	}
	if err := os.WriteFile(path, []byte(strings.Replace(string(text), e.old, e.new, 1)), 0o644); err != nil {
		t.Fatal(err)
	}
}

func goCommand(t testing.TB, args ...string) []byte {
	t.Helper()
	out, err := output(t.Context(), nil, "go", args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// output runs a program and returns what it prints.
func output(ctx context.Context, in io.Reader, program string, args ...string) ([]byte, error) {
	var out, complaint bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdin = in
	cmd.Stdout = &out
	cmd.Stderr = &complaint
	if err := cmd.Run(); err != nil {
		return nil, fmt.Errorf("%s: %w\n%s", cmd, err, complaint.String())
	}
	return out.Bytes(), nil
}
