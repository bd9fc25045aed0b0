package pages

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func stepsOf(t *testing.T, text string) ([]Step, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "page.md")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return Steps(path)
}

func TestAnOutputBelongsToTheLastCommand(t *testing.T) {
	steps, err := stepsOf(t, "```yaml\na: b\n```\n\n    apply \\\n      -f file\n    get\n\nIt prints:\n\n```text\nNAME\n```\n\n    delete\n")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, s := range steps {
		got = append(got, s.Command+"|"+s.Output)
	}
	want := []string{"apply   -f file|", "get|NAME\n", "delete|"}
	if !slices.Equal(got, want) {
		t.Errorf("steps %q, want %q", got, want)
	}
}

func TestAnOutputNeedsACommand(t *testing.T) {
	_, err := stepsOf(t, "    get\n\n```text\nfirst\n```\n\n```text\nsecond\n```\n")
	if err == nil || !strings.Contains(err.Error(), "page.md:8") {
		t.Errorf("error %v, want one for line 8", err)
	}
}

func TestShows(t *testing.T) {
	for _, c := range []struct {
		name, page, output string
		want               bool
	}{
		{"other widths, names and ages", "NAME AGE\ngpu-lwbmaiplf6 5s\njob-x7k2p 9s\n", "NAME    AGE\ngpu-pqaqigmcig   2m3s\njob-2b4cd 1h\n", true},
		{"another state", "train Running 5s\n", "train Pending 5s\n", false},
		{"another number", "members 3\n", "members 2\n", false},
		{"a further row", "NAME\nsystem-1\n", "NAME\nsystem-1\ngpu-lwbmaiplf6\n", false},
		{"a missing row", "NAME\nsystem-1\n", "NAME\n", false},
		{"omitted text", "Cost: …\n…\nEnd\n", "Cost: 3\na\nb\nEnd\n", true},
		{"a difference after omitted text", "…\nEnd\n", "a\nStop\n", false},
	} {
		if got := (Step{Output: c.page}).Shows(c.output); got != c.want {
			t.Errorf("%s: %t, want %t", c.name, got, c.want)
		}
	}
}
