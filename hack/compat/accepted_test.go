package main

import (
	"fmt"
	"strings"
	"testing"
)

// breaksUnder returns a list with breaks under one heading.
func breaksUnder(heading string, lines ...string) string {
	return fmt.Sprintf("breaks:\n  %s: |\n    %s\n", heading, strings.Join(lines, "\n    "))
}

func TestABreakPassesOnlyWithAnEntryInTheChangelog(t *testing.T) {
	const (
		gone    = "CRD: groups.test/v1 .gone: removed"
		ready   = `CRD: groups.test/v1 .ready: type changed from "boolean" to "string"`
		heading = "Edit your groups"
		entry   = "### " + heading + "\n\nRename the field.\n"
		section = "# Changelog\n\n## Since COMMIT\n\n"
		noEntry = `CHANGELOG.md has no entry "### Edit your groups" under "## Since COMMIT"`
	)
	both := breaksUnder(heading, gone, ready)
	for name, c := range map[string]struct {
		list, changelog string
		// refusal is empty if the gate passes.
		refusal string
	}{
		"one entry":                    {both, section + entry, ""},
		"two entries":                  {breaksUnder(heading, gone) + "  Quote ready: |\n    " + ready, section + entry + "### Quote ready\n", ""},
		"an entry without a break":     {both, section + "### Restart\n" + entry, ""},
		"no list":                      {"", section + entry, gone},
		"a break that is not listed":   {breaksUnder(heading, gone), section + entry, ready},
		"the beginning of a break":     {breaksUnder(heading, gone, "CRD: groups.test/v1 .ready"), section + entry, ready},
		"a wildcard":                   {breaksUnder(heading, "CRD: groups.test/v1 .*"), section + entry, gone},
		"the title of another check":   {breaksUnder(heading, "chart: groups.test/v1 .gone: removed", ready), section + entry, gone},
		"no such break":                {breaksUnder(heading, gone, ready, "CRD: gates.test: removed"), section + entry, "no such break"},
		"a break that is listed twice": {breaksUnder(heading, gone, ready, gone), section + entry, "listed twice"},
		"a heading that is used twice": {both + "  " + heading + ": other\n", section + entry, "already set"},
		"an unknown field":             {both + "other: []\n", section + entry, `unknown field "other"`},
		"no changelog":                 {both, "", noEntry},
		"another heading":              {both, section + "### Edit your groups again\n", noEntry},
		"a heading in a code block":    {both, section + "```\n" + entry + "```\n", noEntry},
		"an entry of another release":  {both, section + "## Since 0000000\n" + entry, noEntry},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRepository(t)
			withCommit := strings.NewReplacer("COMMIT", r.git("rev-parse", "HEAD")[:8])
			r.apply(edit{groups, "gone:", "went:"})
			r.apply(edit{groups, "type: boolean", "type: string"})
			if c.list != "" {
				r.write(acceptedFile, c.list)
			}
			if c.changelog != "" {
				r.write(changelogFile, withCommit.Replace(c.changelog))
			}
			refusal := withCommit.Replace(c.refusal)
			if text, passed := r.gate("CRD"); passed != (refusal == "") || !strings.Contains(text, refusal) {
				t.Errorf("passed: %t, with %q; want the refusal %q", passed, text, refusal)
			}
		})
	}
}

func TestOnlyAChangeThatTheGateCannotDecideCanBeHarmless(t *testing.T) {
	const (
		patternChange = `CRD: groups.test/v1 .host: pattern changed from "^.+$" to "^.*$"`
		removal       = "CRD: groups.test/v1 .gone: removed"
	)
	pattern := edit{groups, "^.+$", "^.*$"}
	for name, c := range map[string]struct {
		edit        edit
		change, why string
		// refusal is empty if the gate passes.
		refusal string
	}{
		"a pattern":       {pattern, patternChange, "it is wider", ""},
		"no reason":       {pattern, patternChange, "", "why is required"},
		"a removed field": {edit{groups, "gone:", "went:"}, removal, "unused", removal + "\n"},
		"no such change":  {edit{groups, "63", "64"}, patternChange, "it is wider", "remove it from harmless"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRepository(t)
			r.apply(c.edit)
			r.write(acceptedFile, fmt.Sprintf("harmless: [{change: %q, why: %q}]", c.change, c.why))
			if text, passed := r.gate("CRD"); passed != (c.refusal == "") || !strings.Contains(text, c.refusal) {
				t.Errorf("passed: %t, with %q; want the refusal %q", passed, text, c.refusal)
			}
		})
	}
}
