package removal

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/drover-sh/drover/capacity"
)

func TestThePackageCommentShowsTheTableOfBrakes(t *testing.T) {
	source, err := os.ReadFile("brakes.go")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(source), "//\t| brake ")
	table, _, _ = strings.Cut(table, "\npackage ")
	lines := strings.Split("| brake "+table, "\n//\t")
	cells := func(line string) []string { return strings.Split(strings.Trim(line, "|"), "|") }
	named := map[string]Brake{"Disabled": Disabled, "Hold": Hold, "Silence": Silence, "Delay": Delay, "Rate": Rate, "Budget": Budget,
		"Replacements": Replacements, "NoStock": NoStock, "Refusal": Refusal, "FailedDrain": FailedDrain, "Room": Room, "Priority": Priority, "Protection": Protection,
		"Concurrency": Concurrency, "WholeNode": WholeNode, "Successor": Successor, "Stay": Stay, "Rollout": Rollout, "Failures": Failures,
		"Admission": Admission, "LocalVolume": LocalVolume}
	columns := cells(lines[0])[1:]
	if len(columns) != len(brakes) {
		t.Errorf("the comment has %d removals, the code has %d", len(columns), len(brakes))
	}
	for i, heading := range columns {
		cause, forced := strings.CutSuffix(strings.TrimSpace(heading), ", forced")
		var shown []Brake
		for _, line := range lines[1:] {
			if row := cells(line); strings.TrimSpace(row[i+1]) == "x" {
				shown = append(shown, named[strings.TrimSpace(row[0])])
			}
		}
		if want := brakes[Removal{capacity.RemovalCause(cause), forced}]; !slices.Equal(shown, want) {
			t.Errorf("%s: the comment shows the brakes %v, the code has %v", heading, shown, want)
		}
	}
}
