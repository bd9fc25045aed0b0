package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// compareFlags builds the released programs in both trees, and compares what they say about their subcommands and flags. The go command
// links a program again only if it has changed.
func compareFlags(released, current *tree) ([]change, error) {
	before, now, err := both(released, current, (*tree).packages)
	if err != nil {
		return nil, err
	}
	var changes []change
	var programs []string
	for dir, p := range before {
		switch {
		case p.Name != "main" || isInternal(dir) || forDevelopers(dir):
		case now[dir] == nil || now[dir].Name != "main":
			changes = append(changes, change{name: dir, what: "program removed"})
		default:
			programs = append(programs, dir)
		}
	}
	was, is, err := both(released, current, func(t *tree) (map[string]command, error) { return build(t, programs) })
	if err != nil {
		return changes, err
	}
	for _, dir := range programs {
		more, err := compareCommands(dir, was[dir], is[dir], "")
		if err != nil {
			return changes, fmt.Errorf("%s: %w", dir, err)
		}
		changes = append(changes, more...)
	}
	return changes, nil
}

func build(t *tree, programs []string) (map[string]command, error) {
	commands := map[string]command{}
	for _, dir := range programs {
		file := filepath.Join(t.bin, dir, path.Base(dir))
		if _, err := output(t.dir, "go", slices.Concat([]string{"build", "-ldflags=-s -w", "-o", file}, buildFlags, []string{"./" + dir})...); err != nil {
			return nil, err
		}
		commands[dir] = command{file}
	}
	return commands, nil
}

// compareCommands compares a command and its subcommands. parentHelp is the current help of the command that it belongs to.
func compareCommands(name string, before, now command, parentHelp string) ([]change, error) {
	oldHelp, err := before.ask("--help")
	if err != nil {
		return nil, fmt.Errorf("in the release: %w", err)
	}
	newHelp, err := now.ask("--help")
	// For an unknown subcommand, cobra prints an error or the help of the parent.
	if newHelp == parentHelp && err == nil || err != nil && strings.Contains(newHelp, "unknown command") {
		return []change{{name: name, what: "subcommand removed"}}, nil
	}
	if err != nil {
		return nil, err
	}
	was, is := parseHelp(oldHelp), parseHelp(newHelp)
	var changes []change
	for flag, old := range was.flags {
		changes = append(changes, compareFlag(name+" "+flag, flag, old, is, now)...)
	}
	wasRequired, err := before.required(was)
	if err != nil {
		return nil, fmt.Errorf("in the release: %w", err)
	}
	isRequired, err := now.required(is)
	if err != nil {
		return nil, err
	}
	for _, flag := range isRequired {
		if !slices.Contains(wasRequired, flag) {
			changes = append(changes, change{name: name + " " + flag, what: "is now required"})
		}
	}
	for _, alias := range was.aliases {
		if text, _ := now[:len(now)-1].with(alias).ask("--help"); len(now) > 1 && text != newHelp {
			changes = append(changes, change{name: name, what: "alias " + alias + " removed"})
		}
	}
	for _, sub := range was.subcommands {
		more, err := compareCommands(name+" "+sub, before.with(sub), now.with(sub), newHelp)
		if err != nil {
			return nil, err
		}
		changes = append(changes, more...)
	}
	return changes, nil
}

func compareFlag(name, flag string, was option, h help, now command) (changes []change) {
	is, listed := h.flags[flag]
	if !listed && (!h.isCobra() || !now.knows(flag)) {
		return []change{{name: name, what: "removed"}}
	}
	if was.short != "" && was.short != is.short && (listed || !now.knows(was.short)) {
		changes = append(changes, change{name: name, what: "short form " + was.short + " removed"})
	}
	if listed && was.kind != is.kind {
		changes = append(changes, change{name: name, what: "type " + changed(cmp.Or(was.kind, "bool"), cmp.Or(is.kind, "bool"))})
	} else if listed && was.value != is.value {
		what := fmt.Sprintf("default changed from %s to %s", cmp.Or(was.value, "none"), cmp.Or(is.value, "none"))
		changes = append(changes, change{name: name, what: what, reviewable: true})
	}
	return changes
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
