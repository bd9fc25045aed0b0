package main

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

const stampFile = ".stamp.json"

// stamp has checksums of the inputs of the last builds.
type stamp struct {
	// Quick is a checksum of the control plane's go.mod and go.sum, the Go version and the list of programs. If it is unchanged, all programs are up to date.
	Quick string `json:"quick"`
	// Programs has a checksum for each program, of its modules, the Go version and the flags.
	Programs map[string]string `json:"programs"`
}

// readStamp reads the file. If it is missing or invalid, all programs are built.
func readStamp(path string) stamp {
	var s stamp
	if data, err := os.ReadFile(path); err == nil {
		if json.Unmarshal(data, &s) != nil {
			s = stamp{}
		}
	}
	if s.Programs == nil {
		s.Programs = map[string]string{}
	}
	return s
}

func (s stamp) write(path string) error {
	data, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return err
	}
	next := path + ".new"
	if err := os.WriteFile(next, append(data, '\n'), 0o644); err != nil {
		return err
	}
	return os.Rename(next, path)
}

// sum returns a checksum of the parts and their lengths.
func sum(parts ...string) string {
	h := sha256.New()
	for _, p := range parts {
		fmt.Fprintf(h, "%d:%s", len(p), p)
	}
	return hex.EncodeToString(h.Sum(nil))
}

// environment returns settings of the go command that builds depend on. Its version may differ from that of this program.
func environment(ctx context.Context) (string, error) {
	return goCommand(ctx, "env", "GOVERSION", "GOOS", "GOARCH", "GOFLAGS", "CGO_ENABLED", "GOEXPERIMENT")
}

func quickSum(ctx context.Context) (string, error) {
	parts := []string{runtime.Version()}
	env, err := environment(ctx)
	if err != nil {
		return "", err
	}
	parts = append(parts, env)
	for _, file := range []string{"go.mod", "go.sum"} {
		data, err := os.ReadFile(filepath.Join(modulesDir, file))
		if err != nil {
			return "", fmt.Errorf("run this in the root of the repository: %w", err)
		}
		parts = append(parts, string(data))
	}
	for _, p := range slices.Concat(programs, jobPrograms) {
		// The flags without versions, which are in go.mod.
		parts = append(parts, p.name, p.pkg, p.ldflags(nil))
	}
	return sum(parts...), nil
}

// findStale returns the programs that have to be built, and the new checksums.
func findStale(ctx context.Context, dir string, wanted []program, last stamp, force bool) (
	stale []program, sums map[string]string, err error,
) {
	versions, err := moduleVersions(ctx)
	if err != nil {
		return nil, nil, err
	}
	env, err := environment(ctx)
	if err != nil {
		return nil, nil, err
	}
	sums = map[string]string{}
	for _, p := range wanted {
		out, err := goCommand(ctx, "-C", modulesDir, "list", "-deps", "-f", "{{with .Module}}{{.Path}} {{.Version}}{{end}}", p.pkg)
		if err != nil {
			return nil, nil, err
		}
		modules := strings.Split(out, "\n")
		slices.Sort(modules)
		p.flags = p.ldflags(versions)
		p.version = versions[p.module]
		sums[p.name] = sum(env, p.pkg, p.flags, strings.Join(slices.Compact(modules), "\n"))
		if force || last.Programs[p.name] != sums[p.name] || !isProgram(filepath.Join(dir, p.name)) {
			stale = append(stale, p)
		}
	}
	return stale, sums, nil
}

// allBuilt reports whether dir has all programs, built by this command.
func allBuilt(dir string, wanted []program, last stamp) bool {
	for _, p := range wanted {
		if last.Programs[p.name] == "" || !isProgram(filepath.Join(dir, p.name)) {
			return false
		}
	}
	return true
}
