package main

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// binDir has the programs of a tree. The go command links one again only if it has changed.
const binDir = "bin/compat"

// build returns the programs that users run, by the path of their package.
func build(t *tree) (map[string]command, error) {
	all, err := t.packages()
	if err != nil {
		return nil, err
	}
	programs := map[string]command{}
	batches := map[string][]string{}
	seen := map[string]int{} // programs with the same name go into different directories
	for _, dir := range slices.Sorted(maps.Keys(all)) {
		if name := path.Base(dir); all[dir].Name == "main" && !isInternal(dir) && !forDevelopers(dir) {
			out := filepath.Join(t.dir, binDir, strconv.Itoa(seen[name]))
			seen[name]++
			batches[out] = append(batches[out], "./"+dir)
			programs[dir] = command{filepath.Join(out, name)}
		}
	}
	for out, dirs := range batches {
		if _, err := output(t.dir, "go", slices.Concat([]string{"build", "-ldflags=-s -w", "-o", out + "/"}, buildFlags, dirs)...); err != nil {
			return nil, err
		}
	}
	return programs, nil
}

// command is a program and the names of subcommands.
type command []string

func (c command) with(args ...string) command { return slices.Concat(c, args) }

// ask runs the command with arguments that make it only print something.
func (c command) ask(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, c[0], c.with(args...)[1:]...)
	cmd.Dir = os.TempDir()
	cmd.Env = []string{"HOME=/home/user", "GOMAXPROCS=1"} // some defaults depend on these
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w: %s", strings.Join(c.with(args...), " "), err, out)
	}
	return string(out), err
}

// knows tells whether a cobra command has a flag. The help does not list deprecated flags, which still work.
func (c command) knows(flag string) bool {
	out, _ := c.ask("--help", flag+"=1")
	return !strings.Contains(out, "unknown flag: "+flag) && !strings.Contains(out, "unknown shorthand flag")
}

// required returns the required flags. The shell completion of cobra offers only these if there are any, and otherwise all flags.
func (c command) required(h help) (flags []string, err error) {
	if !h.isCobra() {
		return nil, nil
	}
	out, err := c[:1].with("__completeNoDesc").with(c[1:]...).ask("--")
	for line := range strings.Lines(out) {
		if strings.HasPrefix(line, "--") {
			flags = append(flags, strings.TrimRight(line, "=\n"))
		}
	}
	if slices.Contains(flags, "--help") {
		return nil, err
	}
	return flags, err
}

// describe returns the help of a command and of its subcommands.
func (c command) describe() (help, error) {
	text, err := c.ask("--help")
	if err != nil {
		return help{}, err
	}
	h := parseHelp(text)
	for name := range h.Subcommands {
		if h.Subcommands[name], err = c.with(name).describe(); err != nil {
			return help{}, err
		}
	}
	h.Required, err = c.required(h)
	return h, err
}
