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
	"strings"
	"sync"
	"time"
)

// workTree is the name of the side that is no commit. No name of a commit has a space.
const workTree = "work tree"

// trace is the result of one simulation, as a tracer prints it.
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
	// cache has the directory with the traces of each tracer. The work tree has none.
	cache map[*tracer]string
	// programs build a tracer when it is first needed, and return its path.
	programs map[*tracer]func() (string, error)
}

func newSide(ctx context.Context, o options, commit, scratch string) (*side, error) {
	root, err := filepath.Abs(o.repository)
	if err != nil {
		return nil, err
	}
	s := &side{name: commit, cache: map[*tracer]string{}, programs: map[*tracer]func() (string, error){}}
	source := func() (string, error) { return root, nil }
	if commit != workTree {
		id, err := output(command(ctx, root, "git", "rev-parse", "--verify", "--end-of-options", commit+"^{commit}"))
		if err != nil {
			return nil, fmt.Errorf("%q is no commit: %w", commit, err)
		}
		commit = strings.TrimSpace(id)
		source = sync.OnceValues(func() (string, error) {
			dir := filepath.Join(scratch, "source")
			return dir, export(ctx, root, commit, dir)
		})
	}
	for _, t := range tracers {
		version, err := t.versionIn(root)
		if err != nil {
			return nil, err
		}
		if commit != workTree {
			s.cache[t] = filepath.Join(o.cache, commit+"-"+version)
		}
		s.programs[t] = sync.OnceValues(func() (string, error) {
			fmt.Fprintf(os.Stderr, "building %s: %s\n", t.folder, s.name)
			dir, err := source()
			if err != nil {
				return "", err
			}
			return t.build(ctx, root, dir, filepath.Join(scratch, filepath.Base(t.folder)))
		})
	}
	return s, os.MkdirAll(scratch, 0o750)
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

// build compiles the package in source into a program, with the tracer's files of the work tree at root as its only tests.
func (t *tracer) build(ctx context.Context, root, source, program string) (string, error) {
	// The go command matches an overlay with the real paths of files.
	source, err := filepath.EvalSymlinks(source)
	if err != nil {
		return "", err
	}
	tests, err := t.testsIn(source)
	if err != nil {
		return "", err
	}
	replace := map[string]string{}
	for _, path := range tests {
		replace[path] = "" // deletes it
	}
	for _, path := range t.pathsIn(root) {
		replace[filepath.Join(source, path)] = filepath.Join(root, path)
	}
	data, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay := program + ".json"
	if err := os.WriteFile(overlay, data, 0o600); err != nil {
		return "", err
	}
	// With -trimpath, all directories share the build cache.
	_, err = output(command(ctx, source, "go", "test", "-c", "-trimpath", "-vet=off", "-ldflags=-s -w", "-overlay", overlay, "-o", program, "./"+t.folder))
	return program, err
}

func (t *tracer) testsIn(root string) ([]string, error) {
	return filepath.Glob(filepath.Join(root, t.folder, "*_test.go"))
}

func (s *side) pathOf(in input) string {
	return filepath.Join(s.cache[in.tracer], hash(in.text)+".json.gz")
}

// load returns a trace from the cache. A damaged file counts as missing.
func (s *side) load(in input) (t trace, found bool) {
	if s.cache[in.tracer] == "" {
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
	if s.cache[in.tracer] == "" || t.crashed {
		return nil
	}
	if err := os.MkdirAll(s.cache[in.tracer], 0o750); err != nil {
		return err
	}
	draft, err := os.CreateTemp(s.cache[in.tracer], "draft-")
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
