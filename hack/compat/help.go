package main

import (
	"regexp"
	"strings"
)

// help is what --help says about a command, with cobra or with the package flag.
type help struct {
	flags       map[string]option // by name, with two dashes
	subcommands []string
	aliases     []string
}

// option is a flag.
type option struct {
	short string // with its dash
	kind  string // empty for bool
	value string // the default; empty for the zero value
}

// isCobra tells whether the help is that of cobra, which lists its own flag --help.
func (h help) isCobra() bool {
	_, ok := h.flags["--help"]
	return ok
}

var (
	cobraFlag    = regexp.MustCompile(`^  (?:(-\w), |    )--([\w.-]+)(?: ?([^\s\[]+))?(?:\[=.*?\])?(?:  |$)`)
	standardFlag = regexp.MustCompile(`^  ()-([\w.-]+)(?: (\S+))?(?:\t|$)`)
	defaultValue = regexp.MustCompile(`.*\(default (.*?)\)(?: \(DEPRECATED: .*\))?$`)
	heading      = regexp.MustCompile(`^\S.*:$`)
)

func parseHelp(text string) help {
	h := help{flags: map[string]option{}}
	pattern, section, flag := cobraFlag, "", ""
	if strings.HasPrefix(text, "Usage of ") {
		pattern, section = standardFlag, "flags:"
	} else if _, after, ok := strings.Cut("\n"+text, "\nUsage:\n"); ok {
		text, section = after, "usage:" // the description before it is free text
	}
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, " \n")
		switch {
		case line == "":
		case heading.MatchString(line) && pattern == cobraFlag:
			section, flag = strings.ToLower(line), ""
		case strings.HasSuffix(section, "flags:"):
			if m := pattern.FindStringSubmatch(line); m != nil {
				flag = "--" + m[2]
				h.flags[flag] = option{short: m[1], kind: m[3]}
			}
			// The default ends the description, which can have several lines.
			if m := defaultValue.FindStringSubmatch(line); m != nil && flag != "" {
				h.flags[flag] = option{short: h.flags[flag].short, kind: h.flags[flag].kind, value: m[1]}
			}
		case section == "aliases:":
			h.aliases = strings.Split(strings.TrimSpace(line), ", ")
		case strings.HasSuffix(section, "commands:") && strings.HasPrefix(line, "  "):
			if name := strings.Fields(line)[0]; name != "help" && name != "completion" {
				h.subcommands = append(h.subcommands, name)
			}
		}
	}
	return h
}
