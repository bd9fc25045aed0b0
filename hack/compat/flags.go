package main

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// compareFlags compares what the programs say about their subcommands and flags. That includes the flags that libraries add.
func compareFlags(released, current *tree) ([]change, error) {
	before, err := releasedHelp(released, current)
	if err != nil {
		return nil, fmt.Errorf("in the release: %w", err)
	}
	if len(before) == 0 {
		return nil, errors.New("the release has no program")
	}
	now, err := build(current)
	if err != nil {
		return nil, err
	}
	var changes []change
	for dir, was := range before {
		if now[dir] == nil {
			changes = append(changes, change{name: dir, what: "program removed"})
			continue
		}
		more, err := compareCommand(dir, was, now[dir], "")
		if err != nil {
			return changes, err
		}
		changes = append(changes, more...)
	}
	return changes, nil
}

// releasedHelp returns the help of the released programs. They are built once for each release and each version of this program.
func releasedHelp(released, current *tree) (map[string]help, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	data, err := os.ReadFile(self)
	if err != nil {
		return nil, err
	}
	cache := filepath.Join(current.dir, binDir, fmt.Sprintf("%s-%.8x.json", released.commit, sha256.Sum256(data)))
	var cached map[string]help
	if data, err := os.ReadFile(cache); err == nil && json.Unmarshal(data, &cached) == nil {
		return cached, nil
	}
	programs, err := build(released)
	if err != nil {
		return nil, err
	}
	all := map[string]help{}
	for dir, program := range programs {
		if all[dir], err = program.describe(); err != nil {
			return nil, err
		}
	}
	if data, err = json.Marshal(all); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(filepath.Dir(cache), 0o755); err != nil {
		return nil, err
	}
	return all, os.WriteFile(cache, data, 0o644)
}

// compareCommand asks a current command for all that the released one had, so it also finds hidden subcommands and aliases.
// parentHelp is the current help of the command that it belongs to.
func compareCommand(name string, was help, now command, parentHelp string) ([]change, error) {
	text, err := now.ask("--help")
	// For an unknown subcommand, cobra prints an error or the help of the parent.
	if (err == nil && text == parentHelp) || (err != nil && strings.Contains(text, "unknown command")) {
		return []change{{name: name, what: "subcommand removed"}}, nil
	}
	if err != nil {
		return nil, err
	}
	is := parseHelp(text)
	var changes []change
	for flag, old := range was.Flags {
		changes = append(changes, compareFlag(name+" "+flag, flag, old, is, now)...)
	}
	required, err := now.required(is)
	if err != nil {
		return nil, err
	}
	for _, flag := range required {
		if !slices.Contains(was.Required, flag) {
			changes = append(changes, change{name: name + " " + flag, what: "is now required"})
		}
	}
	if parent := now[:len(now)-1]; len(parent) > 0 {
		for _, alias := range was.Aliases {
			if other, _ := parent.with(alias).ask("--help"); other != text {
				changes = append(changes, change{name: name, what: "alias " + alias + " removed"})
			}
		}
	}
	for sub, old := range was.Subcommands {
		more, err := compareCommand(name+" "+sub, old, now.with(sub), text)
		if err != nil {
			return nil, err
		}
		changes = append(changes, more...)
	}
	return changes, nil
}

func compareFlag(name, flag string, was option, h help, now command) (changes []change) {
	is, listed := h.Flags[flag]
	if !listed && (!h.isCobra() || !now.knows(flag)) {
		return []change{{name: name, what: "removed"}}
	}
	if was.Short != "" && was.Short != is.Short && (listed || !now.knows(was.Short)) {
		changes = append(changes, change{name: name, what: "short form " + was.Short + " removed"})
	}
	if listed && was.Kind != is.Kind {
		changes = append(changes, change{name: name, what: "type " + changed(cmp.Or(was.Kind, "bool"), cmp.Or(is.Kind, "bool"))})
	} else if listed && was.Value != is.Value {
		what := fmt.Sprintf("default changed from %s to %s", cmp.Or(was.Value, "none"), cmp.Or(is.Value, "none"))
		changes = append(changes, change{name: name, what: what, reviewable: true})
	}
	return changes
}
