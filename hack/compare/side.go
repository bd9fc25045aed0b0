package main

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"
)

const (
	simulatePackage = "autoscaler/simulate"
	tracerFile      = simulatePackage + "/trace_test.go"
	// workTree is the name of the side that is no commit. No name of a commit has a space.
	workTree = "work tree"
)

// trace is the result of one simulation, as tracerFile prints it.
type trace struct {
	Lines []string
	// Invalid is set if the simulator refuses the scenario.
	Invalid bool
	CPU     time.Duration

	// crashed is set if the simulator has ended or has timed out. Lines then says how.
	crashed bool
	cached  bool
}

// side is a commit or the work tree.
type side struct {
	name string
	// cache is the directory with its traces. The work tree has none.
	cache string
	// program builds the simulator when it is first needed, and returns its path.
	program func() (string, error)
}

func newSide(ctx context.Context, o options, commit, scratch string) (*side, error) {
	root, err := filepath.Abs(o.repository)
	if err != nil {
		return nil, err
	}
	tracerPath := filepath.Join(root, tracerFile)
	tracer, err := os.ReadFile(tracerPath)
	if err != nil {
		return nil, err
	}
	s := &side{name: commit}
	if commit != workTree {
		id, err := output(command(ctx, root, "git", "rev-parse", "--verify", "--end-of-options", commit+"^{commit}"))
		if err != nil {
			return nil, fmt.Errorf("%q is no commit: %w", commit, err)
		}
		commit = strings.TrimSpace(id)
		s.cache = filepath.Join(o.cache, commit+"-"+hash(string(tracer), runtime.Version(), runtime.GOARCH))
	}
	s.program = sync.OnceValues(func() (string, error) {
		fmt.Fprintln(os.Stderr, "building the simulator:", s.name)
		source := root
		if err := os.MkdirAll(scratch, 0o750); err != nil {
			return "", err
		}
		if commit != workTree {
			source = filepath.Join(scratch, "source")
			if err := export(ctx, root, commit, source); err != nil {
				return "", err
			}
		}
		return build(ctx, source, tracerPath, scratch)
	})
	return s, nil
}

// export writes the files of a commit to a new directory.
func export(ctx context.Context, root, commit, dir string) error {
	if err := os.Mkdir(dir, 0o750); err != nil {
		return err
	}
	if _, err := output(command(ctx, root, "git", "archive", "-o", dir+".tar", commit)); err != nil {
		return err
	}
	_, err := output(command(ctx, dir, "tar", "-xf", dir+".tar"))
	return err
}

// build compiles the simulator in source, with the tracer as its only test file.
func build(ctx context.Context, source, tracer, scratch string) (program string, err error) {
	// The go command matches an overlay with the real paths of files.
	if source, err = filepath.EvalSymlinks(source); err != nil {
		return "", err
	}
	tests, err := testFiles(source)
	if err != nil {
		return "", err
	}
	replace := map[string]string{}
	for _, path := range tests {
		replace[path] = "" // deletes it
	}
	replace[filepath.Join(source, tracerFile)] = tracer
	data, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay, program := filepath.Join(scratch, "overlay.json"), filepath.Join(scratch, "simulator")
	if err := os.WriteFile(overlay, data, 0o600); err != nil {
		return "", err
	}
	// With -trimpath, all directories share the build cache.
	_, err = output(command(ctx, source, "go", "test", "-c", "-trimpath", "-vet=off", "-ldflags=-s -w", "-overlay", overlay, "-o", program, "./"+simulatePackage))
	return program, err
}

func testFiles(root string) ([]string, error) {
	return filepath.Glob(filepath.Join(root, simulatePackage, "*_test.go"))
}

func (s *side) pathOf(in input) string { return filepath.Join(s.cache, hash(in.text)+".json.gz") }

// load returns a trace from the cache. A damaged file counts as missing.
func (s *side) load(in input) (t trace, found bool) {
	if s.cache == "" {
		return trace{}, false
	}
	file, err := os.Open(s.pathOf(in))
	if err != nil {
		return trace{}, false
	}
	defer file.Close()
	unzipped, err := gzip.NewReader(file)
	if err != nil || json.NewDecoder(unzipped).Decode(&t) != nil {
		return trace{}, false
	}
	t.cached = true
	return t, true
}

// save puts a trace into the cache. It leaves out a crash, which the machine may have caused.
func (s *side) save(in input, t trace) error {
	if s.cache == "" || t.crashed {
		return nil
	}
	if err := os.MkdirAll(s.cache, 0o750); err != nil {
		return err
	}
	draft, err := os.CreateTemp(s.cache, "draft-")
	if err != nil {
		return err
	}
	zipped := gzip.NewWriter(draft)
	if err := errors.Join(json.NewEncoder(zipped).Encode(t), zipped.Close(), draft.Close()); err != nil {
		return errors.Join(err, os.Remove(draft.Name()))
	}
	return os.Rename(draft.Name(), s.pathOf(in))
}

func (s *side) isKnownAsSlow(in input) bool {
	t, found := s.load(in)
	return found && t.CPU > quickLimit
}

func command(ctx context.Context, dir, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...) //nolint:gosec // it runs git, go, tar and what it has built
	cmd.Dir = dir
	return cmd
}

// output runs a command, and returns its standard output. An error has all that it has printed.
func output(cmd *exec.Cmd) (string, error) {
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", strings.Join(cmd.Args, " "), err, out, &stderr)
	}
	return string(out), nil
}
