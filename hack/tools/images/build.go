package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
)

// versions are those of Kubernetes and controller-runtime for a second scheduler.
type versions struct{ kubernetes, minor, runtime string }

// readVersions returns nil for no file.
func readVersions(file string) (*versions, error) {
	if file == "" {
		return nil, nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	parts := regexp.MustCompile(`^((1\.\d+)\.\S+) (\S+)\s*$`).FindStringSubmatch(string(text))
	if parts == nil {
		return nil, fmt.Errorf("%s: %q: must be the versions of Kubernetes and controller-runtime, such as 1.37.3 0.25.3", file, text)
	}
	return &versions{kubernetes: parts[1], minor: parts[2], runtime: parts[3]}, nil
}

// binary is a program in an image, and the command that builds it.
type binary struct {
	name, pkg string
	command   []string
}

// binariesOf returns the programs of an image, the entry point first.
func binariesOf(program string, next *versions) []binary {
	first := binary{name: "drover-" + program, pkg: "./cmd/" + program, command: []string{"go", "build", "-tags=disable_grpc_modules"}}
	if program != "scheduler" || next == nil {
		return []binary{first}
	}
	command := []string{"hack/kubernetes.sh", next.kubernetes, next.runtime, "build"}
	return []binary{first, {name: first.name + "-" + next.minor, pkg: first.pkg, command: command}}
}

// build builds a static program that does not depend on where it is built. The compiler's flags are those of the Makefile, so
// that both use the same build cache.
func (b binary) build(ctx context.Context, path, arch, ldflags string) error {
	args := slices.Concat(b.command[1:], []string{"-trimpath", "-gcflags=all=-dwarf=false", "-ldflags=" + ldflags, "-o", path, b.pkg})
	cmd := exec.CommandContext(ctx, b.command[0], args...)
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS=linux", "GOARCH="+arch, "GOAMD64=v1", "GOARM64=v8.0", "GOFLAGS=")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("building %s for %s: %w\n%s", b.name, arch, err, out)
	}
	return nil
}
