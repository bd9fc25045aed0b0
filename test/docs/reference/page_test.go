package reference

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// page maps the path of each setting on a page to the text of its default.
type page map[string]string

// readPage reads the tables whose second column is "default", such as:
//
//	| field of `ManagerConfiguration.backstop` | default | meaning |
//	|---|---|---|
//	| `qps`, `burst` | `200`, `400` | limit the writes |
//	| `namespaces` | all | those of the pods |
//
// The rows apply to each path in the first cell of the header. Without such a path, the rows have complete paths.
func readPage(t *testing.T, file string) page {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	documented := page{}
	var prefixes []string // nil outside of these tables
	for line := range strings.Lines(string(text)) {
		cells := cellsOf(line)
		switch {
		case len(cells) < 2:
			prefixes = nil
		case cells[1] == "default":
			prefixes = prefixesOf(cells[0])
		case cells[0] != "---":
			for _, prefix := range prefixes {
				documented.addRow(t, prefix, cells[0], cells[1])
			}
		}
	}
	return documented
}

func (p page) addRow(t *testing.T, prefix, nameCell, defaultCell string) {
	t.Helper()
	names := codeIn(nameCell)
	texts := codeSpan.FindAllString(defaultCell, -1)
	if !isCode(defaultCell) || len(texts) == 1 {
		texts = slices.Repeat([]string{defaultCell}, len(names))
	}
	if len(names) == 0 || len(texts) != len(names) {
		t.Fatalf("row %s: %d names and %d defaults, want one default for each name or one for all", nameCell, len(names), len(texts))
	}
	for i, name := range names {
		path := prefix + name
		_, repeated := p[path]
		if repeated {
			t.Errorf("the page has two rows for %s", path)
		}
		p[path] = texts[i]
	}
}

// cellsOf returns nil for a line that is not a row of a table.
func cellsOf(line string) (cells []string) {
	if !strings.HasPrefix(line, "|") {
		return nil
	}
	for cell := range strings.SplitSeq(line[1:], "|") {
		cells = append(cells, strings.TrimSpace(cell))
	}
	return cells
}

func prefixesOf(headerCell string) (prefixes []string) {
	paths := codeIn(headerCell)
	if len(paths) == 0 {
		return []string{""}
	}
	for _, path := range paths {
		prefixes = append(prefixes, path+".")
	}
	return prefixes
}

var (
	codeSpan = regexp.MustCompile("`([^`]+)`")
	codeList = regexp.MustCompile("^`[^`]+`(, `[^`]+`)*$")
)

func isCode(text string) bool { return codeList.MatchString(text) }

func codeIn(text string) (spans []string) {
	for _, match := range codeSpan.FindAllStringSubmatch(text, -1) {
		spans = append(spans, match[1])
	}
	return spans
}
