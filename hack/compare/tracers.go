package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
)

// A tracer is a test program that simulates inputs. The work tree's version of its files is compiled into both commits.
type tracer struct {
	// folder is the package, and files are patterns for its files. Its other tests are left out.
	folder string
	files  []string
}

const (
	simulatePackage = "internal/simulate"
	// sharedFiles are part of each tracer.
	sharedFiles = "internal/harness/traces/*.go"
)

var (
	autoscalerTracer = &tracer{folder: simulatePackage, files: []string{"trace_test.go"}}
	kueueTracer      = &tracer{folder: "internal/kueue/simulation", files: []string{"*.go"}}
	dispatcherTracer = &tracer{folder: "internal/kueue/dispatch", files: []string{"trace_test.go", "simulation_test.go", "helpers_test.go"}}

	tracers = []*tracer{autoscalerTracer, kueueTracer, dispatcherTracer}
)

// pathsIn returns the tracer's files, relative to the root of a work tree.
func (t *tracer) pathsIn(root string) []string {
	paths, _ := fs.Glob(os.DirFS(root), sharedFiles) // only a malformed pattern fails
	for _, pattern := range t.files {
		own, _ := fs.Glob(os.DirFS(root), t.folder+"/"+pattern)
		paths = append(paths, own...)
	}
	return paths
}

// versionIn returns a hash of all that the tracer's results depend on, except for the commit.
func (t *tracer) versionIn(root string) (string, error) {
	texts := []string{runtime.Version(), runtime.GOARCH}
	for _, path := range t.pathsIn(root) {
		data, err := os.ReadFile(filepath.Join(root, path))
		if err != nil {
			return "", err
		}
		texts = append(texts, string(data))
	}
	return hash(texts...), nil
}

// randomLoads returns the inputs for the parts that work with Kueue. Their tracers make a load of each kind and seed.
func randomLoads(seeds int) (inputs []input) {
	for _, kind := range []string{"check", "class", "quota", "dispatcher"} {
		for seed := range seeds {
			in := input{name: fmt.Sprintf("kueue/%s-%04d", kind, seed), text: fmt.Sprintf(`{"kind": %q, "seed": %d}`, kind, seed), tracer: kueueTracer}
			if kind == "dispatcher" {
				in.tracer = dispatcherTracer
			}
			inputs = append(inputs, in)
		}
	}
	return inputs
}
