package main

import (
	"regexp"
	"strings"
)

// help is what --help says about a command, with cobra or with the package flag.
type help struct {
	Flags   map[string]option // by name, with two dashes
	Aliases []string
	// The text has only the names of the subcommands, and does not say which flags are required: command.describe adds both.
	Subcommands map[string]help
	Required    []string
}

// option is a flag.
type option struct {
	Short string // with its dash
	Kind  string // empty for bool
	Value string // the default; empty for the zero value
}

// isCobra tells whether the help is that of cobra, which lists its own flag --help.
func (h help) isCobra() bool {
	_, ok := h.Flags["--help"]
	return ok
}

var (
	cobraFlag    = regexp.MustCompile(`^  (?:(-\w), |    )--([\w.-]+)(?: ?([^\s\[]+))?(?:\[=.*?\])?(?:  |$)`)
	standardFlag = regexp.MustCompile(`^  ()-([\w.-]+)(?: (\S+))?(?:\t|$)`)
	defaultValue = regexp.MustCompile(`.*\(default (.*?)\)(?: \(DEPRECATED: .*\))?$`)
	heading      = regexp.MustCompile(`^\S.*:$`)
)

func parseHelp(text string) help {
	h := help{Flags: map[string]option{}, Subcommands: map[string]help{}}
	pattern := cobraFlag
	section := ""
	flag := ""
	if strings.HasPrefix(text, "Usage of ") {
		pattern = standardFlag
		section = "flags:"
	} else if _, after, ok := strings.Cut("\n"+text, "\nUsage:\n"); ok {
		text = after // the description before it is free text
		section = "usage:"
	}
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, " \n")
		switch {
		case line == "":
		case heading.MatchString(line) && pattern == cobraFlag:
			section = strings.ToLower(line)
			flag = ""
		case strings.HasSuffix(section, "flags:"):
			if m := pattern.FindStringSubmatch(line); m != nil {
				flag = "--" + m[2]
				h.Flags[flag] = option{Short: m[1], Kind: m[3]}
			}
			// The default ends the description, which can have several lines.
			if m := defaultValue.FindStringSubmatch(line); m != nil && flag != "" {
				h.Flags[flag] = option{Short: h.Flags[flag].Short, Kind: h.Flags[flag].Kind, Value: m[1]}
			}
		case section == "aliases:":
			h.Aliases = strings.Split(strings.TrimSpace(line), ", ")
		case strings.HasSuffix(section, "commands:") && strings.HasPrefix(line, "  "):
			if name := strings.Fields(line)[0]; name != "help" && name != "completion" {
				h.Subcommands[name] = help{}
			}
		}
	}
	return h
}
