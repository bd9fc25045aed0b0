package pages

import (
	"fmt"
	"regexp"
	"strings"
)

// Step is a line that the reader of a tutorial enters in a shell.
type Step struct {
	Block
	Command string
	// Output is what the page shows as the output, or empty.
	Output string
}

func (s Step) String() string { return s.Block.String() + ": " + s.Command }

// Steps returns the lines of a page's indented blocks. A block of the language "text" has the output of the line before it.
func Steps(path string) ([]Step, error) {
	blocks, err := Blocks(path)
	if err != nil {
		return nil, err
	}
	var steps []Step
	for i, b := range blocks {
		switch b.Language {
		case "":
			for line := range strings.Lines(strings.ReplaceAll(b.Text, "\\\n", "")) {
				command := strings.TrimSpace(line)
				if command != "" {
					steps = append(steps, Step{Block: b, Command: command})
				}
			}
		case "text":
			if i == 0 || blocks[i-1].Language != "" {
				return nil, fmt.Errorf("%s: this output follows no command", b)
			}
			steps[len(steps)-1].Output = b.Text
		}
	}
	return steps, nil
}

// varying matches what differs between two runs: the random end of a name, and a duration such as an age.
var varying = regexp.MustCompile(`-([a-z0-9]{10}|[a-z0-9]{5})\b|\b(\d+(\.\d+)?[hms])+\b`)

// Shows reports whether the page shows this output. The width of columns, random names and durations do not count. On the page, "…" stands
// for any text.
func (s Step) Shows(output string) bool {
	var parts []string
	for part := range strings.SplitSeq(normalize(s.Output), "…") {
		parts = append(parts, regexp.QuoteMeta(strings.TrimSpace(part)))
	}
	return regexp.MustCompile(`(?s)^` + strings.Join(parts, ".*") + `$`).MatchString(normalize(output))
}

func normalize(output string) string {
	return varying.ReplaceAllString(strings.Join(strings.Fields(output), " "), "*")
}
